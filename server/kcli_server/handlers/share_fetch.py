"""ShareFetch (key 78): deliver records to a member of a share group, and apply its acknowledgements.

A session specifies its partitions once. Its first request (epoch 0) has no acknowledgements. Its last request (epoch
-1) fetches nothing, and releases the member's records. A request that renews locks does not fetch, either, because that
might take longer than the locks last.

Errors: GROUP_AUTHORIZATION_FAILED, INVALID_REQUEST, INVALID_SHARE_SESSION_EPOCH, SHARE_SESSION_LIMIT_REACHED,
SHARE_SESSION_NOT_FOUND, UNSUPPORTED_VERSION; per partition: COORDINATOR_NOT_AVAILABLE, INVALID_RECORD_STATE,
INVALID_REQUEST, KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_ID,
UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-932, KIP-1222 (v2: renewals), KIP-1206 (v2: strict limits).
"""

from asyncio import sleep
from collections.abc import Mapping
from typing import Any
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.share_fetch import (
    NodeEndpoint,
    PartitionData,
    ShareFetchableTopicResponse,
    ShareFetchRequest,
    ShareFetchResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests import share_acknowledgements as share_reading
from kcli_server.broker.requests.leader_hints import end_points
from kcli_server.broker.requests.share_fetch_reader import ShareFetchReader
from kcli_server.request_context import RequestContext
from kcli_server.shares.share_sessions import FINAL_EPOCH, FIRST_EPOCH, ShareSession

FETCH_LIMIT_FIELDS = ("max_bytes", "min_bytes", "max_records", "max_wait_ms")  # must be 0 when locks are renewed


async def handle(broker: Broker, ctx: RequestContext, request: ShareFetchRequest) -> ShareFetchResponse:
    group_id, member_id = share_reading.check_request(broker, request)
    acknowledgements = share_reading.acknowledgements_of(request.topics)
    if request.is_renew_ack and any(getattr(request, name) for name in FETCH_LIMIT_FIELDS):
        raise Rejected(ErrorCode.INVALID_REQUEST)
    session = await _session(broker, ctx, request, bool(acknowledgements))
    lock_ms = broker.share_configs.limits(group_id).lock_duration_ms
    results = share_reading.acknowledge(broker, ctx, request, acknowledgements)
    reader, fetched = None, dict[TopicIdPartition, PartitionData]()
    if session is not None and not request.is_renew_ack:
        reader = ShareFetchReader(broker, ctx, request, session)
        fetched = await reader.run()
    errors = await share_reading.wait_until_written(results)
    if session is None:
        broker.share_partitions.end_member(group_id, member_id)
    by_partition = {} if session is None else _partitions_to_report(session, fetched)
    for partition, error in errors.items():
        data = by_partition.setdefault(partition, PartitionData(partition[1]))
        if error is not None:
            data.acknowledge_error_code = error.code
            data.acknowledge_error_message = error.message
    leaders = {data.current_leader.leader_id for data in by_partition.values() if data.error_code}
    return ShareFetchResponse(
        throttle_time_ms=0 if reader is None else reader.throttle_ms,
        acquisition_lock_timeout_ms=lock_ms,
        responses=_by_topic(by_partition),
        node_endpoints=[NodeEndpoint(*end_point) for end_point in end_points(broker, ctx.listener, leaders - {-1})],
    )


async def _session(
    broker: Broker, ctx: RequestContext, request: ShareFetchRequest, has_acknowledgements: bool
) -> ShareSession | None:
    """Open or resume the share session of a ShareFetch request; return None if the request closes it.

    Raises Rejected.
    """
    sessions, epoch = broker.share_partitions.sessions, request.share_session_epoch
    member = request.group_id or "", request.member_id or ""
    if epoch == FINAL_EPOCH:
        sessions.require_session(*member)
        return None
    partitions = _topic_id_partitions(request.topics, lambda entry: entry.partition_index)
    if epoch != FIRST_EPOCH:
        return sessions.resume_session(
            *member, epoch, partitions, _topic_id_partitions(request.forgotten_topics_data, lambda entry: entry)
        )
    if has_acknowledgements:
        raise Rejected(ErrorCode.INVALID_REQUEST)
    try:
        session = sessions.open_session(*member, partitions)
    except Rejected:
        await sleep(request.max_wait_ms / 1000)  # otherwise the client would retry at once
        raise
    broker.share_partitions.bind_to_client(session, ctx.client)
    return session


def _topic_id_partitions(topics: Any, index: Any) -> list[TopicIdPartition]:
    return [(topic.topic_id, index(entry)) for topic in topics for entry in topic.partitions]


def _partitions_to_report(
    session: ShareSession, fetched: Mapping[TopicIdPartition, PartitionData]
) -> dict[TopicIdPartition, PartitionData]:
    """Return the data of the session's partitions that the response must include."""
    by_partition = {}
    for partition in session.partitions:
        data = fetched.get(partition) or PartitionData(partition[1])
        if session.must_report(partition, records=bool(data.acquired_records), error=data.error_code != ErrorCode.NONE):
            by_partition[partition] = data
    return by_partition


def _by_topic(by_partition: Mapping[TopicIdPartition, PartitionData]) -> list[ShareFetchableTopicResponse]:
    topics: dict[UUID, list[PartitionData]] = {}
    for (topic_id, _), data in by_partition.items():
        topics.setdefault(topic_id, []).append(data)
    return [ShareFetchableTopicResponse(topic_id, partitions) for topic_id, partitions in topics.items()]
