"""FindCoordinator (key 10): the coordinators of groups, transactional ids or share partitions.

The first request creates the coordinator's topic. Until the topic exists and has leaders, the coordinator is not
available, and clients retry. The response gives the reason, where Kafka leaves that field empty.

Errors, per key: COORDINATOR_NOT_AVAILABLE, INVALID_REQUEST (an unknown type of coordinator).
Source: KIP-98 (v1), KIP-699 (v4, several keys), KIP-890 (v5), KIP-932 (v6, share partitions).
"""

from typing import Any

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC, uuid_of
from kcli_protocol.messages.find_coordinator import Coordinator, FindCoordinatorRequest, FindCoordinatorResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.coordinator_runtime import CoordinatorRuntime
from kcli_server.broker.requests.leader_hints import end_point
from kcli_server.broker.requests.request_slices import in_slices
from kcli_server.request_context import RequestContext

FIRST_BATCHED_VERSION = 4
SHARE = 2
FIRST_SHARE_VERSION = 6
TOPICS = {0: OFFSETS_TOPIC, 1: TRANSACTIONS_TOPIC, SHARE: SHARE_STATE_TOPIC}  # by the kind of key


@in_slices("coordinator_keys", response_field="coordinators", most=200)
async def handle(broker: Broker, ctx: RequestContext, request: FindCoordinatorRequest) -> FindCoordinatorResponse:
    batched = ctx.api_version >= FIRST_BATCHED_VERSION
    shards = broker.coordinators.get(TOPICS.get(request.key_type, ""))
    if request.key_type == SHARE and ctx.api_version < FIRST_SHARE_VERSION:
        shards = None
    reason = ""
    if shards is not None and shards.topic not in broker.image.topics:
        live_brokers = sum(not node.fenced for node in broker.image.brokers.values())
        reason = await broker.internal_topics.create(shards.topic, live_brokers)
    keys = request.coordinator_keys if batched else [request.key]
    coordinators = [_find(broker, ctx, kind=request.key_type, shards=shards, key=key, reason=reason) for key in keys]
    if batched:
        return FindCoordinatorResponse(coordinators=coordinators)
    result = coordinators[0]
    name = ErrorCode(result.error_code).name
    return FindCoordinatorResponse(
        throttle_time_ms=0,
        error_code=result.error_code,
        error_message=result.error_message or name,
        node_id=result.node_id,
        host=result.host,
        port=result.port,
    )


def _find(
    broker: Broker, ctx: RequestContext, kind: int, shards: CoordinatorRuntime[Any] | None, key: str, reason: str
) -> Coordinator:
    """Return the FindCoordinator entry for one key.

    `reason` is the error message to use if the coordinator's internal topic does not exist.
    """
    if kind not in TOPICS:
        return Coordinator(
            key=key,
            node_id=-1,
            host="",
            port=-1,
            error_code=ErrorCode.INVALID_REQUEST,
            error_message=ErrorCode.INVALID_REQUEST.words,
        )
    if shards is None or (shards.topic == SHARE_STATE_TOPIC and not _is_share_partition(key)):
        return Coordinator(key, -1, "", -1, ErrorCode.INVALID_REQUEST)
    topic = broker.image.topics.get(shards.topic)
    index = shards.partition_for(key)
    partition = None if topic is None else topic.partitions.get(index)
    if partition is None:
        return _not_available(key, reason)
    if partition.leader == broker.node_id and index not in shards:
        # librdkafka gives up if it is sent here too early
        return _not_available(key, f"Broker {broker.node_id} has not loaded {shards.topic}-{index} yet")
    address = end_point(broker, ctx.listener, partition.leader)
    if address is None:
        replicas = ", ".join(map(str, partition.replicas))
        return _not_available(
            key, f"{shards.topic}-{index} has no leader that can be reached; its replicas: {replicas}"
        )
    return Coordinator(key, partition.leader, *address[:2])


def _is_share_partition(key: str) -> bool:
    """Whether a key is GROUP:TOPIC_ID:PARTITION."""
    group_id, _, rest = key.rpartition(":")[0].rpartition(":")
    try:
        uuid_of(rest)
        int(key.rpartition(":")[2])
    except ValueError:
        return False
    return bool(group_id.strip())


def _not_available(key: str, reason: str) -> Coordinator:
    return Coordinator(
        key=key,
        node_id=-1,
        host="",
        port=-1,
        error_code=ErrorCode.COORDINATOR_NOT_AVAILABLE,
        error_message=reason or None,
    )
