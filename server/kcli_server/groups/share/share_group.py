"""ShareGroup: a share group, as its records describe it.

Several members may read the same partition. So a member gets its target assignment at its next heartbeat, without
waiting for others. Only partitions whose state the share coordinator has initialized are assigned.

Only records change a group, except `topics_may_have_changed` and `initialization_requested_ms`.
Source: KIP-932.
"""

from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import Any
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.share_group_describe import Assignment, DescribedGroup, TopicPartitions
from kcli_protocol.messages.share_group_describe import Member as DescribedMember
from kcli_protocol.values import value_class
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.consumer.consumer_group_member import NO_PARTITIONS, TopicIdPartitions, partitions_by_topic
from kcli_server.groups.modern_group import EMPTY, FIRST_EPOCH, STABLE, ModernGroup, Topics
from kcli_server.model.coordination import Entry

ASSIGNOR = "simple"
UNKNOWN_TOPIC = "<UNKNOWN>"
# The keys are topic ids.
PartitionsByTopic = Mapping[UUID, frozenset[int]]


@value_class
class ShareGroupMember:
    """A member of a share group. Its epoch is the epoch of the target assignment that it has received."""

    member_id: str
    rack_id: str | None = None
    client_id: str = ""
    client_host: str = ""
    topic_names: tuple[str, ...] = ()
    epoch: int = 0
    previous_epoch: int = 0
    assigned: TopicIdPartitions = NO_PARTITIONS

    def to_member_value(self) -> records.ShareMemberValue:
        return records.ShareMemberValue(self.rack_id, self.client_id, self.client_host, self.topic_names)

    def to_current_value(self) -> records.ShareCurrentValue:
        return records.ShareCurrentValue(self.epoch, self.previous_epoch, 0, partition_entries(self.assigned))


class ShareGroup(ModernGroup[ShareGroupMember]):
    """A group whose members share the records of their partitions (KIP-932).

    target_assignments  the assignment of each member at target_epoch
    initializing        partitions whose initialization was requested from the share coordinator, most recently at
                        `initialization_requested_ms`
    initialized         partitions that have a state
    deleting            topics whose state deletion was requested from the share coordinator
    """

    group_type = "share"

    def __init__(self, group_id: str, topics: Topics) -> None:
        super().__init__(group_id, topics)
        self.target_epoch = FIRST_EPOCH
        self.target_assignments: dict[str, TopicIdPartitions] = {}
        self.initialization_requested_ms: int | None = None
        self.initializing: PartitionsByTopic = {}
        self.initialized: PartitionsByTopic = {}
        self.deleting: frozenset[UUID] = frozenset()

    @property
    def state_name(self) -> str:
        return STABLE if self.members else EMPTY

    @property
    def is_replaceable(self) -> bool:
        """Always False: the share coordinator may store state even for a share group without members."""
        return False

    # a share group has no committed offsets

    def _no_offsets(self) -> Rejected:
        return Rejected(ErrorCode.GROUP_ID_NOT_FOUND, f"Group {self.group_id} is not a consumer group.")

    def check_commit(
        self,
        member_id: str,
        instance_id: str | None,
        generation: int,
        *,
        transactional: bool,
        partitions: Iterable[tuple[str, int]] = (),
    ) -> None:
        """Reject with GROUP_ID_NOT_FOUND, because a share group has no committed offsets."""
        raise self._no_offsets()

    def check_fetch(self, member_id: str | None, member_epoch: int) -> None:
        """Reject with GROUP_ID_NOT_FOUND, because a share group has no committed offsets."""
        raise self._no_offsets()

    def check_offset_delete(self) -> None:
        """Reject with GROUP_ID_NOT_FOUND, because a share group has no committed offsets."""
        raise self._no_offsets()

    # topics

    def is_subscribed_to(self, topic: str) -> bool:
        return any(topic in member.topic_names for member in self.members.values())

    def on_topics_changed(self, names: AbstractSet[str]) -> None:
        if any(map(self.is_subscribed_to, names)):
            self.topics_may_have_changed = True

    # records

    def tombstones(self) -> list[Entry]:
        types, group_id = records.SHARE_TYPES, self.group_id
        return [
            *(entry for member_id in self.members for entry in records.member_tombstones(types, group_id, member_id)),
            types.entry(records.TargetEpochKey(group_id), None),
            types.entry(records.StatesKey(group_id), None),
            types.entry(records.EpochKey(group_id), None),
        ]

    def states_record(
        self, initializing: PartitionsByTopic, initialized: PartitionsByTopic, deleting: Iterable[UUID]
    ) -> Entry:
        """Build the record that lists partitions whose share state is initializing, initialized, or being deleted."""
        names = {topic.topic_id: name for name, topic in self.topics().items()}

        def topics(partitions: PartitionsByTopic) -> list[records.StatesTopic]:
            return [
                records.StatesTopic(topic_id, names.get(topic_id, UNKNOWN_TOPIC), sorted(indexes))
                for topic_id, indexes in partitions.items()
                if indexes
            ]

        deleting_topics = [
            records.DeletingTopic(topic_id, names.get(topic_id, UNKNOWN_TOPIC)) for topic_id in sorted(deleting)
        ]
        value = records.StatesValue(topics(initializing), topics(initialized), deleting_topics)
        return records.SHARE_TYPES.entry(records.StatesKey(self.group_id), value)

    def replay(self, key: records.GroupKey, value: Any) -> None:
        match key:
            case records.MemberKey(member_id=member_id):
                if value is None:
                    self.members.pop(member_id, None)
                else:
                    self.members[member_id] = replace(
                        self.members.get(member_id) or ShareGroupMember(member_id),
                        rack_id=value.rack_id,
                        client_id=value.client_id,
                        client_host=value.client_host,
                        topic_names=tuple(value.subscribed_topic_names),
                    )
            case records.TargetKey(member_id=member_id):
                if value is None:
                    self.target_assignments.pop(member_id, None)
                else:
                    self.target_assignments[member_id] = _partitions_in(value.topic_partitions)
            case records.CurrentKey(member_id=member_id):
                if value is not None:
                    self.members[member_id] = replace(
                        self.members.get(member_id) or ShareGroupMember(member_id),
                        epoch=value.member_epoch,
                        previous_epoch=value.previous_member_epoch,
                        assigned=_partitions_in(value.assigned_partitions),
                    )
                elif member_id in self.members:
                    self.members[member_id] = replace(
                        self.members[member_id], epoch=0, previous_epoch=0, assigned=NO_PARTITIONS
                    )
            case records.StatesKey():
                states = records.StatesValue((), (), ()) if value is None else value
                self.initializing = {
                    topic.topic_id: frozenset(topic.partitions) for topic in states.initializing_topics
                }
                self.initialized = {topic.topic_id: frozenset(topic.partitions) for topic in states.initialized_topics}
                self.deleting = frozenset(topic.topic_id for topic in states.deleting_topics)
            case _:
                super().replay(key, value)

    def describe(self) -> DescribedGroup:
        topic_names = {topic.topic_id: name for name, topic in self.topics().items()}

        def assignment(partitions: Iterable[TopicIdPartition]) -> Assignment:
            return Assignment(
                [
                    TopicPartitions(topic_id, topic_names[topic_id], indexes)
                    for topic_id, indexes in partitions_by_topic(partitions).items()
                    if topic_id in topic_names
                ]
            )

        members = [
            DescribedMember(
                member.member_id,
                member.rack_id,
                member_epoch=member.epoch,
                client_id=member.client_id,
                client_host=member.client_host,
                subscribed_topic_names=list(member.topic_names),
                assignment=assignment(member.assigned),
            )
            for member in self.members.values()
        ]
        return DescribedGroup(
            group_id=self.group_id,
            group_state=self.state_name,
            group_epoch=self.epoch,
            assignment_epoch=self.target_epoch,
            assignor_name=ASSIGNOR,
            members=members,
        )


def partition_entries(partitions: Iterable[TopicIdPartition]) -> list[records.Partitions]:
    return [records.Partitions(*entry) for entry in partitions_by_topic(partitions).items()]


def _partitions_in(topics: Iterable[records.Partitions]) -> TopicIdPartitions:
    return frozenset((topic.topic_id, index) for topic in topics for index in topic.partitions)
