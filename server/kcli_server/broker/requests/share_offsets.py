"""Helpers for the requests that describe, alter or delete the offsets of share groups.

Source: KIP-932, KIP-1226 (lag).
"""

from collections.abc import Collection, Iterable, Mapping
from uuid import UUID

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, NodeId, TopicId
from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.special_timestamps import LATEST
from kcli_server.broker.broker import Broker
from kcli_server.net.node_client import Unreachable
from kcli_server.shares.share_coordinator_shard import SharePartitionKey

CONSUMER = -1
ATTEMPT_MS = 5_000


async def forget_states(broker: Broker, group_id: str, topic_ids: Collection[UUID] | None) -> dict[UUID, ErrorCode]:
    """Delete a share group's state in these topics (None: all). Return an error code for each topic that had state.

    Raises Rejected: GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP; when deleting all topics, also the first topic's error.
    """
    shard = broker.group_coordinator.shard_for(group_id)
    states = await shard.decide(lambda core, now: core.begin_deleting_share_offsets(group_id, topic_ids, now))
    results = await broker.share_state_client.delete(
        SharePartitionKey(group_id, topic_id, index) for topic_id, partitions in states.items() for index in partitions
    )
    codes = dict.fromkeys(states, ErrorCode.NONE)
    for share_key, result in results.items():
        # The topic was deleted meanwhile.
        if result.error_code and result.error_code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
            codes[share_key.topic_id] = ErrorCode(result.error_code)
    deleted = [topic_id for topic_id, code in codes.items() if code is ErrorCode.NONE]
    if deleted:
        await shard.decide(lambda core, now: core.on_share_offsets_deleted(group_id, deleted, now))
    error_code = next((code for code in codes.values() if code is not ErrorCode.NONE), None)
    if topic_ids is None and error_code is not None:
        raise Rejected(error_code)
    return codes


async def latest_offsets(
    broker: Broker, keys: Iterable[SharePartitionKey]
) -> Mapping[SharePartitionKey, int | ErrorCode]:
    """Return the high watermark of each partition, or the error code of the lookup."""
    results: dict[SharePartitionKey, int | ErrorCode] = {}
    by_leader: dict[NodeId, list[tuple[SharePartitionKey, str]]] = {}
    for key in keys:
        topic = broker.image.topic_of(TopicId(key.topic_id))
        registration = None if topic is None else topic.partitions.get(key.partition)
        if topic is None or registration is None:
            results[key] = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        elif registration.leader == NO_LEADER:
            results[key] = ErrorCode.LEADER_NOT_AVAILABLE
        elif registration.leader == broker.node_id:
            try:
                partition = broker.partition(topic.name, key.partition)
                partition.require_leader()
                results[key] = partition.hw
            except Rejected as error:
                results[key] = ErrorCode(error.code)
        else:
            by_leader.setdefault(registration.leader, []).append((key, topic.name))
    for leader, partitions in by_leader.items():
        topics: dict[str, list[ListOffsetsPartition]] = {}
        for key, name in partitions:
            topics.setdefault(name, []).append(ListOffsetsPartition(key.partition, timestamp=LATEST))
        request = ListOffsetsRequest(
            CONSUMER, 0, [ListOffsetsTopic(name, topic_partitions) for name, topic_partitions in topics.items()]
        )
        offsets: dict[tuple[str, int], int | ErrorCode] = {}
        try:
            response = await broker.broker_connections.request(leader, ApiKey.LIST_OFFSETS, request, ATTEMPT_MS)
            for topic_result in response.topics:
                for result in topic_result.partitions:
                    offsets[topic_result.name, result.partition_index] = (
                        result.offset if not result.error_code else ErrorCode(result.error_code)
                    )
        except Unreachable, Rejected:
            pass  # these partitions get NETWORK_EXCEPTION below
        for key, name in partitions:
            results[key] = offsets.get((name, key.partition), ErrorCode.NETWORK_EXCEPTION)
    return results
