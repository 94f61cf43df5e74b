"""Layouts of replicas, written as short texts."""

from kcli.client.model import Broker, TopicPartition
from kcli.reassignments.model import ReplicaLayout


def text(assignments: str, brokers: str = "1 2 3 4", sizes: str = "") -> ReplicaLayout:
    """Build a ReplicaLayout from shorthand.

    Assignments `0:12 1:23` put partition 0 on brokers 1 and 2, and so on. Brokers `1 2a` put broker 2 in rack a. Sizes
    `0:100` give partition 0 a size of 100.
    """
    parts = [entry.split(":") for entry in assignments.split()]
    known = {int(word[0]): Broker(int(word[0]), "h", 9092, word[1:] or None) for word in brokers.split()}
    weights = {TopicPartition("t", int(entry.split(":")[0])): int(entry.split(":")[1]) for entry in sizes.split()}
    return ReplicaLayout(
        known, {TopicPartition("t", int(index)): tuple(map(int, entry)) for index, entry in parts}, weights
    )
