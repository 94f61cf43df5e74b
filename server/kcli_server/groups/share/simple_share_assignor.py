"""The assignor `simple` of share groups: which members read which partitions.

Each partition is read by the same number of members, if possible, and each member reads as few partitions as that
takes: if there are more partitions than members, every partition has one member; if there are more members than
partitions, every member has at least one partition. Members keep their partitions as far as that allows.

Source: KIP-932.
"""

from collections.abc import Collection, Mapping
from math import ceil
from uuid import UUID

from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.values import value_class
from kcli_server.groups.consumer.consumer_group_member import TopicIdPartitions

Assignment = dict[str, set[TopicIdPartition]]


@value_class
class ShareSubscriber:
    """The share assignor's input for one member: its subscribed topic ids and its current target assignment."""

    topics: frozenset[UUID]
    current_target: TopicIdPartitions


def assign_evenly(
    members: Mapping[str, ShareSubscriber], assignable: Collection[TopicIdPartition]
) -> dict[str, TopicIdPartitions]:
    """Distribute the `assignable` partitions, whose share state is initialized, evenly over the members."""
    assignment: Assignment = {member_id: set() for member_id in members}
    have_same_topics = len({member.topics for member in members.values()}) <= 1
    subscribed = frozenset[UUID]().union(*(member.topics for member in members.values()))
    topic_ids = sorted({topic_id for topic_id, _ in assignable} & subscribed)
    for group_of_topics in [topic_ids] if have_same_topics else [[topic_id] for topic_id in topic_ids]:
        partitions = sorted(partition for partition in assignable if partition[0] in group_of_topics)
        readers = sorted(id_ for id_, member in members.items() if member.topics.intersection(group_of_topics))
        if partitions and readers:
            _distribute(partitions, readers, members, assignment)
    return {member_id: frozenset(partitions) for member_id, partitions in assignment.items()}


def _distribute(
    partitions: list[TopicIdPartition],
    readers: list[str],
    members: Mapping[str, ShareSubscriber],
    assignment: Assignment,
) -> None:
    """Assign `partitions` evenly to the share group members in `readers`, updating `assignment`.

    All these members must subscribe to all these partitions.
    """
    readers_per_partition = ceil(len(readers) / len(partitions))
    total = readers_per_partition * len(partitions)
    missing_readers = dict.fromkeys(partitions, readers_per_partition)
    # The keys are member ids.
    missing_partitions: dict[str, int] = {}

    def assign(member_id: str, partition: TopicIdPartition) -> None:
        missing_partitions[member_id] -= 1
        missing_readers[partition] -= 1
        assignment[member_id].add(partition)

    for number, member_id in enumerate(readers):
        # The quotas add up to the total: ceil(total * (number + 1) / count) - ceil(total * number / count).
        missing_partitions[member_id] = -(-total * (number + 1) // len(readers)) + (-total * number // len(readers))
        for partition in sorted(members[member_id].current_target & missing_readers.keys()):
            if missing_partitions[member_id] and missing_readers[partition]:
                assign(member_id, partition)
    for member_id in readers:
        # Partitions with the fewest readers first: otherwise only partitions might remain that a member has already.
        for partition in sorted(partitions, key=lambda partition: -missing_readers[partition]):
            if not missing_partitions[member_id]:
                break
            if missing_readers[partition] and partition not in assignment[member_id]:
                assign(member_id, partition)
