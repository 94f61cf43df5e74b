"""ConsumerGroupHeartbeat (key 68): a consumer joins its group, stays in it, gets its assignment, and leaves.

Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH,
GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED, INVALID_REGULAR_EXPRESSION, INVALID_REQUEST, NOT_COORDINATOR,
UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID, UNSUPPORTED_ASSIGNOR, UNSUPPORTED_VERSION.
Source: KIP-848, KIP-1082 (v1: clients generate member ids).
"""

from collections.abc import Iterator

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import uuid_text
from kcli_protocol.messages.consumer_group_heartbeat import (
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.group_coordinator import check_consumer_protocol
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller
from kcli_server.groups.reconciliation import JOIN_EPOCH, LEAVE_EPOCH, STATIC_LEAVE_EPOCH
from kcli_server.request_context import RequestContext

FIRST_OWN_ID_VERSION = 1
MAX_SHOWN = 1_000  # characters of a regular expression in messages


async def handle(
    broker: Broker, ctx: RequestContext, request: ConsumerGroupHeartbeatRequest
) -> ConsumerGroupHeartbeatResponse:
    check_consumer_protocol(broker.config, broker.image)
    error = next(_validation_errors(request, ctx.api_version), None)
    if error is not None:
        raise Rejected(ErrorCode.INVALID_REQUEST, error)
    assignors = broker.group_configs.consumer.assignors
    if request.server_assignor is not None and request.server_assignor not in assignors:
        supported = ", ".join(assignors)
        message = f"ServerAssignor {request.server_assignor} is not supported. Supported assignors: {supported}."
        raise Rejected(ErrorCode.UNSUPPORTED_ASSIGNOR, message)
    caller = HeartbeatCaller(ctx.client_id or "", f"/{ctx.client_host}", uuid_text(broker.rng.uuid()))
    if broker.authorizer is not None:
        caller = caller._replace(can_see_topic=broker.authorizer.topic_visibility(ctx.principal, ctx.client_host))
    shard = broker.group_coordinator.shard_for(request.group_id)
    regex = request.subscribed_topic_regex
    if regex and request.member_epoch >= JOIN_EPOCH and not shard.core.uses_regex(request.group_id, regex):
        await _check_regex(broker, regex)
    return await shard.decide(lambda core, now: core.consumer_group_heartbeat(request, caller, now))


async def _check_regex(broker: Broker, regex: str) -> None:
    """Validate a subscription's regex. Raises Rejected(INVALID_REGULAR_EXPRESSION) with Kafka's message."""
    try:
        await broker.regex_matcher.validate(regex)
    except Rejected as error:
        message = f"SubscribedTopicRegex `{regex[:MAX_SHOWN]}` is not a valid regular expression: {error.message}."
        raise Rejected(error.code, message) from error


def _validation_errors(request: ConsumerGroupHeartbeatRequest, api_version: int) -> Iterator[str]:
    """Yield Kafka's error message for each invalid field of the heartbeat request."""
    epoch = request.member_epoch
    if not request.group_id.strip():
        yield "GroupId can't be empty."
    if not request.member_id.strip() and (api_version >= FIRST_OWN_ID_VERSION or epoch != JOIN_EPOCH):
        yield "MemberId can't be empty."
    for name, value in (("InstanceId", request.instance_id), ("RackId", request.rack_id)):
        if value is not None and not value.strip():
            yield f"{name} can't be empty."
    if epoch == JOIN_EPOCH:
        if request.rebalance_timeout_ms == -1:
            yield "RebalanceTimeoutMs must be provided in first request."
        if request.topic_partitions is None or request.topic_partitions:
            yield "TopicPartitions must be empty when (re-)joining."
        if request.subscribed_topic_names is None and request.subscribed_topic_regex is None:
            yield "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."
    elif epoch == STATIC_LEAVE_EPOCH and request.instance_id is None:
        yield "InstanceId can't be null."
    elif epoch < min(LEAVE_EPOCH, STATIC_LEAVE_EPOCH):
        yield "MemberEpoch is invalid."
