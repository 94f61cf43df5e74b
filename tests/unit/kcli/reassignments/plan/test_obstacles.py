"""What a preview says about the limits of its plan."""

from kcli.client.model import Broker
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.plan.obstacles import held_by_successor


def test_a_drain_names_the_partitions_that_its_successor_cannot_take():
    brokers = {broker: Broker(broker, "", 0, None) for broker in range(4)}
    layout = ReplicaLayout(brokers, {("t", 0): (2, 3), ("t", 1): (2, 1), ("t", 2): (3, 1)}, {})
    assert [*held_by_successor(layout, [2], 3)] == ["Broker 3 already has t-0, so other brokers get these replicas."]
    assert [*held_by_successor(layout, [2], 0)] == []
