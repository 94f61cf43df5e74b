"""DescribeShareGroupOffsets (key 90): the offsets and the lag of share groups.

-1 means unknown: a partition that the group has not read yet has neither an offset nor a lag.
Errors, per group: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, INVALID_GROUP_ID, NOT_COORDINATOR,
UNSUPPORTED_VERSION; per partition: the error of its leader.
Source: KIP-932, KIP-1226 (v1: lag).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicId
from kcli_protocol.messages.describe_share_group_offsets import (
    DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponse,
    DescribeShareGroupOffsetsResponseGroup,
    DescribeShareGroupOffsetsResponsePartition,
    DescribeShareGroupOffsetsResponseTopic,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.group_coordinator import check_share_protocol
from kcli_server.broker.requests.request_slices import in_slices
from kcli_server.broker.requests.share_offsets import latest_offsets
from kcli_server.request_context import RequestContext
from kcli_server.shares.share_coordinator_shard import SharePartitionKey


@in_slices("groups", most=20)
async def handle(
    broker: Broker, ctx: RequestContext, request: DescribeShareGroupOffsetsRequest
) -> DescribeShareGroupOffsetsResponse:
    return DescribeShareGroupOffsetsResponse(groups=[await _group(broker, group) for group in request.groups])


async def _group(
    broker: Broker, requested: DescribeShareGroupOffsetsRequestGroup
) -> DescribeShareGroupOffsetsResponseGroup:
    try:
        check_share_protocol(broker.image)
        if not requested.group_id:
            raise Rejected(ErrorCode.INVALID_GROUP_ID)
        return DescribeShareGroupOffsetsResponseGroup(requested.group_id, await _topics(broker, requested))
    except Rejected as error:
        message = error.message or ErrorCode(error.code).words
        return DescribeShareGroupOffsetsResponseGroup(requested.group_id, error_code=error.code, error_message=message)


async def _topics(
    broker: Broker, requested: DescribeShareGroupOffsetsRequestGroup
) -> list[DescribeShareGroupOffsetsResponseTopic]:
    group_id, image = requested.group_id, broker.image
    unknown, keys = list[DescribeShareGroupOffsetsResponseTopic](), list[SharePartitionKey]()
    if requested.topics is None:
        states = await broker.group_coordinator.shard_for(group_id).read(lambda core: core.shared_partitions(group_id))
        keys = [SharePartitionKey(group_id, id_, index) for id_, indexes in states.items() for index in sorted(indexes)]
        keys = [key for key in keys if image.topic_of(TopicId(key.topic_id)) is not None]
    else:
        for entry in requested.topics:
            topic = image.topics.get(entry.topic_name)
            if topic is None:
                partitions = [DescribeShareGroupOffsetsResponsePartition(index, -1) for index in entry.partitions]
                unknown.append(DescribeShareGroupOffsetsResponseTopic(entry.topic_name, partitions=partitions))
            else:
                keys += [SharePartitionKey(group_id, topic.topic_id, index) for index in entry.partitions]
    summaries = await broker.share_state_client.summaries(keys) if keys else {}
    started = {
        key: state
        for key, state in summaries.items()
        if not state.error_code and state.start_offset >= 0 and state.delivery_complete_count >= 0
    }
    ends = await latest_offsets(broker, started)
    topics: dict[TopicId, list[DescribeShareGroupOffsetsResponsePartition]] = {}
    for key in keys:
        state, end = summaries[key], ends.get(key)
        if isinstance(end, ErrorCode):
            result = DescribeShareGroupOffsetsResponsePartition(key.partition, error_code=end, error_message=end.words)
        elif state.error_code:
            result = DescribeShareGroupOffsetsResponsePartition(key.partition, -1, 0)
        else:
            lag = -1 if end is None else end - state.start_offset - state.delivery_complete_count
            result = DescribeShareGroupOffsetsResponsePartition(
                key.partition, state.start_offset, state.leader_epoch, lag
            )
        topics.setdefault(TopicId(key.topic_id), []).append(result)
    names = image.topic_names
    return [
        *(DescribeShareGroupOffsetsResponseTopic(names[id_], id_, partitions) for id_, partitions in topics.items()),
        *unknown,
    ]
