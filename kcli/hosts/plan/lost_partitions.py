"""Partitions whose records only a lost host has, and their new replicas on other hosts."""

from collections.abc import Collection, Sequence

from kcli.client.model import Partition, Topic, TopicPartition
from kcli.reassignments.model import Replicas


def partitions_on(topics: Sequence[Topic], brokers: Collection[int]) -> tuple[int, tuple[Topic, ...]]:
    """Return how many partitions have a replica on `brokers`, and which would lose data without those brokers.

    The second item lists topics, each with only its affected partitions.
    """
    count = 0
    only_there = []
    for topic in topics:
        partitions = [partition for partition in topic.partitions if not {*partition.replicas}.isdisjoint(brokers)]
        count += len(partitions)
        if lost := tuple(partition for partition in partitions if _electable(partition) <= {*brokers}):
            only_there.append(topic._replace(partitions=lost))
    return count, tuple(only_there)


def _electable(partition: Partition) -> set[int]:
    """The brokers that can become the leader without data loss."""
    if partition.leader is not None:
        return {*partition.isr}
    complete = {*partition.isr, *(partition.elr or ()), *(partition.last_known_elr or ())}
    return complete or {*partition.replicas}


def leaderless(topics: Sequence[Topic], partitions: Collection[TopicPartition]) -> list[str]:
    """Return the names of the specified partitions that have no leader."""
    return [
        f"{topic.name}-{partition.id}"
        for topic in topics
        for partition in topic.partitions
        if TopicPartition(topic.name, partition.id) in partitions and partition.leader is None
    ]


def names(topics: Sequence[Topic]) -> list[str]:
    return [f"{topic.name}-{partition.id}" for topic in topics for partition in topic.partitions]


def new_replicas(topics: Sequence[Topic], alive: Collection[int]) -> dict[TopicPartition, Replicas]:
    """Return new replica assignments in which replicas on dead brokers move to live brokers, round-robin."""
    brokers = sorted(alive)
    replicas = dict[TopicPartition, Replicas]()
    for topic in topics:
        for partition in topic.partitions:
            remaining = [broker for broker in partition.replicas if broker in brokers]
            first = len(replicas) % len(brokers)
            others = [broker for broker in (*brokers[first:], *brokers) if broker not in remaining]
            replicas[TopicPartition(topic.name, partition.id)] = tuple(
                [*remaining, *dict.fromkeys(others)][: len(partition.replicas)]
            )
    return replicas
