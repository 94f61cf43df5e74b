"""A sample of the campaigns. `make moves` runs a thousand seeds, with clusters of up to 100 brokers."""

import pytest

from tests.campaigns.reassignments.campaign import Campaign
from tests.campaigns.reassignments.maintenance import Maintenance
from tests.campaigns.reassignments.reports.typed_plans import TypedPlans
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(25, thorough=200))
@pytest.mark.long
def test_reassignment_invariants_hold_under_faults_on_a_small_cluster(seed, tmp_path):
    Campaign(seed, "small", tmp_path).play()


@pytest.mark.parametrize("seed", seeds(1, thorough=10))
@pytest.mark.timeout(600)
@pytest.mark.long
def test_reassignment_invariants_hold_under_faults_on_up_to_30_brokers(seed, tmp_path):
    Campaign(seed, "medium", tmp_path).play()


@pytest.mark.parametrize("seed", seeds(4, thorough=40))
@pytest.mark.long
def test_broker_maintenance_stays_safe_while_a_scheduled_partition_balancing_runs(seed, tmp_path):
    Maintenance(seed, tmp_path).play()


@pytest.mark.parametrize("seed", seeds(6, thorough=100))
def test_reports_and_dry_runs_agree_with_the_cluster(seed, tmp_path):
    TypedPlans(seed, tmp_path).play()


@pytest.mark.parametrize("seed", [583, 652, 960])
def test_a_permanent_throttle_survives_two_operators_whose_batches_alternate(seed, tmp_path):
    campaign = Campaign(seed, "small", tmp_path, fences_at_once=True)
    campaign.play()
    assert campaign.counts["rates that two journals could not restore"] == 0


def test_a_broker_stays_demoted_when_another_demotion_has_to_hand_it_leaders(tmp_path):
    """Broker 1 is down when broker 0 is demoted, so the demoted broker 2 takes over about its fair share."""
    maintenance = Maintenance(357, tmp_path, fences_at_once=True)
    maintenance.play()
    assert maintenance.demoted == {0, 2}


@pytest.mark.parametrize("seed", [257, 434])
@pytest.mark.long
def test_a_batch_that_is_due_just_after_a_crash_waits_for_the_fencing(seed, tmp_path):
    campaign = Campaign(seed, "small", tmp_path)
    campaign.play()
    assert any("for the controller to fence" in line for actor in campaign.actors for line in actor.output)


@pytest.mark.long
def test_two_operators_restore_a_permanent_rate_that_both_have_seen_on_moves(tmp_path):
    campaign = Campaign(361, "small", tmp_path)
    campaign.play()
    assert len(campaign.actors) == 2
    assert any("Replacing these rates" in line for actor in campaign.actors for line in actor.output)
