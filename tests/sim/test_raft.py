"""The metadata quorum under loss, repetition, reordering, partitions and crashes. A seed is a world."""

import pytest

from tests.sim.raft_lives import live, play
from tests.sim.raft_wire import GUSTY, STORM
from tests.sim.raft_world import World
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(12, thorough=60))
def test_a_configured_quorum_keeps_what_it_committed(seed: int) -> None:
    live(World(seed, GUSTY, voters=(3, 3, 5, 2, 1, 4)[seed % 6], observers=seed % 2, snapshots=seed % 3 > 0))


@pytest.mark.parametrize("seed", seeds(8, thorough=40, first=1000))
def test_a_quorum_whose_voters_change_keeps_what_it_committed(seed: int) -> None:
    live(World(seed, GUSTY, voters=1 + seed % 3, observers=3 - seed % 2, dynamic=True))


@pytest.mark.parametrize("seed", seeds(30, thorough=150, first=2000))
def test_a_configured_quorum_keeps_what_it_committed_in_a_storm(seed: int) -> None:
    live(World(seed, STORM, voters=(3, 5, 4)[seed % 3], snapshots=seed % 2 > 0))


@pytest.mark.parametrize("seed", seeds(20, thorough=100, first=3000))
def test_a_quorum_whose_voters_change_keeps_what_it_committed_in_a_storm(seed: int) -> None:
    live(World(seed, STORM, voters=1 + seed % 4, observers=2, dynamic=True))


def test_a_voter_whose_log_was_damaged_helps_nobody_to_lead_without_what_it_had() -> None:
    """It would be a majority with one that lags, and what the others committed with it would be lost."""
    worlds = [World(seed, (GUSTY, STORM)[seed % 2], voters=3 + 2 * (seed % 3 == 0), damage=True) for seed in range(80)]
    for world in worlds:
        live(world)
    assert sum(world.losses for world in worlds) > 50


def test_a_flush_that_others_have_overtaken_is_nothing_to_a_log_that_was_cut_since() -> None:
    play(112)
