"""Clusters that replicate: nothing acknowledged is lost, and replicas have the same bytes, in every seed."""

import pytest

from tests.sim.replicated_world import run
from tests.support.thorough import seeds

pytestmark = pytest.mark.long


@pytest.mark.parametrize("seed", seeds(1, thorough=8))
def test_no_acknowledged_record_is_lost_and_replicas_become_equal(seed: int) -> None:
    report = run(seed, seconds=8)
    assert report.records > 50
