"""kcli reassign balance --by replicas: which partitions it chooses, and what it leaves alone."""

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.reassignments.model import ReplicaLayout, TopicRule
from kcli.reassignments.planner.equal_counts import balance, balance_leaders


def layout_of(brokers, **topics):
    """`t="12 21"` is a topic whose two partitions have the replicas 1,2 and 2,1."""
    partitions = {
        TopicPartition(topic, number): tuple(map(int, replicas))
        for topic, text in topics.items()
        for number, replicas in enumerate(text.split())
    }
    return ReplicaLayout(
        {broker: Broker(broker, "", 0) for broker in brokers}, partitions, dict.fromkeys(partitions, 100)
    )


def test_the_partition_moves_that_evens_out_the_bytes_best():
    layout = layout_of([1, 2], t="1 1 1 2")
    layout = layout._replace(sizes=dict(zip(layout.partitions, [100, 700, 300, 500], strict=True)))
    assert balance(layout) == {("t", 2): (2,)}


@pytest.mark.parametrize(
    "policy",
    [
        {"rules": {"t": TopicRule(frozenset({1}))}},
        {"rules": {"t": TopicRule(frozenset({1, 2}), leaders=(1,))}},
        {"demoted": frozenset({2})},
        {"excluded": frozenset({2})},
    ],
)
def test_the_policy_comes_before_equal_counts(policy):
    assert balance(layout_of([1, 2], t="1 1").with_policy(**policy)) == {}


def test_a_demoted_broker_gets_followers():
    layout = layout_of([1, 2, 3], t="12 12").with_policy(demoted=frozenset({3}))
    assert balance(layout) == {("t", 0): (1, 3), ("t", 1): (2, 1)}


def test_the_leaders_of_a_rule_stay():
    layout = layout_of([1, 2], a="12", b="12").with_policy(rules={"a": TopicRule(frozenset({1, 2}), leaders=(1,))})
    assert balance_leaders(layout) == {("b", 0): (2, 1)}


@pytest.mark.parametrize(("brokers_of_b", "moves"), [({2, 3}, {("a", 0): (2,), ("b", 0): (3,)}), ({2}, {})])
def test_a_third_broker_passes_a_replica_on_if_no_direct_move_is_allowed(brokers_of_b, moves):
    rules = {"a": TopicRule(frozenset({1, 2})), "b": TopicRule(frozenset(brokers_of_b))}
    assert balance(layout_of([1, 2, 3], a="1 1", b="2").with_policy(rules=rules)) == moves


def test_replicas_are_passed_on_until_the_counts_are_equal():
    rules = {"a": TopicRule(frozenset({1, 2}))}
    moves = balance(layout_of([1, 2, 3], a="1 1 1 1", b="2 2").with_policy(rules=rules))
    assert sorted(moves.values()) == [(2,), (2,), (3,), (3,)]
