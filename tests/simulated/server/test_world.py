"""The production node in simulations with crashes, power cuts and cut links: nothing that it acknowledged is lost.

`make sim SEED=n` repeats a failing seed with its trace; `make sim` runs a thousand seeds.
"""

import pytest

from tests.sim.world import run
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(4, thorough=40))
def test_single_node_simulation_keeps_its_invariants_under_faults(seed: int) -> None:
    report = run(seed)
    assert report.acknowledged > 0
    assert report.kills + report.power_cuts + report.link_cuts + report.disk_faults > 0


def test_same_seed_gives_the_same_simulation_trace() -> None:
    first: list[str] = []
    again: list[str] = []
    assert run(1_000_000, trace=first.append) == run(1_000_000, trace=again.append)
    assert first == again
    assert len(first) > 1000
