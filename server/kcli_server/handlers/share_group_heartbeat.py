"""ShareGroupHeartbeat (key 76): a member joins its share group, stays in it, gets its partitions, and leaves.

If partitions have no state yet, the share coordinator creates it now, and the member gets them with the same response.

Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, FENCED_MEMBER_EPOCH, GROUP_ID_NOT_FOUND,
GROUP_MAX_SIZE_REACHED, INVALID_REQUEST, NOT_COORDINATOR, UNKNOWN_MEMBER_ID, UNSUPPORTED_VERSION.
Source: KIP-932.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.group_coordinator import check_share_protocol
from kcli_server.broker.requests.share_acknowledgements import MAX_MEMBER_ID_LENGTH
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller
from kcli_server.groups.reconciliation import JOIN_EPOCH, LEAVE_EPOCH
from kcli_server.request_context import RequestContext
from kcli_server.shares.share_coordinator_shard import NONE_YET, SharePartitionKey


async def handle(
    broker: Broker, ctx: RequestContext, request: ShareGroupHeartbeatRequest
) -> ShareGroupHeartbeatResponse:
    check_share_protocol(broker.image)
    if not request.member_id or len(request.member_id) > MAX_MEMBER_ID_LENGTH:
        raise Rejected(ErrorCode.INVALID_REQUEST)
    error = next(_validation_errors(request), None)
    if error is not None:
        raise Rejected(ErrorCode.INVALID_REQUEST, error)
    caller = HeartbeatCaller(ctx.client_id or "", f"/{ctx.client_host}", "")
    shard = broker.group_coordinator.shard_for(request.group_id)
    heartbeat = await shard.decide(lambda core, now: core.share_group_heartbeat(request, caller, now))
    if not heartbeat.partitions_to_initialize:
        return heartbeat.response
    await _initialize_states(broker, request.group_id, heartbeat.partitions_to_initialize, heartbeat.state_epoch)
    second_request = replace(request, member_epoch=heartbeat.response.member_epoch)
    return (
        await shard.decide(lambda core, now: core.share_group_heartbeat(second_request, caller, now, full=True))
    ).response


def _validation_errors(request: ShareGroupHeartbeatRequest) -> Iterator[str]:
    """Yield Kafka's error message for each invalid field of a ShareGroupHeartbeat request."""
    if not request.member_id.strip():
        yield "MemberId can't be empty."
    if not request.group_id.strip():
        yield "GroupId can't be empty."
    if request.rack_id is not None and not request.rack_id.strip():
        yield "RackId can't be empty."
    if request.member_epoch == JOIN_EPOCH and not request.subscribed_topic_names:
        yield "SubscribedTopicNames must be set in first request."
    elif request.member_epoch < LEAVE_EPOCH:
        yield "MemberEpoch is invalid."


async def _initialize_states(broker: Broker, group_id: str, states: Mapping[UUID, list[int]], epoch: int) -> None:
    """Have the share coordinator initialize a share group's state for the partitions in `states`.

    Raises Rejected.
    """
    created = {topic_id: frozenset(indexes) for topic_id, indexes in states.items()}
    error: Rejected | None = None
    try:
        await broker.share_state_client.initialize(
            {
                SharePartitionKey(group_id, topic_id, index): (epoch, NONE_YET)
                for topic_id, indexes in states.items()
                for index in indexes
            }
        )
    except Rejected as e:
        error = e
    await broker.group_coordinator.shard_for(group_id).decide(
        lambda core, now: core.on_share_states_initialized(group_id, created, now, failed=error is not None)
    )
    if error is not None:
        raise error
