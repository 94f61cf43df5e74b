"""Taking leadership away from brokers, and how long that lasts."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.moves import RecordedReassignment, TargetReplicas
from kcli.reassignments.model import Release, TopicRule
from kcli.reassignments.plan.demotion import demote, lasting_demotions, remaining_leaderships
from tests.support.replica_layouts import text

T0, T1 = TopicPartition("t", 0), TopicPartition("t", 1)


def notes(layout, demoted):
    return [*remaining_leaderships(layout, layout.after(demote(layout, demoted)), demoted)]


def test_the_new_leader_is_the_replica_whose_broker_leads_least():
    assert demote(text("0:123 1:231"), {1}) == {T0: (3, 2, 1)}


def test_a_replica_that_is_out_of_sync_does_not_become_the_leader():
    layout = text("0:123 1:321")._replace(isr={T0: (1, 3)})
    assert demote(layout, {1}) == {T0: (3, 2, 1)}


def test_a_broker_is_demoted_beside_a_dead_one_which_is_still_listed_as_in_sync():
    assert demote(text("0:132", brokers="1 2"), {1}) == {T0: (2, 3, 1)}


def test_a_broker_that_was_demoted_earlier_does_not_lead_again():
    layout = text("0:132 1:321").with_policy(demoted=frozenset({2}))
    assert demote(layout, {1}) == {T0: (3, 2, 1)}


def test_it_does_if_no_other_replica_can_and_the_plan_says_so():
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
def test_a_partition_that_cannot_be_reordered_is_named_and_the_others_are(state, reason):
    layout = text("0:123 1:12")._replace(**state)
    assert demote(layout, {1}) == {T1: (2, 1)}
    assert notes(layout, {1}) == [f"The leader cannot change, because {reason}: t-0."]


def test_a_demotion_lasts_until_its_rollback_or_until_the_broker_leads_again():
    former = (TargetReplicas(*T0, (1, 2)), TargetReplicas(*T1, (1, 2)))
    entry = RecordedReassignment("first", "cluster", "", (), former, demoted=(1,))
    rollback = RecordedReassignment("second", "cluster", "", (), (), "rollback", undoes="first")
    assert lasting_demotions([entry], [], text("0:21 1:12")) == {1: "first"}
    assert lasting_demotions([entry], [rollback], text("0:21 1:12")) == {}
    assert lasting_demotions([entry], [], text("0:12 1:12")) == {}
