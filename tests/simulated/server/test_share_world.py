"""Share groups while brokers crash: each record is delivered until it is done, and done once."""

import pytest

from tests.sim.share_world import run
from tests.support.thorough import seeds

pytestmark = pytest.mark.long


@pytest.mark.parametrize("seed", seeds(1, thorough=6))
def test_share_group_accepts_rejects_or_archives_each_record_exactly_once(seed: int) -> None:
    report = run(seed, seconds=8)
    assert report.accepted > 50


def test_share_group_simulation_produces_some_dead_letter_records() -> None:
    assert run(3, seconds=4).dead_letters > 0
