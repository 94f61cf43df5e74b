"""Layouts of replicas, written as short texts."""

from kcli.client.model import Broker, TopicPartition
from kcli.reassignments.model import ReplicaLayout


def text(rows: str, brokers: str = "1 2 3 4", sizes: str = "") -> ReplicaLayout:
    """`0:12 1:23`: partition 0 on brokers 1 and 2, and so on; brokers as `1 2a`, in racks; sizes as `0:100`."""
    parts = [row.split(":") for row in rows.split()]
    known = {int(word[0]): Broker(int(word[0]), "h", 9092, word[1:] or None) for word in brokers.split()}
    weights = {TopicPartition("t", int(row.split(":")[0])): int(row.split(":")[1]) for row in sizes.split()}
    return ReplicaLayout(
        known, {TopicPartition("t", int(index)): tuple(map(int, row)) for index, row in parts}, weights
    )
