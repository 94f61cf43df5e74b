"""Demoting brokers, which moves leadership away from them, and ending a demotion."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.moves import RecordedReassignment, TargetReplicas
from kcli.errors import Failure
from kcli.reassignments.model import Release, TopicRule
from kcli.reassignments.planner.demotion import demote, remaining_leaderships, restore_orders
from tests.support.sample_data.replica_layouts import text

T0, T1 = TopicPartition("t", 0), TopicPartition("t", 1)


def notes(layout, demoted):
    return [*remaining_leaderships(layout, layout.after(demote(layout, demoted)), demoted)]


def test_demote_picks_the_replica_whose_broker_leads_fewest_partitions():
    assert demote(text("0:123 1:231"), {1}) == {T0: (3, 2, 1)}


def test_a_replica_that_is_out_of_sync_does_not_become_the_leader():
    layout = text("0:123 1:321")._replace(isr={T0: (1, 3)})
    assert demote(layout, {1}) == {T0: (3, 2, 1)}


def test_demote_does_not_pick_a_dead_broker_that_is_still_in_the_isr():
    assert demote(text("0:132", brokers="1 2"), {1}) == {T0: (2, 3, 1)}


def test_a_broker_that_was_demoted_earlier_does_not_lead_again():
    layout = text("0:132 1:321").with_policy(demoted=frozenset({2}))
    assert demote(layout, {1}) == {T0: (3, 2, 1)}


def test_demoted_broker_leads_again_with_a_note_if_no_other_replica_can():
    layout = text("0:12").with_policy(demoted=frozenset({2}))
    assert notes(layout, {1}) == [
        "Broker 2 is demoted but becomes the leader again, because no other replica is in sync: t-0."
    ]


def test_a_placement_rule_chooses_the_new_leader():
    layout = text("0:123 1:321").with_policy(rules={"t": TopicRule(frozenset({1, 2, 3}), leaders=(1, 3))})
    assert demote(layout, {1}) == {T0: (3, 2, 1)}


@pytest.mark.parametrize(
    ("state", "reason"),
    [
        ({"isr": {T0: (1,)}}, "no other replica is in sync"),
        ({"moving": frozenset({T0})}, "a reassignment is in progress"),
        ({"cordoned": frozenset({3}), "release": Release.KRAFT_4_4}, "broker 3 is cordoned"),
    ],
)
def test_demote_reports_a_partition_it_cannot_reorder_and_does_the_rest(state, reason):
    layout = text("0:123 1:12")._replace(**state)
    assert demote(layout, {1}) == {T1: (2, 1)}
    assert notes(layout, {1}) == [f"The leader cannot change, because {reason}: t-0."]


def test_undoing_a_broker_demotion_restores_its_position_in_each_replica_list():
    previous = (TargetReplicas(*T0, (1, 2)), TargetReplicas(*T1, (2, 1, 0)))
    entry = RecordedReassignment("first", "cluster", "", (), previous, demoted=(1,))
    assert restore_orders(text("0:01 1:201"), {1: [entry]}) == {T0: (1, 0), T1: (2, 1, 0)}


def test_ending_a_demotion_leaves_other_demoted_brokers_last():
    entry = RecordedReassignment("first", "cluster", "", (), (TargetReplicas(*T0, (2, 1)),), demoted=(1,))
    assert restore_orders(text("0:21").with_policy(demoted=frozenset({2})), {1: [entry]}) == {T0: (1, 2)}


def test_demotion_made_on_another_machine_cannot_be_ended():
    with pytest.raises(Failure, match="Broker 1 was not demoted from this machine"):
        restore_orders(text("0:21"), {1: []})
