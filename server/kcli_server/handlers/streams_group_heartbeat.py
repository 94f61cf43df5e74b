"""StreamsGroupHeartbeat (key 88): a member of a streams application joins its group, gets its tasks, and leaves.

Missing internal topics of the application are created before the response, unless the controller takes too long. The
response still reports them as missing, and the member gets its tasks once the group knows the new topics.
Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH,
GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED, INVALID_REQUEST, NOT_COORDINATOR, STREAMS_INVALID_TOPOLOGY,
UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID, UNSUPPORTED_VERSION.
Source: KIP-1071.
"""

from collections.abc import Collection, Iterator

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import INTERNAL_TOPICS
from kcli_protocol.messages.streams_group_heartbeat import (
    StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
    Topology,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.group_coordinator import check_streams_protocol
from kcli_server.broker.membership.controller_channel import NO_CONTROLLER
from kcli_server.broker.topics.auto_topic_creation import CREATED
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller
from kcli_server.groups.reconciliation import JOIN_EPOCH, STATIC_LEAVE_EPOCH
from kcli_server.groups.streams.configured_topology import MAX_LISTED_TOPICS
from kcli_server.groups.streams.configured_topology import StreamsGroupStatus as Code
from kcli_server.groups.streams.streams_group_heartbeat import StreamsHeartbeatResult
from kcli_server.groups.streams.topology import topics_in
from kcli_server.model import topic_names
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: StreamsGroupHeartbeatRequest
) -> StreamsGroupHeartbeatResponse:
    check_streams_protocol(broker.config, broker.image)
    if request.topology is not None:
        _check_names(request.topology)
    error = next(_validation_errors(request), None)
    if error is not None:
        raise Rejected(ErrorCode.INVALID_REQUEST, error)
    caller = HeartbeatCaller(ctx.client_id or "", f"/{ctx.client_host}", "")
    shard = broker.group_coordinator.shard_for(request.group_id)
    heartbeat = await shard.decide(
        lambda core, now: core.streams_group_heartbeat(request, caller, now, api_version=ctx.api_version)
    )
    if heartbeat.missing_topics:
        reason = await _create_internal_topics(broker, ctx, heartbeat)
        if reason:
            status = next(
                status
                for status in heartbeat.response.status or ()
                if status.status_code == Code.MISSING_INTERNAL_TOPICS
            )
            status.status_detail = f"{status.status_detail}; {reason}."
            heartbeat.response.heartbeat_interval_ms = heartbeat.usual_interval_ms
    return heartbeat.response


async def _create_internal_topics(broker: Broker, ctx: RequestContext, heartbeat: StreamsHeartbeatResult) -> str:
    """Create a streams group's missing internal topics. Return an error message, or "" if there is no error."""
    names = [topic.name for topic in heartbeat.missing_topics]
    if broker.authorizer is not None:
        rejected = broker.authorizer.topics_not_creatable(ctx.principal, ctx.client_host, names)
        if rejected:
            return f"Unauthorized to CREATE on topics {', '.join(rejected)}"
    failed = [
        f"{name} ({result.error_message or ErrorCode(result.error_code).name})"
        for name, result in (await broker.topic_creation.create(heartbeat.missing_topics)).items()
        if result.error_code not in (*CREATED, *NO_CONTROLLER)  # without a controller, the next heartbeat tries again
    ]
    more = f" and {len(failed) - MAX_LISTED_TOPICS} more" if len(failed) > MAX_LISTED_TOPICS else ""
    return f"Creation failed: {', '.join(failed[:MAX_LISTED_TOPICS])}{more}" if failed else ""


def _check_names(topology: Topology) -> None:
    """Check that a topology uses no internal or invalid topic name.

    Raises Rejected(STREAMS_INVALID_TOPOLOGY), with Kafka's messages.
    """
    names = dict.fromkeys(topics_in(topology))
    internal = [name for name in names if name in INTERNAL_TOPICS]
    if internal:
        listed = ",".join(internal)
        message = f"Use of Kafka internal topics {listed} in a Kafka Streams topology is prohibited."
        raise Rejected(ErrorCode.STREAMS_INVALID_TOPOLOGY, message)
    invalid = [name for name in names if not _is_valid(name)]
    if invalid:
        message = f"Topic names {','.join(invalid)} are not valid topic names."
        raise Rejected(ErrorCode.STREAMS_INVALID_TOPOLOGY, message)
    for subtopology in topology.subtopologies:
        for topic in subtopology.state_changelog_topics:
            if topic.partitions:
                message = (
                    f"Changelog topic {topic.name} must have an undefined partition count, but it is set to"
                    f" {topic.partitions}."
                )
                raise Rejected(ErrorCode.STREAMS_INVALID_TOPOLOGY, message)


def _is_valid(name: str) -> bool:
    try:
        topic_names.check(name)
    except Rejected:
        return False
    return True


def _validation_errors(request: StreamsGroupHeartbeatRequest) -> Iterator[str]:
    """Yield Kafka's error message for each invalid field of a StreamsGroupHeartbeat request."""
    if request.topology is not None and any(
        subtopology.source_topic_regex for subtopology in request.topology.subtopologies
    ):
        yield "Regular expressions for source topics are not supported yet."
    epoch = request.member_epoch
    tasks = (request.active_tasks, request.standby_tasks, request.warmup_tasks)
    ids = (request.member_id, request.group_id, request.instance_id, request.rack_id)
    for name, value in zip(("MemberId", "GroupId", "InstanceId", "RackId"), ids, strict=True):
        if value is not None and not value.strip():
            yield f"{name} can't be empty."
    if epoch == JOIN_EPOCH:
        yield from _join_validation_errors(request, tasks)
    elif epoch < STATIC_LEAVE_EPOCH:
        yield f"MemberEpoch is {epoch}, but must be greater than or equal to -2."
    elif epoch == STATIC_LEAVE_EPOCH and request.instance_id is None:
        yield "InstanceId can't be null."
    if any(task_list is not None for task_list in tasks) and any(task_list is None for task_list in tasks):
        yield "If one task-type is non-null, all must be non-null."
    if epoch != JOIN_EPOCH and request.topology is not None:
        yield "Topology can only be provided when (re-)joining."


def _join_validation_errors(
    request: StreamsGroupHeartbeatRequest, tasks: Collection[Collection[object] | None]
) -> Iterator[str]:
    if request.rebalance_timeout_ms == -1:
        yield "RebalanceTimeoutMs must be provided in first request."
    for name, task_list in zip(("ActiveTasks", "StandbyTasks", "WarmupTasks"), tasks, strict=True):
        if task_list is None or task_list:
            yield f"{name} must be empty when (re-)joining."
    if request.topology is None:
        yield "Topology must be non-null when (re-)joining."
