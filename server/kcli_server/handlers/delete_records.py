"""DeleteRecords (key 21): delete the records of partitions before an offset.

The record at the offset itself stays. -1 deletes all committed records. The leader moves its log start at once, and the
response waits until all replicas have done so. Its low watermark is the lowest log start of all replicas, which is
never above the high watermark.

Errors: INVALID_TOPIC_EXCEPTION, KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE, POLICY_VIOLATION,
REQUEST_TIMED_OUT, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-107.
"""

from collections.abc import Awaitable
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import INTERNAL_TOPICS, LeaderEpoch
from kcli_protocol.messages.delete_records import (
    DeleteRecordsPartition,
    DeleteRecordsPartitionResult,
    DeleteRecordsRequest,
    DeleteRecordsResponse,
    DeleteRecordsTopicResult,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.partitions.purgatory import ReplicationWait
from kcli_server.broker.requests.request_slices import in_slices
from kcli_server.request_context import RequestContext


class Deleted(NamedTuple):
    """A partition's DeleteRecords result, to be sent once every replica's log start offset has reached `offset`."""

    result: DeleteRecordsPartitionResult
    partition: Partition
    leader_epoch: LeaderEpoch
    offset: int


@in_slices("topics", within="partitions")
def handle(
    broker: Broker, ctx: RequestContext, request: DeleteRecordsRequest
) -> DeleteRecordsResponse | Awaitable[DeleteRecordsResponse]:
    deleted: list[Deleted] = []
    topics = [
        DeleteRecordsTopicResult(
            topic.name, [_delete(broker, topic.name, requested, deleted) for requested in topic.partitions]
        )
        for topic in request.topics
    ]
    waits = [
        (deletion.partition.log_start_waiters, deletion.offset)
        for deletion in deleted
        if deletion.partition.low_watermark < deletion.offset
    ]
    if waits:
        return _wait(ReplicationWait(waits, request.timeout_ms), deleted, topics)
    return _response(deleted, topics)


async def _wait(
    replication: ReplicationWait, deleted: list[Deleted], topics: list[DeleteRecordsTopicResult]
) -> DeleteRecordsResponse:
    await replication.wait()
    return _response(deleted, topics)


def _response(deleted: list[Deleted], topics: list[DeleteRecordsTopicResult]) -> DeleteRecordsResponse:
    for result, partition, leader_epoch, offset in deleted:
        result.low_watermark = partition.low_watermark
        if partition.leader is None or partition.leader_epoch != leader_epoch:
            result.error_code, result.low_watermark = ErrorCode.NOT_LEADER_OR_FOLLOWER, -1
        elif partition.low_watermark < offset:
            result.error_code, result.low_watermark = ErrorCode.REQUEST_TIMED_OUT, -1
    return DeleteRecordsResponse(topics=topics)


def _delete(
    broker: Broker, topic: str, requested: DeleteRecordsPartition, deleted: list[Deleted]
) -> DeleteRecordsPartitionResult:
    result = DeleteRecordsPartitionResult(requested.partition_index)
    try:
        if topic in INTERNAL_TOPICS:
            raise Rejected(ErrorCode.INVALID_TOPIC_EXCEPTION)
        partition = broker.partition(topic, requested.partition_index)
        offset = partition.delete_records(requested.offset)
    except Rejected as e:
        return DeleteRecordsPartitionResult(requested.partition_index, -1, e.code)
    deleted.append(Deleted(result, partition, partition.leader_epoch, offset))
    return result
