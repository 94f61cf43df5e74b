"""What a preview says about the limits of its plan."""

from kcli.client.model import Broker
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.plan.balancing import balance
from kcli.reassignments.plan.comparison import compare
from kcli.reassignments.plan.obstacles import held_by_successor, missed_goals


def test_a_drain_names_the_partitions_that_its_successor_cannot_take():
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(4)}
    layout = ReplicaLayout(brokers, {("t", 0): (2, 3), ("t", 1): (2, 1), ("t", 2): (3, 1)}, {})
    assert [*held_by_successor(layout, [2], 3)] == ["Broker 3 already has t-0, so other brokers get these replicas."]
    assert [*held_by_successor(layout, [2], 0)] == []


def test_a_hot_partition_is_named_if_its_leader_has_no_room_for_its_part_of_other_topics():
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(3)}
    rates = {("hot", 0): 900_000} | {("orders", partition): 300_000 for partition in range(6)}
    layout = ReplicaLayout(brokers, dict.fromkeys(rates, (0, 1, 2)), dict.fromkeys(rates, 0), rates=rates)
    assert [*missed_goals(compare(layout, balance(layout)).after, None)] == [
        "The leaders of orders are left unevenly spread. hot-0 is in the way: it alone has 900.0 kB/s, and a broker's"
        " fair share of leader traffic is 900.0 kB/s. More partitions in hot, or keys that spread better, would help."
    ]
