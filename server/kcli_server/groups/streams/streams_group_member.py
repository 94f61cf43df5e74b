"""StreamsGroupMember: the metadata of a streams group's member, and the tasks that it runs.

Source: KIP-1071.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from kcli_protocol.messages import streams_group_describe as describe_messages
from kcli_protocol.values import value_class
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.reconciliation import MemberState, ReconcilingMember
from kcli_server.groups.streams.task_offsets import TaskOffsets, describe_offsets
from kcli_server.groups.streams.tasks import Role, Task, TaskCopies, TaskCopy, by_subtopology

# Records number the states from 1 on.
_STATE_NUMBERS = {
    MemberState.STABLE: 1,
    MemberState.UNREVOKED: 2,
    MemberState.UNRELEASED: 3,
    MemberState.UNKNOWN: 127,
}
_STATES = {number: state for state, number in _STATE_NUMBERS.items()}


@value_class
class StreamsGroupMember(ReconcilingMember[TaskCopy]):
    """A member of a streams group.

    instance_id     the id of a static member, which keeps its tasks while it restarts
    process_id      the process that the member is a thread of; the process has the state of its tasks
    topology_epoch  the epoch of the topology that the member runs
    endpoint        the process's endpoint for interactive queries, if any
    """

    member_id: str
    instance_id: str | None = None
    rack_id: str | None = None
    client_id: str = ""
    client_host: str = ""
    rebalance_timeout_ms: int = -1
    topology_epoch: int = records.NO_TOPOLOGY
    process_id: str = ""
    endpoint: records.Endpoint | None = None
    tags: tuple[records.Pair, ...] = ()

    def with_description(self, value: records.StreamsMemberValue) -> StreamsGroupMember:
        """Return a copy of this member with the client and process details from a __consumer_offsets record."""
        return replace(
            self,
            instance_id=value.instance_id,
            rack_id=value.rack_id,
            client_id=value.client_id,
            client_host=value.client_host,
            rebalance_timeout_ms=value.rebalance_timeout_ms,
            topology_epoch=value.topology_epoch,
            process_id=value.process_id,
            endpoint=value.user_endpoint,
            tags=tuple(value.client_tags),
        )

    def to_member_value(self) -> records.StreamsMemberValue:
        return records.StreamsMemberValue(
            self.instance_id,
            self.rack_id,
            client_id=self.client_id,
            client_host=self.client_host,
            rebalance_timeout_ms=self.rebalance_timeout_ms,
            topology_epoch=self.topology_epoch,
            process_id=self.process_id,
            user_endpoint=self.endpoint,
            client_tags=self.tags,
        )

    def with_assignment(self, value: records.StreamsCurrentValue) -> StreamsGroupMember:
        """Return a copy of this member with the epoch and task assignment from a __consumer_offsets record."""
        assigned = (value.active_tasks, value.standby_tasks, value.warmup_tasks)
        revoking = (
            value.active_tasks_pending_revocation,
            value.standby_tasks_pending_revocation,
            value.warmup_tasks_pending_revocation,
        )
        return replace(
            self,
            epoch=value.member_epoch,
            previous_epoch=value.previous_member_epoch,
            state=_STATES.get(value.state, MemberState.UNKNOWN),
            assigned=_assignment_epochs(assigned, value.member_epoch),
            revoking=_assignment_epochs(revoking, value.member_epoch),
        )

    def to_current_value(self) -> records.StreamsCurrentValue:
        assigned = (_current_tasks(self.assigned, role) for role in Role)
        revoking = (_current_tasks(self.revoking, role) for role in Role)
        return records.StreamsCurrentValue(
            self.epoch, self.previous_epoch, _STATE_NUMBERS[self.state], *assigned, *revoking
        )

    def describe(self, target: TaskCopies, offsets: TaskOffsets) -> describe_messages.Member:
        endpoint = self.endpoint
        return describe_messages.Member(
            member_id=self.member_id,
            member_epoch=self.epoch,
            instance_id=self.instance_id,
            rack_id=self.rack_id,
            client_id=self.client_id,
            client_host=self.client_host,
            topology_epoch=self.topology_epoch,
            process_id=self.process_id,
            user_endpoint=None if endpoint is None else describe_messages.Endpoint(endpoint.host, endpoint.port),
            client_tags=[describe_messages.KeyValue(pair.key, pair.value) for pair in self.tags],
            task_offsets=describe_offsets(offsets.offsets),
            task_end_offsets=describe_offsets(offsets.end_offsets),
            assignment=_describe_assignment(frozenset(self.assigned)),
            target_assignment=_describe_assignment(target),
        )


def _describe_assignment(copies: TaskCopies) -> describe_messages.Assignment:
    return describe_messages.Assignment(
        *([describe_messages.TaskIds(*entry) for entry in by_subtopology(copies, role).items()] for role in Role)
    )


def _current_tasks(epochs: Mapping[TaskCopy, int], role: Role) -> list[records.CurrentTasks]:
    """Build the record entries for a member's tasks in one role.

    Only active tasks commit offsets, and so have epochs.
    """
    entries = []
    for subtopology, indexes in by_subtopology(epochs, role).items():
        task_epochs = [epochs[TaskCopy(role, Task(subtopology, index))] for index in indexes]
        entries.append(records.CurrentTasks(subtopology, indexes, task_epochs if role is Role.ACTIVE else ()))
    return entries


def _assignment_epochs(
    entries_by_role: Iterable[Sequence[records.CurrentTasks]], default_epoch: int
) -> dict[TaskCopy, int]:
    """Map each of a streams member's tasks to the member epoch in which it was assigned.

    Tasks stored without an epoch get `default_epoch`.
    """
    assignment_epochs = {}
    for role, entries in zip(Role, entries_by_role, strict=True):
        for entry in entries:
            epochs = entry.assignment_epochs or [default_epoch] * len(entry.partitions)
            for index, epoch in zip(entry.partitions, epochs, strict=True):
                assignment_epochs[TaskCopy(role, Task(entry.subtopology_id, index))] = epoch
    return assignment_epochs
