"""How a plan preview explains the goals that the plan cannot reach."""

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner.balancing import balance
from kcli.reassignments.planner.comparison import compare
from kcli.reassignments.planner.effects import estimate_effects
from kcli.reassignments.planner.obstacles import expansion_costs, held_by_successor, missed_goals
from kcli.reassignments.planner.render_effects import preview_data

GB = 10**9


def test_broker_drain_reports_partitions_that_the_replacement_broker_already_hosts():
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(4)}
    layout = ReplicaLayout(
        brokers, {TopicPartition("t", 0): (2, 3), TopicPartition("t", 1): (2, 1), TopicPartition("t", 2): (3, 1)}, {}
    )
    assert [*held_by_successor(layout, [2], 3)] == ["Broker 3 already has t-0, so other brokers get these replicas."]
    assert [*held_by_successor(layout, [2], 0)] == []


def test_a_partition_within_its_share_is_not_blamed_for_unbalanced_leaders():
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(3)}
    rates = {TopicPartition("hot", 0): 900_000} | {
        TopicPartition("orders", partition): 300_000 for partition in range(6)
    }
    layout = ReplicaLayout(brokers, dict.fromkeys(rates, (0, 1, 2)), dict.fromkeys(rates, 0), rates=rates)
    assert [*missed_goals(compare(layout, layout.after(balance(layout))), None)] == [
        "The leaders of orders remain unbalanced. Even disks and even traffic come first."
    ]


def test_the_table_and_the_sentence_give_the_same_ratio_for_little_traffic():
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(3)}
    rates = {TopicPartition("t", index): rate for index, rate in enumerate((40_000, 25_000, 25_000))}
    replicas = {partition: (partition.partition,) for partition in rates}
    layout = ReplicaLayout(brokers, replicas, dict.fromkeys(rates, 0), rates=rates)
    comparison = compare(layout, layout)
    assert "remains at 1.33 times" in " ".join(missed_goals(comparison, None))
    assert preview_data(estimate_effects(layout, {}), comparison, [])["skew"]["after"]["leaderTraffic"] == 1.333


def advice_for(topic, sizes):
    """Return the plan's advice for partitions of these sizes, assigned round-robin to three brokers."""
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(3)}
    partitions = {TopicPartition(topic, index): (index % 3,) for index in range(len(sizes))}
    layout = ReplicaLayout(brokers, partitions, dict(zip(partitions, sizes, strict=True)))
    return " ".join(missed_goals(compare(layout, layout.after(balance(layout))), None))


@pytest.mark.parametrize(
    "topic",
    ["__consumer_offsets", "_schemas", "shop-counts-changelog", "shop-KSTREAM-1-repartition", "connect-offsets"],
)
def test_adding_partitions_is_not_advised_for_an_internal_topic(topic):
    advice = advice_for(topic, [9 * GB, GB, GB])
    assert f"The cause is {topic}-0" in advice
    assert "Add partitions" not in advice


def test_partition_is_blamed_only_if_it_causes_the_imbalance():
    assert advice_for("orders", [9 * GB, GB, GB]).endswith(
        "Add partitions to orders, or use keys that are distributed more evenly."
    )
    assert advice_for("orders", [GB] * 4) == (
        "Broker 0 remains at 1.50 times its fair share of data (1.3 GB). "
        "No possible reassignment improves the balance enough to justify copying the data."
    )


def test_an_overload_is_not_reported_if_sampled_rates_may_make_up_for_it():
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(2)}
    orders, load = TopicPartition("orders", 0), TopicPartition("load", 0)
    rates = {orders: 100_000, load: 100_000}
    layout = ReplicaLayout(brokers, {orders: (0,), load: (1,)}, rates=rates, sampled=frozenset({load}))
    assert [*missed_goals(compare(layout, layout), None)] == []


@pytest.mark.parametrize(
    ("destinations", "beginnings"),
    [
        ([3] * 30, []),
        ([3] * 26, ["Broker 3 gets 87% of its fair share of data, which is enough to relieve the others"]),
        (
            [3] * 30 + [1, 2, 0] * 2,
            ["Spreading each topic and the load evenly over the old brokers costs 6.0 GB of these copies"],
        ),
    ],
)
def test_an_expansion_says_when_to_copy_only_to_the_new_brokers(destinations, beginnings):
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(4)}
    partitions = {TopicPartition("t", index): (index % 3,) for index in range(120)}
    layout = ReplicaLayout(brokers, partitions, dict.fromkeys(partitions, GB)).with_policy(tolerance=0.1)
    moves = {TopicPartition("t", index): (broker,) for index, broker in enumerate(destinations)}
    notes = [*expansion_costs(compare(layout, layout.after(moves)))]
    assert [note.split(". To ")[0] for note in notes] == beginnings
    assert all(note.endswith("add --to 3.") for note in notes)
