"""Replicas that move while nodes crash: nothing acknowledged is lost, every move ends, nothing is left on a disk."""

from functools import cache

import pytest

from tests.sim.reassign_world import Report, run
from tests.support.thorough import seeds

pytestmark = pytest.mark.long

BUSY_SEEDS = range(200, 206)


@cache
def short_life(seed: int) -> Report:
    return run(seed, seconds=2)


@pytest.mark.parametrize("seed", sorted({*seeds(0, thorough=300), *BUSY_SEEDS}))
def test_reassignments_during_crashes_lose_no_records_and_leave_no_files(seed: int) -> None:
    """Runs many short simulations; `make sim` runs longer ones."""
    report = short_life(seed)
    assert report.records > 5
    assert report.moves > 0
    assert report.crashes + report.power_cuts > 0


def test_reassignment_simulations_include_cancellations_and_deletions() -> None:
    reports = [short_life(seed) for seed in BUSY_SEEDS]
    assert sum(report.cancels for report in reports) > 3
    assert sum(report.deletions for report in reports) > 0
