"""The groups that consume a topic, with their lag in it."""

from collections.abc import Sequence
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import Topic, TopicPartition
from kcli.client.model.groups import GroupMember
from kcli.groups import positions
from kcli.groups.lookup import Failed
from kcli.groups.plan.groups import assigned_partitions, by_topic
from kcli.groups.plan.positions import partition_rows, total_lag


class TopicGroup(NamedTuple):
    """A group that has an offset or an assigned partition in a topic.

    has_members      whether any member consumes this topic, or may do so after a rebalance
    lag              the offsets of this topic that the group has not consumed; None: unknown
    is_lag_complete  if not, `lag` is a lower bound
    """

    id: str
    has_members: bool
    lag: int | None
    is_lag_complete: bool


class TopicGroups(NamedTuple):
    """The groups with members first, then the largest lag first. Unless it is complete, some could not be read."""

    groups: tuple[TopicGroup, ...]
    is_complete: bool


def topic_groups(admin: Admin, topic: Topic) -> TopicGroups:
    """Return the groups of any type that consume a topic. Brokers omit those that the user may not describe.

    Raises Failure if a step gets no response from any broker.
    """
    leaders = {TopicPartition(topic.name, partition.id): partition.leader for partition in topic.partitions}
    admin.remember_leaders({partition: leader for partition, leader in leaders.items() if leader is not None})
    failed: Failed = {}
    listed = admin.list_groups(failed)
    members = positions.read_members(admin, listed, failed)
    offsets = {
        name: {partition: offset for partition, offset in group_offsets.items() if partition.topic == topic.name}
        for name, group_offsets in positions.read_offsets(admin, listed, failed).items()
        if name in members
    }
    consumers = {name: _consumers(members[name], topic.name) for name in offsets}
    names = [name for name in offsets if offsets[name] or assigned_partitions(consumers[name])]
    logs = positions.read_logs(admin, leaders if names else (), offsets.values(), {})
    groups = [
        TopicGroup(name, bool(consumers[name]), *total_lag(partition_rows(consumers[name], offsets[name], logs)))
        for name in names
    ]
    groups.sort(key=lambda group: (not group.has_members, -(group.lag or 0), group.id))
    return TopicGroups(tuple(groups), is_complete=not failed)


def _consumers(members: Sequence[GroupMember], topic: str) -> Sequence[GroupMember]:
    """Return the members that have partitions of `topic`, with only these; during a rebalance, all members."""
    if not assigned_partitions(members):
        return members
    narrowed = (member._replace(assignment=tuple(by_topic(member.assignment).get(topic, ()))) for member in members)
    return [member for member in narrowed if member.assignment]
