"""StreamsGroupHeartbeat: members join with their topology, get their tasks, and leave; and the timeouts of members.

Source: KIP-1071.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages import streams_group_heartbeat as messages
from kcli_protocol.messages.create_topics import CreatableTopic
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller, next_heartbeat_ms
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.group_configs import StreamsConfig
from kcli_server.groups.modern_group import unreleased_instance_error
from kcli_server.groups.modern_group_update import ASSIGN, REBALANCE, SESSION
from kcli_server.groups.reconciliation import JOIN_EPOCH, LEAVE_EPOCH, STATIC_LEAVE_EPOCH, MemberState
from kcli_server.groups.streams.configured_topology import ConfiguredTopology, StreamsGroupStatus
from kcli_server.groups.streams.endpoints import partitions_by_endpoint
from kcli_server.groups.streams.streams_group import StreamsGroup, to_task_copies
from kcli_server.groups.streams.streams_group_member import StreamsGroupMember
from kcli_server.groups.streams.streams_group_update import StreamsGroupUpdate
from kcli_server.groups.streams.task_offsets import NO_OFFSETS
from kcli_server.groups.streams.tasks import Role, TaskCopies, TaskCopy, by_subtopology
from kcli_server.groups.streams.topology import pairs

# The first version with the status MISSING_CLIENT_TAGS, and in which the topology description can be requested.
FIRST_TAGS_VERSION = FIRST_DESCRIPTION_VERSION = 1
# Clients log a line for each response that reports a delay.
DELAYED_INTERVAL_MS = 500


class StreamsHeartbeatResult(NamedTuple):
    """The outcome of a heartbeat.

    missing_topics     internal topics that are to be created
    usual_interval_ms  the time between heartbeats when nothing is about to change
    """

    response: messages.StreamsGroupHeartbeatResponse
    missing_topics: Sequence[CreatableTopic] = ()
    usual_interval_ms: int = 0


def heartbeat(
    group: StreamsGroup,
    decision: DecisionBuilder,
    config: StreamsConfig,
    request: messages.StreamsGroupHeartbeatRequest,
    caller: HeartbeatCaller,
    *,
    api_version: int,
) -> StreamsHeartbeatResult:
    """Handle a StreamsGroupHeartbeat request, with which a member joins, stays or leaves.

    Raises Rejected: FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH, GROUP_MAX_SIZE_REACHED, INVALID_REQUEST,
    STREAMS_INVALID_TOPOLOGY, UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID.
    """
    update = StreamsGroupUpdate(group, decision, config)
    if request.member_epoch in (LEAVE_EPOCH, STATIC_LEAVE_EPOCH):
        return _leave(update, request)
    owned = _owned_tasks(request)
    previous = _requesting_member(update, request, owned)
    described = _updated_member(previous, request, caller)
    is_new = described.member_id not in update.members
    if is_new or described != previous:
        update.set_member(described)
    if request.topology is not None:
        update.check_topology(request.topology)
    # Of a member's description, the assignor only uses the process id.
    configured = update.refresh_topics(member_changed=is_new or described.process_id != previous.process_id)
    _check_tasks(configured, owned or ())
    reported_offsets = group.task_offsets.get(request.member_id, NO_OFFSETS).updated(
        request.task_offsets, request.task_end_offsets
    )
    if reported_offsets != NO_OFFSETS:
        group.task_offsets[request.member_id] = reported_offsets
    _note_shutdown(group, request)
    delay_reason = update.update_target_assignment()
    member = update.reconcile(described, owned)
    decision.set_timer((SESSION, group.group_id, member.member_id), config.session_ms)
    response = messages.StreamsGroupHeartbeatResponse(
        member_id=member.member_id,
        member_epoch=member.epoch,
        heartbeat_interval_ms=_interval_ms(update, configured, delay_reason),
        task_offset_interval_ms=config.offset_ms,
        acceptable_recovery_lag=config.acceptable_lag,
        status=[
            messages.Status(*status) for status in _statuses(update, member, configured, delay_reason, api_version)
        ],
    )
    has_new_tasks = request.member_epoch == JOIN_EPOCH or member.assigned.keys() != previous.assigned.keys()
    if has_new_tasks:
        _note_new_tasks(group, member, previous)
    if has_new_tasks or _may_have_missed_tasks(group, member, request.member_epoch, owned):
        response.active_tasks, response.standby_tasks, response.warmup_tasks = (
            [messages.TaskIds(*entry) for entry in by_subtopology(member.assigned, role).items()] for role in Role
        )
    is_stale = member.topology_epoch < group.topology_epoch
    if api_version >= FIRST_DESCRIPTION_VERSION and not is_stale:
        response.topology_description_required = update.request_description()
    # The object of a new group is replaced when its records are replayed, so its endpoint epoch would be lost.
    has_new_endpoint = member.endpoint != previous.endpoint or (has_new_tasks and member.endpoint is not None)
    if has_new_endpoint and group.topology is not None:
        group.endpoint_epoch += 1
    if group.endpoint_epoch != request.endpoint_information_epoch:
        members = {**update.members, member.member_id: member}
        response.partitions_by_user_endpoint = partitions_by_endpoint(members.values(), update.topology, group.topics())
    response.endpoint_information_epoch = group.endpoint_epoch
    return StreamsHeartbeatResult(response, configured.missing_topics, config.heartbeat_ms)


def _leave(update: StreamsGroupUpdate, request: messages.StreamsGroupHeartbeatRequest) -> StreamsHeartbeatResult:
    """Remove a leaving member, or record that a static member has left temporarily.

    Raises Rejected: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    """
    member = update.group.require_sender(request.member_id, request.instance_id)
    if request.member_epoch == STATIC_LEAVE_EPOCH:
        update.record_absence(member)
    else:
        update.fence_member(member.member_id)
    _note_shutdown(update.group, request)
    return StreamsHeartbeatResult(
        messages.StreamsGroupHeartbeatResponse(member_id=request.member_id, member_epoch=request.member_epoch)
    )


def _note_new_tasks(group: StreamsGroup, member: StreamsGroupMember, previous: StreamsGroupMember) -> None:
    if member.epoch == previous.epoch:
        group.tasks_epochs.pop(member.member_id, None)
    else:
        group.tasks_epochs[member.member_id] = member.epoch


def _may_have_missed_tasks(
    group: StreamsGroup, member: StreamsGroupMember, request_epoch: int, owned: TaskCopies | None
) -> bool:
    """Return whether the response with the member's current tasks may have been lost.

    The response arrived if the request has that response's epoch, or a later epoch.
    """
    tasks_epoch = group.tasks_epochs.get(member.member_id)
    has_received_tasks = tasks_epoch is not None and request_epoch >= tasks_epoch
    return owned is not None and owned != member.assigned.keys() and not has_received_tasks


def _note_shutdown(group: StreamsGroup, request: messages.StreamsGroupHeartbeatRequest) -> None:
    if request.shutdown_application and group.shutdown_by is None:
        group.shutdown_by = request.member_id


def _owned_tasks(request: messages.StreamsGroupHeartbeatRequest) -> TaskCopies | None:
    """The tasks that the member reports as its own, or None if it reported none."""
    tasks_by_role = (request.active_tasks, request.standby_tasks, request.warmup_tasks)
    if None in tasks_by_role:
        return None
    return to_task_copies((role, tasks or ()) for role, tasks in zip(Role, tasks_by_role, strict=True))


def _requesting_member(
    update: StreamsGroupUpdate, request: messages.StreamsGroupHeartbeatRequest, owned: TaskCopies | None
) -> StreamsGroupMember:
    """Return the heartbeat's member as it was before the request. A new member is not added yet. Raises Rejected."""
    if request.member_epoch == JOIN_EPOCH:
        return _joining_member(update, request.member_id, request.instance_id)
    member = update.group.require_sender(request.member_id, request.instance_id)
    update.group.check_epoch(member, request.member_epoch, owned)
    return member


def _joining_member(update: StreamsGroupUpdate, member_id: str, instance_id: str | None) -> StreamsGroupMember:
    """Return the joining member: an existing member, a new member, or the successor of a static member.

    Raises Rejected: GROUP_MAX_SIZE_REACHED, UNRELEASED_INSTANCE_ID.
    """
    group = update.group
    owner_id = None if instance_id is None else group.static_members.get(instance_id)
    if owner_id is not None and owner_id != member_id:
        if group.members[owner_id].epoch != STATIC_LEAVE_EPOCH:
            raise unreleased_instance_error(member_id, instance_id, owner_id)
        return update.replace_static_member(group.members[owner_id], member_id)
    member = group.members.get(member_id)
    if member is None:
        update.check_max_size()
        return StreamsGroupMember(member_id)
    if member.epoch == STATIC_LEAVE_EPOCH:
        return replace(member, epoch=JOIN_EPOCH, previous_epoch=JOIN_EPOCH)
    return member


def _updated_member(
    member: StreamsGroupMember, request: messages.StreamsGroupHeartbeatRequest, caller: HeartbeatCaller
) -> StreamsGroupMember:
    """Return a copy of `member` updated from a heartbeat request; fields that the request omits are unchanged."""
    timeout_ms, endpoint = request.rebalance_timeout_ms, request.user_endpoint
    # A joining member sends all of its fields.
    previous_endpoint = None if request.member_epoch == JOIN_EPOCH else member.endpoint
    return replace(
        member,
        instance_id=member.instance_id if request.instance_id is None else request.instance_id,
        rack_id=member.rack_id if request.rack_id is None else request.rack_id,
        client_id=caller.client_id,
        client_host=caller.client_host,
        rebalance_timeout_ms=member.rebalance_timeout_ms if timeout_ms == -1 else timeout_ms,
        topology_epoch=member.topology_epoch if request.topology is None else request.topology.epoch,
        process_id=member.process_id if request.process_id is None else request.process_id,
        endpoint=previous_endpoint if endpoint is None else records.Endpoint(endpoint.host, endpoint.port),
        tags=member.tags if request.client_tags is None else pairs(request.client_tags),
    )


def _check_tasks(configured: ConfiguredTopology, owned: Iterable[TaskCopy]) -> None:
    """Check that the topology has the tasks that a member owns. Raises Rejected(INVALID_REQUEST)."""
    for _, (subtopology, index) in owned if configured.is_ready else ():
        count = configured.task_counts.get(subtopology)
        if count is None:
            raise Rejected(ErrorCode.INVALID_REQUEST, f"Subtopology {subtopology} does not exist in the topology.")
        if not 0 <= index < count:
            message = (
                f"Task {index} for subtopology {subtopology} is invalid. Number of tasks for this subtopology: {count}"
            )
            raise Rejected(ErrorCode.INVALID_REQUEST, message)


def _interval_ms(update: StreamsGroupUpdate, configured: ConfiguredTopology, delay_reason: str | None) -> int:
    """The heartbeat interval; shorter while something is about to change.

    It is not shortened while source topics are missing, because clients give up after two intervals.
    """
    interval_ms = update.configs.heartbeat_ms
    if configured.problem is not None and configured.problem[0] is not StreamsGroupStatus.MISSING_INTERNAL_TOPICS:
        return interval_ms
    if delay_reason is not None and configured.is_ready:
        return min(interval_ms, DELAYED_INTERVAL_MS)
    age_ms = 0 if configured.missing_topics else update.decision.now.timestamp_ms - update.target_timestamp_ms
    return next_heartbeat_ms(interval_ms, age_ms, len(update.members))


def _statuses(
    update: StreamsGroupUpdate,
    member: StreamsGroupMember,
    configured: ConfiguredTopology,
    delay_reason: str | None,
    api_version: int,
) -> Iterator[tuple[StreamsGroupStatus, str]]:
    epoch = records.NO_TOPOLOGY if update.topology is None else update.topology.epoch
    if member.topology_epoch < epoch:
        detail = f"The member's topology epoch {member.topology_epoch} is behind the group's topology epoch {epoch}."
        yield StreamsGroupStatus.STALE_TOPOLOGY, detail
    if delay_reason is not None:
        yield StreamsGroupStatus.ASSIGNMENT_DELAYED, delay_reason
    if configured.problem is not None:
        yield configured.problem
    if update.group.shutdown_by is not None:
        yield (
            StreamsGroupStatus.SHUTDOWN_APPLICATION,
            f"Streams group member {update.group.shutdown_by} encountered a fatal error and requested a shutdown for"
            " the entire application.",
        )
    missing_tags = [tag for tag in update.configs.rack_tags if tag not in {pair.key for pair in member.tags}]
    if missing_tags and api_version >= FIRST_TAGS_VERSION:
        yield (
            StreamsGroupStatus.MISSING_CLIENT_TAGS,
            f"Missing required client tags for rack-aware standby assignment: [{', '.join(missing_tags)}]. Configure"
            " them via 'client.tag.<tagKey>' in your Streams config.",
        )


def on_timer(group: StreamsGroup, decision: DecisionBuilder, config: StreamsConfig, kind: str, member_id: str) -> None:
    """Compute a deferred target assignment, or remove a member that has missed a deadline."""
    update = StreamsGroupUpdate(group, decision, config)
    if kind == ASSIGN:
        update.assign_now()
        return
    member = group.members.get(member_id)
    if member is None:
        return
    if kind == SESSION or (kind == REBALANCE and member.state is MemberState.UNREVOKED):
        update.fence_member(member_id)


def on_loaded(group: StreamsGroup, decision: DecisionBuilder, config: StreamsConfig) -> None:
    """Restart the timers of all members. Topics may have changed in the meantime."""
    group.topics_may_have_changed = True
    for member in group.members.values():
        decision.set_timer((SESSION, group.group_id, member.member_id), config.session_ms)
        if member.state is MemberState.UNREVOKED:
            decision.set_timer((REBALANCE, group.group_id, member.member_id), member.rebalance_timeout_ms)
