"""Replicas that move while nodes crash: nothing acknowledged is lost, every move ends, nothing is left on a disk."""

import pytest

from tests.sim.reassign_world import run


@pytest.mark.parametrize("seed", range(300))
def test_moves_and_crashes_lose_nothing_and_leave_nothing_behind(seed: int) -> None:
    """Short lives, and many; `make sim` plays longer ones."""
    report = run(seed, seconds=2)
    assert report.records > 5
    assert report.moves > 0
    assert report.crashes + report.power_cuts > 0


def test_the_worlds_cancel_and_delete() -> None:
    reports = [run(seed, seconds=2) for seed in range(200, 216)]
    assert sum(report.cancels for report in reports) > 3
    assert sum(report.deletions for report in reports) > 0


def test_a_world_is_the_same_each_time() -> None:
    assert run(3, seconds=2) == run(3, seconds=2)
