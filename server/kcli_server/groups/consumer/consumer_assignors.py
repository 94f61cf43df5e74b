"""The server-side assignors of consumer groups: uniform and range.

An assignor gets the subscriptions and the current target assignment. It assigns each partition of a subscribed topic to
exactly one of the topic's subscribers.

- uniform: as evenly as the subscriptions allow, and with as few changes as that allows.
- range: each topic in contiguous ranges, with the members in the same order, so that partitions of the same number in
  topics of the same size get the same member (co-partitioning).

Source: KIP-848 (server-side assignors).
"""

from collections import deque
from collections.abc import Callable, Mapping
from heapq import heapify, heappop, heappush
from uuid import UUID

from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.values import value_class
from kcli_server.groups.consumer.consumer_group_member import TopicIdPartitions

Assignment = dict[str, TopicIdPartitions]


@value_class
class SubscribedMember:
    """A member as assignors see it: the ids of its existing topics, and its target assignment so far."""

    instance_id: str | None
    topics: frozenset[UUID]
    current_target: TopicIdPartitions


# The keys are member ids.
SubscribedMembers = Mapping[str, SubscribedMember]
# The keys are topic ids.
PartitionCounts = Mapping[UUID, int]
Assignor = Callable[[SubscribedMembers, PartitionCounts], Assignment]


def assign_ranges(members: SubscribedMembers, partition_counts: PartitionCounts) -> Assignment:
    """Assign each topic in contiguous ranges.

    Members are sorted by id; static members by instance id, for stability.
    """
    assignment: dict[str, set[TopicIdPartition]] = {member_id: set() for member_id in members}
    ordered_ids = sorted(members, key=lambda id_: (members[id_].instance_id is None, members[id_].instance_id or id_))
    for topic_id in sorted(partition_counts):
        subscriber_ids = [member_id for member_id in ordered_ids if topic_id in members[member_id].topics]
        if not subscriber_ids:
            continue
        quota, remainder = divmod(partition_counts[topic_id], len(subscriber_ids))
        start = 0
        for number, member_id in enumerate(subscriber_ids):
            end = start + quota + (number < remainder)
            assignment[member_id].update((topic_id, index) for index in range(start, end))
            start = end
    return {member_id: frozenset(partitions) for member_id, partitions in assignment.items()}


def assign_uniformly(members: SubscribedMembers, partition_counts: PartitionCounts) -> Assignment:
    if not members:
        return {}
    have_same_topics = len({member.topics for member in members.values()}) == 1
    assign = _assign_same_subscriptions if have_same_topics else _assign_mixed_subscriptions
    return {member_id: frozenset(partitions) for member_id, partitions in assign(members, partition_counts).items()}


def _assign_same_subscriptions(
    members: SubscribedMembers, partition_counts: PartitionCounts
) -> dict[str, set[TopicIdPartition]]:
    """Let each member keep its partitions up to its quota, and give the remaining partitions to members below quota."""
    topics = next(iter(members.values())).topics
    free = {(topic_id, index) for topic_id in topics for index in range(partition_counts[topic_id])}
    quota, remainder = divmod(len(free), len(members))
    assignment: dict[str, set[TopicIdPartition]] = {}
    for member_id in sorted(members):
        current = sorted(members[member_id].current_target & free)
        member_quota = quota
        if len(current) > quota and remainder:
            member_quota, remainder = quota + 1, remainder - 1
        assignment[member_id] = set(current[:member_quota])
        free -= assignment[member_id]
    below_quota = deque(member_id for member_id in sorted(assignment) if len(assignment[member_id]) < quota)
    unassigned = deque(sorted(free))
    while below_quota:
        member_id = below_quota.popleft()
        assignment[member_id].add(unassigned.popleft())
        if len(assignment[member_id]) < quota:
            below_quota.append(member_id)
    for member_id in sorted(assignment):
        if unassigned and len(assignment[member_id]) == quota:
            assignment[member_id].add(unassigned.popleft())
    assert not unassigned, "the quotas add up to all partitions"
    return assignment


def _assign_mixed_subscriptions(
    members: SubscribedMembers, partition_counts: PartitionCounts
) -> dict[str, set[TopicIdPartition]]:
    """Keep valid assignments, give unassigned partitions to the least loaded subscribers, then balance each topic."""
    subscribers: dict[UUID, list[str]] = {topic_id: [] for topic_id in partition_counts}
    assignment: dict[str, set[TopicIdPartition]] = {}
    assigned: set[TopicIdPartition] = set()
    for member_id in sorted(members):
        member = members[member_id]
        for topic_id in member.topics:
            subscribers[topic_id].append(member_id)
        assignment[member_id] = {
            (topic_id, index)
            for topic_id, index in member.current_target
            if topic_id in member.topics and index < partition_counts[topic_id] and (topic_id, index) not in assigned
        }
        assigned |= assignment[member_id]
    # Topics with few subscribers first: members with more topics make up for it later.
    topic_ids = sorted(
        (topic_id for topic_id in partition_counts if subscribers[topic_id]),
        key=lambda topic_id: (len(subscribers[topic_id]), topic_id),
    )
    for topic_id in topic_ids:
        loads = [(len(assignment[member_id]), member_id) for member_id in subscribers[topic_id]]
        heapify(loads)
        for index in range(partition_counts[topic_id]):
            if (topic_id, index) not in assigned:
                load, member_id = heappop(loads)
                assignment[member_id].add((topic_id, index))
                heappush(loads, (load + 1, member_id))
    has_changed = True
    # Each move lowers the sum of the squares of the loads, so this ends.
    while has_changed:
        has_changed = False
        for topic_id in topic_ids:
            has_changed |= _balance_topic(topic_id, subscribers[topic_id], assignment)
    return assignment


def _balance_topic(topic_id: UUID, subscribers: list[str], assignment: dict[str, set[TopicIdPartition]]) -> bool:
    """Move a topic's partitions from the most to the least loaded members. Return whether any partition moved."""
    has_moved = False
    while True:
        donors = [id_ for id_ in subscribers if any(partition[0] == topic_id for partition in assignment[id_])]
        donor = max(donors, key=lambda id_: (len(assignment[id_]), id_), default=None)
        receiver = min(subscribers, key=lambda id_: (len(assignment[id_]), id_))
        if donor is None or len(assignment[donor]) - len(assignment[receiver]) <= 1:
            return has_moved
        partition = max(partition for partition in assignment[donor] if partition[0] == topic_id)
        assignment[donor].remove(partition)
        assignment[receiver].add(partition)
        has_moved = True


ASSIGNORS: Mapping[str, Assignor] = {"uniform": assign_uniformly, "range": assign_ranges}
