"""A sample of the campaigns. `make moves` runs a thousand seeds, with clusters of up to 100 brokers."""

import pytest

from tests.moves.campaign import Campaign
from tests.moves.maintenance import Maintenance
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(25, thorough=200))
def test_reassignment_invariants_hold_under_faults_on_a_small_cluster(seed, tmp_path):
    Campaign(seed, "small", tmp_path).play()


@pytest.mark.parametrize("seed", seeds(1, thorough=10))
def test_reassignment_invariants_hold_under_faults_on_up_to_30_brokers(seed, tmp_path):
    Campaign(seed, "medium", tmp_path).play()


@pytest.mark.parametrize("seed", seeds(4, thorough=40))
def test_maintenance_commands_keep_invariants_alongside_a_scheduled_balance(seed, tmp_path):
    Maintenance(seed, tmp_path).play()
