"""The replicas of one partition keep all acknowledged records, and become equal again, in every seeded simulation."""

import pytest

from tests.sim.replica_world import World, run
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(8, thorough=30))
def test_no_acknowledged_record_is_lost_and_logs_become_equal(seed: int) -> None:
    run(seed)


def test_replica_simulations_include_writes_elections_and_truncations() -> None:
    """A run without acknowledged records, elections or truncations would prove nothing."""
    worlds = [World(seed) for seed in range(10)]
    tallies = [world.run(1_000) for world in worlds]
    assert sum(tally.acknowledged for tally in tallies) > 100
    assert sum(tally.read for tally in tallies) > 100
    assert sum(tally.elections for tally in tallies) > 20
    assert sum(tally.power_cuts for tally in tallies) > 10
    assert sum(world.truncations for world in worlds) > 3
