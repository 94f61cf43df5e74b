"""StreamsGroup: a streams group of KIP-1071, as its records describe it.

Besides the states of all groups with reconciliation it has "NotReady": topics are missing, or do not fit the topology.
Only records change a group, except for what is listed as "in memory" below.
"""

from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from typing import Any

from kcli_protocol.messages.streams_group_describe import DescribedGroup
from kcli_protocol.messages.streams_group_topology_description_update import TopologyDescription
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.consumer.consumer_group import hash_of_topics
from kcli_server.groups.modern_group import FIRST_EPOCH, ReconcilingGroup, Topics
from kcli_server.groups.streams.configured_topology import ConfiguredTopology, configure
from kcli_server.groups.streams.sticky_task_assignor import ASSIGNOR
from kcli_server.groups.streams.streams_group_member import StreamsGroupMember
from kcli_server.groups.streams.task_offsets import NO_OFFSETS, TaskOffsets
from kcli_server.groups.streams.tasks import NO_TASKS, Role, Task, TaskCopies, TaskCopy
from kcli_server.groups.streams.topology import describe_topology, required_topics, subtopology_by_topic
from kcli_server.model.coordination import Entry

NOT_READY = "NotReady"


class StreamsGroup(ReconcilingGroup[StreamsGroupMember]):
    """The members of a Kafka Streams application, whose tasks the coordinator assigns (KIP-1071).

    topology            the topology that the first member sent, or None until one has joined
    validated_epoch     the epoch of the topology, if its topics existed and fitted it at the group's epoch
    configs             the configs that the assignor used at the group's epoch
    target_assignments  the assignment of each member at target_epoch
    task_holders        the members that run a task, or have not given it up yet, with their roles
    described_epoch     the epoch of the topology whose description was stored
    undescribed_epoch   the epoch of a topology whose description a plugin of Apache Kafka rejected permanently

    These are only in memory:

    configured          the topology, compared with the topics of the cluster, or None until that is done
    endpoint_epoch      rises when members whose state can be queried get other tasks
    shutdown_by         the member that requested the shutdown of the whole application
    task_offsets        the offsets that each member reported
    tasks_epochs        by member id, the epoch whose first response had the member's present tasks; a member is missing
                        if that is unknown, or if its tasks have changed within an epoch
    description         the description of the topology, or None if no member has sent it to this coordinator
    description_requests, next_description_request_ms
                        how often the description was requested from members, and when it may be requested again
    """

    group_type = "streams"

    def __init__(self, group_id: str, topics: Topics) -> None:
        super().__init__(group_id, topics)
        self.target_epoch = FIRST_EPOCH
        self.topology: records.TopologyValue | None = None
        self.validated_epoch = records.NO_TOPOLOGY
        self.configs: Mapping[str, str] = {}
        self.target_assignments: dict[str, TaskCopies] = {}
        self.task_holders: dict[Task, dict[str, Role]] = {}
        self.configured: ConfiguredTopology | None = None
        self.endpoint_epoch = 0
        self.shutdown_by: str | None = None
        self.task_offsets: dict[str, TaskOffsets] = {}
        self.tasks_epochs: dict[str, int] = {}
        self.described_epoch = self.undescribed_epoch = records.NO_DESCRIPTION
        self.description: TopologyDescription | None = None
        self.description_requests = self.next_description_request_ms = 0
        self._subtopology_by_topic: Mapping[str, str] = {}
        self._required_topics: frozenset[str] = frozenset()

    @property
    def state_name(self) -> str:
        return super().state_name if self.is_empty or self.is_ready else NOT_READY

    @property
    def is_ready(self) -> bool:
        """Return whether all the topology's topics existed with suitable partition counts at this group epoch."""
        return self.topology is not None and self.topology.epoch == self.validated_epoch

    @property
    def topology_epoch(self) -> int:
        return records.NO_TOPOLOGY if self.topology is None else self.topology.epoch

    @property
    def available_description(self) -> TopologyDescription | None:
        return self.description if self.described_epoch == self.topology_epoch else None

    def target_assignment(self, member_id: str) -> TaskCopies:
        return self.target_assignments.get(member_id, NO_TASKS)

    def assignment_epoch_of(self, member: StreamsGroupMember, topic: str, index: int) -> int | None:
        """Return the epoch in which a member got a partition's active task, even if the task is being revoked."""
        copy = TaskCopy(Role.ACTIVE, Task(self._subtopology_by_topic.get(topic, ""), index))
        return member.assigned.get(copy, member.revoking.get(copy))

    def is_subscribed_to(self, topic: str) -> bool:
        return not self.is_empty and topic in self._subtopology_by_topic

    def is_taken(self, copy: TaskCopy, member: StreamsGroupMember) -> bool:
        """Return whether another member must give up this task first.

        A task can be active on only one member, and a process can have only one copy of a task.
        """
        return any(
            (copy.role is role is Role.ACTIVE) or self.members[holder_id].process_id == member.process_id
            for holder_id, role in self.task_holders.get(copy.task, {}).items()
            if holder_id != member.member_id
        )

    # topics

    def configure_topology(self, topology: records.TopologyValue) -> tuple[int, ConfiguredTopology]:
        """Compare a topology with the existing topics. Return the hash of its topics, and the configured topology.

        Raises Rejected(STREAMS_INVALID_TOPOLOGY).
        """
        topics = self.topics()

        def partition_count(name: str) -> int | None:
            return len(topics[name].partitions) if name in topics else None

        return hash_of_topics(required_topics(topology), topics), configure(topology, partition_count)

    def on_topics_changed(self, names: AbstractSet[str]) -> None:
        if not self._required_topics.isdisjoint(names):
            self.topics_may_have_changed = True

    # records

    def tombstones(self) -> list[Entry]:
        """The records that delete the group, in the order that Apache Kafka requires."""
        types, group_id = records.STREAMS_TYPES, self.group_id
        return [
            *(entry for member_id in self.members for entry in records.member_tombstones(types, group_id, member_id)),
            types.entry(records.TargetEpochKey(group_id), None),
            types.entry(records.EpochKey(group_id), None),
            types.entry(records.TopologyKey(group_id), None),
        ]

    def replay(self, key: records.GroupKey, value: Any) -> None:
        match key:
            case records.EpochKey() if value is not None:
                super().replay(key, value)
                self.validated_epoch = value.validated_topology_epoch
                self.configs = {pair.key: pair.value for pair in value.last_assignment_configs or ()}
                self.described_epoch = value.stored_description_topology_epoch
                self.undescribed_epoch = value.failed_description_topology_epoch
            case records.TopologyKey():
                self.topology = value
                self.configured = None
                self._subtopology_by_topic = {} if value is None else subtopology_by_topic(value)
                self._required_topics = frozenset() if value is None else required_topics(value)
            case records.MemberKey(member_id=member_id):
                if value is None:
                    self._remove_member(member_id)
                else:
                    self._set_member(self._get_member(member_id).with_description(value))
            case records.TargetKey(member_id=member_id):
                if value is None:
                    self.target_assignments.pop(member_id, None)
                else:
                    tasks_by_role = zip(
                        Role, (value.active_tasks, value.standby_tasks, value.warmup_tasks), strict=True
                    )
                    self.target_assignments[member_id] = to_task_copies(tasks_by_role)
            case records.CurrentKey(member_id=member_id):
                if value is not None:
                    self._set_member(self._get_member(member_id).with_assignment(value))
                elif member_id in self.members:
                    no_assignment = records.StreamsCurrentValue(
                        member_epoch=0,
                        previous_member_epoch=0,
                        state=1,
                        active_tasks=(),
                        standby_tasks=(),
                        warmup_tasks=(),
                        active_tasks_pending_revocation=(),
                        standby_tasks_pending_revocation=(),
                        warmup_tasks_pending_revocation=(),
                    )
                    self._set_member(self._get_member(member_id).with_assignment(no_assignment))
            case _:
                super().replay(key, value)

    def _get_member(self, member_id: str) -> StreamsGroupMember:
        return self.members.get(member_id) or StreamsGroupMember(member_id)

    def _remove_member(self, member_id: str) -> None:
        self.task_offsets.pop(member_id, None)
        self.tasks_epochs.pop(member_id, None)
        member = self.members.pop(member_id, None)
        if member is not None:
            self._remove_holder(member)
            self._set_instance_id(member_id, member.instance_id, None)
        if not self.members:
            self.shutdown_by = None

    def _set_member(self, member: StreamsGroupMember) -> None:
        previous = self.members.get(member.member_id)
        if previous is not None:
            self._remove_holder(previous)
        self._set_instance_id(member.member_id, None if previous is None else previous.instance_id, member.instance_id)
        self.members[member.member_id] = member
        for role, task in (*member.assigned, *member.revoking):
            self.task_holders.setdefault(task, {})[member.member_id] = role

    def _remove_holder(self, member: StreamsGroupMember) -> None:
        for _, task in (*member.assigned, *member.revoking):
            holders = self.task_holders.get(task, {})
            holders.pop(member.member_id, None)
            if not holders:
                self.task_holders.pop(task, None)

    def describe(self) -> DescribedGroup:
        topology = self.topology
        sizes: Mapping[str, int] = {}
        if topology is not None and self.is_ready:
            sizes = self.configure_topology(topology)[1].internal_topic_sizes
        return DescribedGroup(
            group_id=self.group_id,
            group_state=self.state_name,
            group_epoch=self.epoch,
            assignment_epoch=self.target_epoch,
            topology=None if topology is None else describe_topology(topology, sizes),
            members=[
                member.describe(self.target_assignment(id_), self.task_offsets.get(id_, NO_OFFSETS))
                for id_, member in self.members.items()
            ],
            assignor_name=ASSIGNOR,
        )


def to_task_copies(tasks_by_role: Iterable[tuple[Role, Iterable[Any]]]) -> TaskCopies:
    """Convert the task lists of a record or request to task copies. Each entry has a subtopology id and partitions."""
    return frozenset(
        TaskCopy(role, Task(entry.subtopology_id, index))
        for role, entries in tasks_by_role
        for entry in entries
        for index in entry.partitions
    )
