"""Partition assignment by the leader of a classic group.

range               for each topic, every member gets consecutive partitions
roundrobin          members take the partitions of all topics in turn
sticky              members keep their partitions as long as the numbers are balanced
cooperative-sticky  as sticky, but a partition that another member still has is not assigned before it is revoked

Members are sorted by group.instance.id, then by member id. Source: Kafka's RangeAssignor without racks, its
RoundRobinAssignor; KIP-54 and KIP-429 for the guarantees of the sticky assignors, which may move different partitions
than Kafka's do.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition

Assignments = dict[str, list[TopicPartition]]


class GroupMember(NamedTuple):
    """A consumer group member, with its subscribed topics and the partitions it `owned` in `generation`."""

    member_id: str
    instance: str | None
    topics: tuple[str, ...]
    owned: frozenset[TopicPartition] = frozenset()
    generation: int = -1


def assign_partitions(assignor: str, members: Sequence[GroupMember], counts: Mapping[str, int]) -> Assignments:
    """Return each member's partitions. `counts` has each topic's partition count; topics not in it are not assigned."""
    sorted_members = sorted(members, key=lambda member: (member.instance is None, member.instance or member.member_id))
    if assignor == "range":
        return _range(sorted_members, counts)
    if assignor == "roundrobin":
        return _round_robin(sorted_members, counts)
    owners = _current_owners(sorted_members, counts)
    shares = _sticky(sorted_members, counts, owners)
    if assignor == "sticky":
        return shares
    return {
        name: [partition for partition in partitions if owners.get(partition, name) == name]
        for name, partitions in shares.items()
    }


def _range(members: Sequence[GroupMember], counts: Mapping[str, int]) -> Assignments:
    assignments: Assignments = {member.member_id: [] for member in members}
    for topic in sorted({topic for member in members for topic in member.topics}):
        subscribers = [member for member in members if topic in member.topics]
        share, remainder = divmod(counts.get(topic, 0), len(subscribers))
        first = 0
        for index, member in enumerate(subscribers):
            end = first + share + (index < remainder)
            assignments[member.member_id] += [TopicPartition(topic, partition) for partition in range(first, end)]
            first = end
    return assignments


def _round_robin(members: Sequence[GroupMember], counts: Mapping[str, int]) -> Assignments:
    assignments: Assignments = {member.member_id: [] for member in members}
    next_member = 0
    for topic in sorted({topic for member in members for topic in member.topics}):
        for partition in range(counts.get(topic, 0)):
            while topic not in members[next_member % len(members)].topics:
                next_member += 1
            assignments[members[next_member % len(members)].member_id].append(TopicPartition(topic, partition))
            next_member += 1
    return assignments


def _current_owners(members: Sequence[GroupMember], counts: Mapping[str, int]) -> dict[TopicPartition, str]:
    """Return each partition's current owner. Of two claims, the later generation wins; in a tie, neither does."""
    owners: dict[TopicPartition, str] = {}
    generations: dict[TopicPartition, int] = {}
    for member in members:
        for tp in member.owned:
            if tp.topic not in member.topics or tp.partition >= counts.get(tp.topic, 0):
                continue
            if member.generation > generations.get(tp, -2):
                owners[tp] = member.member_id
                generations[tp] = member.generation
            elif member.generation == generations[tp]:
                owners.pop(tp, None)
    return owners


def _sticky(
    members: Sequence[GroupMember], counts: Mapping[str, int], owners: Mapping[TopicPartition, str]
) -> Assignments:
    assignments: Assignments = {member.member_id: [] for member in members}
    for tp, name in sorted(owners.items()):
        assignments[name].append(tp)
    topics = {topic for member in members for topic in member.topics}
    subscribers = {topic: [member.member_id for member in members if topic in member.topics] for topic in topics}
    for topic in sorted(subscribers):
        for partition in range(counts.get(topic, 0)):
            if TopicPartition(topic, partition) not in owners:
                least_loaded = min(subscribers[topic], key=lambda name: len(assignments[name]))
                assignments[least_loaded].append(TopicPartition(topic, partition))
    moved = True
    while moved:  # ends, since each move makes the numbers more equal
        moved = False
        for name in sorted(assignments, key=lambda name: -len(assignments[name])):
            for tp in reversed(assignments[name]):
                least_loaded = min(subscribers[tp.topic], key=lambda subscriber: len(assignments[subscriber]))
                if len(assignments[name]) > len(assignments[least_loaded]) + 1:
                    assignments[name].remove(tp)
                    assignments[least_loaded].append(tp)
                    moved = True
    return {name: sorted(partitions) for name, partitions in assignments.items()}
