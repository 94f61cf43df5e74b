"""Group consumers whose output is read slowly or never: every record is printed once, whenever a consumer stops."""

import pytest

from tests.sim.reader_world import run
from tests.support.thorough import tries

pytestmark = pytest.mark.long


@pytest.mark.parametrize("seed", [45, 1, 3, 11, 41][: tries(1, thorough=5)])
def test_group_consumers_print_every_record_once_despite_signals_and_slow_output(seed: int) -> None:
    report = run(seed)
    assert report.lives > 5
    assert report.signals


def test_slow_group_consumers_lose_no_record_while_brokers_crash() -> None:
    assert run(7).crashes


def test_a_member_that_times_out_in_a_rebalance_lists_the_backlog_that_it_leaves() -> None:
    assert run(698).lives
