"""AlterShareGroupOffsets (key 91): set the offsets of a share group without members.

Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_ID_NOT_FOUND (it is a group of another protocol),
INVALID_GROUP_ID, NON_EMPTY_GROUP, NOT_COORDINATOR, UNSUPPORTED_VERSION; per partition:
UNKNOWN_TOPIC_OR_PARTITION, and errors of the share coordinator.
Source: KIP-932.
"""

from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.alter_share_group_offsets import (
    AlterShareGroupOffsetsRequest,
    AlterShareGroupOffsetsResponse,
    AlterShareGroupOffsetsResponsePartition,
    AlterShareGroupOffsetsResponseTopic,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.group_coordinator import check_share_protocol
from kcli_server.request_context import RequestContext
from kcli_server.shares.share_coordinator_shard import SharePartitionKey

UNKNOWN = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def handle(
    broker: Broker, ctx: RequestContext, request: AlterShareGroupOffsetsRequest
) -> AlterShareGroupOffsetsResponse:
    check_share_protocol(broker.image)
    group_id = request.group_id
    if not group_id:
        raise Rejected(ErrorCode.INVALID_GROUP_ID)
    offsets: dict[SharePartitionKey, int] = {}
    topics, unknown = list[AlterShareGroupOffsetsResponseTopic](), list[AlterShareGroupOffsetsResponseTopic]()
    for requested_topic in request.topics:
        topic = broker.image.topics.get(requested_topic.topic_name)
        partitions = []
        for partition in requested_topic.partitions:
            exists = topic is not None and partition.partition_index in topic.partitions
            partitions.append(AlterShareGroupOffsetsResponsePartition(partition.partition_index))
            if topic is None or not exists:
                partitions[-1].error_code, partitions[-1].error_message = UNKNOWN, UNKNOWN.words
            else:
                offsets[SharePartitionKey(group_id, topic.topic_id, partition.partition_index)] = partition.start_offset
        topic_id = ZERO_UUID if topic is None else topic.topic_id
        topic_response = AlterShareGroupOffsetsResponseTopic(requested_topic.topic_name, topic_id, partitions)
        (unknown if topic is None else topics).append(topic_response)
    error = await _alter(broker, group_id, offsets)
    for topic_response in topics if error is not None else ():
        for partition_response in topic_response.partitions:
            if not partition_response.error_code and error is not None:
                partition_response.error_code = error.code
                partition_response.error_message = error.message or ErrorCode(error.code).words
    return AlterShareGroupOffsetsResponse(responses=[*unknown, *topics])


async def _alter(broker: Broker, group_id: str, offsets: dict[SharePartitionKey, int]) -> Rejected | None:
    """Set a share group's start offsets, and return the share coordinator's error, if any.

    Raises Rejected with the group coordinator's error.
    """
    shard, states = broker.group_coordinator.shard_for(group_id), dict[UUID, frozenset[int]]()
    for key in offsets:
        states[key.topic_id] = states.get(key.topic_id, frozenset()) | {key.partition}
    epoch = await shard.decide(lambda core, now: core.begin_altering_share_offsets(group_id, states, now))
    error: Rejected | None = None
    if offsets:
        try:
            await broker.share_state_client.initialize({key: (epoch, offset) for key, offset in offsets.items()})
        except Rejected as e:
            error = e
        await shard.decide(
            lambda core, now: core.on_share_states_initialized(group_id, states, now, failed=error is not None)
        )
    return error
