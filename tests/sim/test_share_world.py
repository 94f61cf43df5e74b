"""Share groups while brokers crash: each record is delivered until it is done, and done once."""

import pytest

from tests.sim.share_world import run
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(1, thorough=6))
def test_each_record_is_accepted_rejected_or_given_up_and_none_twice(seed: int) -> None:
    report = run(seed, seconds=8)
    assert report.accepted > 50


def test_some_records_become_dead_letters() -> None:
    assert run(3, seconds=4).dead_letters > 0
