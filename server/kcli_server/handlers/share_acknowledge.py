"""ShareAcknowledge (key 79): a member of a share group acknowledges records without fetching more.

Epoch -1 ends its session, and other members get the records that it has not acknowledged.

Errors: GROUP_AUTHORIZATION_FAILED, INVALID_REQUEST, INVALID_SHARE_SESSION_EPOCH, SHARE_SESSION_NOT_FOUND,
UNSUPPORTED_VERSION; per partition: COORDINATOR_NOT_AVAILABLE, INVALID_RECORD_STATE, INVALID_REQUEST,
NOT_LEADER_OR_FOLLOWER, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-932, KIP-1222 (v2: renewals).
"""

from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.share_acknowledge import (
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionData,
    ShareAcknowledgeRequest,
    ShareAcknowledgeResponse,
    ShareAcknowledgeTopicResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests import share_acknowledgements as share_reading
from kcli_server.broker.requests.leader_hints import current_leader, end_points
from kcli_server.request_context import RequestContext
from kcli_server.shares.share_sessions import FINAL_EPOCH, FIRST_EPOCH


async def handle(broker: Broker, ctx: RequestContext, request: ShareAcknowledgeRequest) -> ShareAcknowledgeResponse:
    group_id, member_id = share_reading.check_request(broker, request)
    sessions, epoch = broker.share_partitions.sessions, request.share_session_epoch
    if epoch == FIRST_EPOCH:
        raise Rejected(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    if epoch == FINAL_EPOCH:
        sessions.require_session(group_id, member_id)
    else:
        sessions.resume_session(group_id, member_id, epoch)
    lock_ms = broker.share_configs.limits(group_id).lock_duration_ms
    results = share_reading.acknowledge(broker, ctx, request, share_reading.acknowledgements_of(request.topics))
    errors = await share_reading.wait_until_written(results)
    if epoch == FINAL_EPOCH:
        broker.share_partitions.end_member(group_id, member_id)
    topics: dict[UUID, list[PartitionData]] = {}
    leaders = set()
    for topic in request.topics:
        for requested in topic.partitions:
            partition, result = (topic.topic_id, requested.partition_index), PartitionData(requested.partition_index)
            topics.setdefault(topic.topic_id, []).append(result)
            error = errors.get(partition)
            if error is None:
                continue
            result.error_code, result.error_message = error.code, error.message
            leader = current_leader(broker, *partition, error.code)
            if leader is not None:
                result.current_leader = LeaderIdAndEpoch(*leader)
                leaders.add(leader[0])
    return ShareAcknowledgeResponse(
        acquisition_lock_timeout_ms=lock_ms,
        responses=[ShareAcknowledgeTopicResponse(topic_id, partitions) for topic_id, partitions in topics.items()],
        node_endpoints=[NodeEndpoint(*end_point) for end_point in end_points(broker, ctx.listener, leaders - {-1})],
    )
