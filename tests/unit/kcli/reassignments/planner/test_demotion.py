"""Demoting brokers, which moves leadership away from them, and ending a demotion."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.moves import RecordedReassignment, TargetReplicas
from kcli.reassignments.model import Release, TopicRule
from kcli.reassignments.planner.demotion import (
    demote,
    displaced_leaders,
    end_demotions,
    remaining_leaderships,
    restore_orders,
)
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
    entry = RecordedReassignment("first", "cluster", "", (), (TargetReplicas(*T0, (3, 2, 1)),), demoted=(1,))
    assert restore_orders(text("0:321").with_policy(demoted=frozenset({2})), {1: [entry]}) == {T0: (3, 1, 2)}


def test_demote_takes_no_leader_from_a_broker_that_was_demoted_earlier():
    assert demote(text("0:213").with_policy(demoted=frozenset({2})), {1}) == {T0: (2, 3, 1)}


@pytest.mark.parametrize(
    ("partitions", "leaders"),
    [
        ("0:231 1:231 2:231 3:321 4:321 5:321", [1, 1, 2, 2, 3, 3]),
        ("0:231 1:231 2:231 3:231 4:321 5:321", [1, 1, 2, 2, 3, 3]),
        ("0:231 1:231 2:321 3:321 4:321 5:123", [1, 1, 2, 2, 3, 3]),
    ],
)
def test_without_a_journal_a_broker_gets_its_share_from_those_that_lead_most(partitions, leaders):
    layout = text(partitions)
    layout = layout.after(end_demotions(layout, {1}, []))
    assert sorted(replicas[0] for replicas in layout.partitions.values()) == leaders
    assert end_demotions(layout, {1}, []) == {}


def demotion_of(broker, before, after):
    plan, former = (TargetReplicas(*T0, after),), (TargetReplicas(*T0, before),)
    return RecordedReassignment("id", "cluster", "", plan, former, demoted=(broker,))


@pytest.mark.parametrize(
    ("layout", "obstacle"),
    [
        (text("0:231"), None),
        (text("0:231")._replace(isr={T0: (1, 2)}), "it is not in sync"),
        (text("0:231")._replace(moving=frozenset({T0})), "a reassignment is in progress"),
        (text("0:231").with_policy(demoted=frozenset({1, 3})), "it is demoted"),
        (
            text("0:231").with_policy(rules={"t": TopicRule(frozenset({1, 2, 3}), leaders=(2,))}),
            "a placement rule prefers another leader",
        ),
        (text("0:123"), "another command has chosen the preferred leader since"),
    ],
)
def test_a_leader_that_was_displaced_by_a_demotion_returns_unless_it_has_an_obstacle(layout, obstacle):
    assert [*displaced_leaders(layout, {1}, [demotion_of(1, (3, 1, 2), (2, 3, 1))])] == [(T0, 3, obstacle)]


def test_a_displaced_leader_returns_even_if_its_substitute_was_demoted_too():
    history = [demotion_of(1, (3, 1, 2, 4), (2, 3, 4, 1)), demotion_of(2, (2, 3, 4, 1), (4, 3, 1, 2))]
    assert [*displaced_leaders(text("0:4312"), {1}, history)] == [(T0, 3, None)]
    assert [*displaced_leaders(text("0:4312"), {2}, history)] == []
