"""OffsetDelete (key 47): delete the offsets of topics that a group does not read any more.

Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_ID_NOT_FOUND, INVALID_GROUP_ID, NON_EMPTY_GROUP,
NOT_COORDINATOR; per partition: GROUP_SUBSCRIBED_TO_TOPIC, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-496.
"""

from dataclasses import replace

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteRequestTopic,
    OffsetDeleteResponse,
    OffsetDeleteResponsePartition,
    OffsetDeleteResponseTopic,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.topic_entries import merge_topic_entries
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: OffsetDeleteRequest) -> OffsetDeleteResponse:
    if not request.group_id:
        raise Rejected(ErrorCode.INVALID_GROUP_ID)
    existing, rejected = [], []
    for topic in request.topics:
        topic_image = broker.image.topics.get(topic.name)
        indexes = set() if topic_image is None else set(topic_image.partitions)
        known = [partition for partition in topic.partitions if partition.partition_index in indexes]
        missing = [
            partition.partition_index for partition in topic.partitions if partition.partition_index not in indexes
        ]
        if known:
            existing.append(OffsetDeleteRequestTopic(topic.name, known))
        if missing:
            code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            errors = [OffsetDeleteResponsePartition(index, code) for index in missing]
            rejected.append(OffsetDeleteResponseTopic(topic.name, errors))
    accepted = replace(request, topics=existing)
    shard = broker.group_coordinator.shard_for(request.group_id)
    response = await shard.decide(lambda core, now: core.delete_offsets(accepted, now))
    return OffsetDeleteResponse(topics=merge_topic_entries(rejected, response.topics))
