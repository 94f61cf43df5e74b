"""OffsetFetch (key 9): the committed offsets of groups, for all or the specified partitions; -1 means none.

Errors, per group from v8 on: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR,
STALE_MEMBER_EPOCH, UNKNOWN_MEMBER_ID; per partition: UNKNOWN_TOPIC_ID, UNSTABLE_OFFSET_COMMIT.
Source: KIP-447 (v7, require_stable), KIP-709 (v8, several groups), KIP-848 (v9, v10).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID, TopicId
from kcli_protocol.messages.offset_fetch import (
    OffsetFetchRequest,
    OffsetFetchRequestGroup,
    OffsetFetchRequestTopics,
    OffsetFetchResponse,
    OffsetFetchResponseGroup,
    OffsetFetchResponsePartition,
    OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
)
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext

FIRST_BATCHED_VERSION, FIRST_ID_VERSION = 8, 10


async def handle(broker: Broker, ctx: RequestContext, request: OffsetFetchRequest) -> OffsetFetchResponse:
    if ctx.api_version >= FIRST_BATCHED_VERSION:
        by_id = ctx.api_version >= FIRST_ID_VERSION
        groups = (_group(broker, requested, request.require_stable, by_id) for requested in request.groups)
        return OffsetFetchResponse(groups=await broker.loop_turns.gather(groups))
    requested = OffsetFetchRequestGroup(request.group_id, topics=None)
    if request.topics is not None:
        requested.topics = [OffsetFetchRequestTopics(t.name, ZERO_UUID, t.partition_indexes) for t in request.topics]
    group = await _fetch(broker, requested, request.require_stable)
    return OffsetFetchResponse(
        topics=[
            OffsetFetchResponseTopic(topic.name, [_to_pre_v8(partition) for partition in topic.partitions])
            for topic in group.topics
        ]
    )


def _to_pre_v8(partition: OffsetFetchResponsePartitions) -> OffsetFetchResponsePartition:
    return OffsetFetchResponsePartition(
        partition.partition_index,
        partition.committed_offset,
        partition.committed_leader_epoch,
        partition.metadata,
        partition.error_code,
    )


async def _fetch(broker: Broker, requested: OffsetFetchRequestGroup, require_stable: bool) -> OffsetFetchResponseGroup:
    shard = broker.group_coordinator.shard_for(requested.group_id)
    return await shard.read(lambda core: core.fetch_offsets(requested, require_stable=require_stable))


async def _group(
    broker: Broker, requested: OffsetFetchRequestGroup, require_stable: bool, by_id: bool
) -> OffsetFetchResponseGroup:
    try:
        unknown: list[OffsetFetchResponseTopics] = []
        if by_id and requested.topics is not None:
            requested, unknown = _resolve_topic_ids(broker, requested)
        group = await _fetch(broker, requested, require_stable)
    except Rejected as e:
        return OffsetFetchResponseGroup(requested.group_id, error_code=e.code)
    if by_id and requested.topics is None:
        group.topics = _with_ids(broker, group)
    group.topics = [*group.topics, *unknown]
    return group


def _resolve_topic_ids(
    broker: Broker, requested: OffsetFetchRequestGroup
) -> tuple[OffsetFetchRequestGroup, list[OffsetFetchResponseTopics]]:
    """Return the request with topic names instead of ids, and UNKNOWN_TOPIC_ID results for the unknown ids."""
    topics, unknown = [], []
    for topic in requested.topics or ():
        topic_image = broker.image.topic_of(TopicId(topic.topic_id))
        if topic_image is not None:
            topics.append(OffsetFetchRequestTopics(topic_image.name, topic_image.topic_id, topic.partition_indexes))
            continue
        code = ErrorCode.UNKNOWN_TOPIC_ID
        partitions = [OffsetFetchResponsePartitions(index, -1, -1, "", code) for index in topic.partition_indexes]
        unknown.append(OffsetFetchResponseTopics("", topic.topic_id, partitions))
    return OffsetFetchRequestGroup(requested.group_id, requested.member_id, requested.member_epoch, topics), unknown


def _with_ids(broker: Broker, group: OffsetFetchResponseGroup) -> list[OffsetFetchResponseTopics]:
    """Return the topics of a group's OffsetFetch response with their topic ids, omitting deleted topics."""
    topics = []
    for topic in group.topics:
        topic_image = broker.image.topics.get(topic.name)
        if topic_image is not None:
            topics.append(OffsetFetchResponseTopics(topic.name, topic_image.topic_id, topic.partitions))
    return topics
