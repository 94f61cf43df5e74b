"""The metadata quorum under message loss, duplication, reordering, partitions and crashes.

Each seed is one simulation.
"""

import pytest

from tests.sim.raft_lives import play, run_scenario
from tests.sim.raft_wire import GUSTY, STORM
from tests.sim.raft_world import World
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(12, thorough=60))
def test_static_quorum_never_loses_committed_records(seed: int) -> None:
    run_scenario(World(seed, GUSTY, voters=(3, 3, 5, 2, 1, 4)[seed % 6], observers=seed % 2, snapshots=seed % 3 > 0))


@pytest.mark.parametrize("seed", seeds(8, thorough=40, first=1000))
def test_dynamic_quorum_never_loses_committed_records(seed: int) -> None:
    run_scenario(World(seed, GUSTY, voters=1 + seed % 3, observers=3 - seed % 2, dynamic=True))


@pytest.mark.parametrize("seed", seeds(30, thorough=150, first=2000))
def test_static_quorum_never_loses_committed_records_under_heavy_faults(seed: int) -> None:
    run_scenario(World(seed, STORM, voters=(3, 5, 4)[seed % 3], snapshots=seed % 2 > 0))


@pytest.mark.parametrize("seed", seeds(20, thorough=100, first=3000))
def test_dynamic_quorum_never_loses_committed_records_under_heavy_faults(seed: int) -> None:
    run_scenario(World(seed, STORM, voters=1 + seed % 4, observers=2, dynamic=True))


@pytest.mark.long
def test_voter_with_a_corrupt_log_elects_no_leader_that_lacks_its_lost_records() -> None:
    """It would form a majority with a lagging voter, and the records that it had helped to commit would be lost."""
    worlds = [
        World(seed, (GUSTY, STORM)[seed % 2], voters=3 + 2 * (seed % 3 == 0), corruption=True) for seed in range(80)
    ]
    for world in worlds:
        run_scenario(world)
    assert sum(world.losses for world in worlds) > 50


def test_stale_flush_completion_is_ignored_after_a_log_truncation() -> None:
    play(112)
