"""When a wait without a timeout may go on."""

import pytest

from kcli.client.model import Broker, Partition, Reassignment, TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.reassignments.layout import build_layout
from kcli.reassignments.runs.decisions.status import ClusterReading, StatusMeter

ORDERS = TopicPartition("orders", 0)


def reading(sizes, *, is_described=True):
    """Broker 2 copies orders-0 from broker 1. `sizes` has the bytes on each broker."""
    partitions = {ORDERS: Partition(0, 1, (1, 2), (1,))} if is_described else {}
    log_dirs = {
        broker: (LogDirectory("/data", 0, (StoredReplica(*ORDERS, size, 0, False),)),) for broker, size in sizes.items()
    }
    layout = build_layout([Broker(1, "host1", 9092), Broker(2, "host2", 9092)], partitions, log_dirs)
    moves = {ORDERS: Reassignment(*ORDERS, (1, 2), (2,), ())}
    return ClusterReading(0, layout, partitions, log_dirs, moves, {}, frozenset())


@pytest.mark.parametrize(
    ("sizes", "may_advance"),
    [
        ({1: 900, 2: 200}, True),
        ({1: 900, 2: 50}, True),
        ({1: 900, 2: 100}, False),
        ({1: 990, 2: 100}, False),
        ({}, True),
    ],
)
def test_a_copy_advances_if_its_new_replica_changes_its_size_or_sizes_are_unknown(sizes, may_advance):
    meter = StatusMeter()
    meter.status(reading({1: 900, 2: 100}))
    assert meter.status(reading(sizes)).may_advance == may_advance


def test_the_progress_of_a_hidden_topic_is_unknown():
    assert StatusMeter().status(reading({1: 900, 2: 100}, is_described=False)).progress is None
