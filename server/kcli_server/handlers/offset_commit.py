"""OffsetCommit (key 8): store the offsets up to which a group has read partitions.

Errors, per partition: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, FENCED_INSTANCE_ID, GROUP_ID_NOT_FOUND,
ILLEGAL_GENERATION, NOT_COORDINATOR, OFFSET_METADATA_TOO_LARGE, REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER_ID,
UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-211 (v5), KIP-320 (v6), KIP-345 (v7), KIP-848 (v9, v10).
"""

from collections.abc import Awaitable
from dataclasses import replace
from typing import Any

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import TopicId
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestTopic,
    OffsetCommitResponse,
    OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
)
from kcli_server.background.loop_turns import split_topics
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.coordinator_runtime import ShardState
from kcli_server.broker.coordinators.coordinator_shard import StagedDecision
from kcli_server.broker.requests.topic_entries import merge_topic_entries
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard
from kcli_server.model.coordination import Decision, Now
from kcli_server.request_context import RequestContext

FIRST_ID_VERSION = 10
BATCH_PARTITIONS = 500  # partitions that are written as one batch


def handle(
    broker: Broker, ctx: RequestContext, request: OffsetCommitRequest
) -> OffsetCommitResponse | StagedDecision[Any, OffsetCommitResponse] | Awaitable[OffsetCommitResponse]:
    by_id = ctx.api_version >= FIRST_ID_VERSION
    rejected: list[OffsetCommitResponseTopic] = []
    existing: list[OffsetCommitRequestTopic] = []
    for topic in request.topics:
        topic_image = broker.image.topic_of(TopicId(topic.topic_id)) if by_id else broker.image.topics.get(topic.name)
        partitions = {} if topic_image is None else topic_image.partitions
        known = [entry for entry in topic.partitions if entry.partition_index in partitions]
        missing = [entry.partition_index for entry in topic.partitions if entry.partition_index not in partitions]
        if topic_image is not None and known:
            existing.append(OffsetCommitRequestTopic(topic_image.name, topic_image.topic_id, known))
        if missing:
            unknown_id = by_id and topic_image is None
            code = ErrorCode.UNKNOWN_TOPIC_ID if unknown_id else ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            errors = [OffsetCommitResponsePartition(index, code) for index in missing]
            rejected.append(
                OffsetCommitResponseTopic(topic_image.name if topic_image else topic.name, topic.topic_id, errors)
            )
    if rejected and not existing:
        return OffsetCommitResponse(topics=rejected)
    accepted = replace(request, topics=existing)  # with the topic ids, which are stored, too
    shard = broker.group_coordinator.shard_for(request.group_id)
    if sum(len(topic.partitions) for topic in existing) > BATCH_PARTITIONS or shard.state is not ShardState.ACTIVE:
        return _commit_in_batches(broker, ctx, accepted, rejected)
    staged = shard.stage(lambda core, now: core.commit_offsets(accepted, ctx.api_version, now))
    if rejected and isinstance(staged.response, OffsetCommitResponse):
        staged.response.topics = merge_topic_entries(rejected, staged.response.topics)
    return staged


async def _commit_in_batches(
    broker: Broker, ctx: RequestContext, accepted: OffsetCommitRequest, rejected: list[OffsetCommitResponseTopic]
) -> OffsetCommitResponse:
    """Commit thousands of offsets in several batches, which is possible because they are independent."""
    responses: list[OffsetCommitResponseTopic] = []
    shard = broker.group_coordinator.shard_for(accepted.group_id)
    async for topics in broker.loop_turns.one_per_turn(split_topics(accepted.topics, BATCH_PARTITIONS)):
        chunk = replace(accepted, topics=topics)

        def commit(
            core: GroupCoordinatorShard, now: Now, some: OffsetCommitRequest = chunk
        ) -> Decision[OffsetCommitResponse]:
            return core.commit_offsets(some, ctx.api_version, now)

        responses += (await shard.decide(commit)).topics
    return OffsetCommitResponse(topics=merge_topic_entries(rejected, responses))
