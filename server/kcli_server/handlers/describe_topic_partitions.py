"""DescribeTopicPartitions (key 75): topics and their partitions by name, in pages.

Topics are sorted by name, and their partitions by index. If a response reaches its limit, the next request continues at
its cursor. A topic that does not exist counts as one partition, so that every response is short. Errors:
INVALID_REQUEST (a cursor with a negative partition, or of a topic that is not requested), INVALID_TOPIC_EXCEPTION,
LEADER_NOT_AVAILABLE, LISTENER_NOT_FOUND, UNKNOWN_TOPIC_OR_PARTITION. Source: KIP-966.
"""

from asyncio import sleep
from collections.abc import Awaitable, Iterable
from heapq import merge
from itertools import dropwhile, groupby

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import INTERNAL_TOPICS
from kcli_protocol.messages.describe_topic_partitions import (
    Cursor,
    DescribeTopicPartitionsRequest,
    DescribeTopicPartitionsResponse,
    DescribeTopicPartitionsResponsePartition,
    DescribeTopicPartitionsResponseTopic,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.metadata_view import TOPIC_OPERATIONS, MetadataView, missing
from kcli_server.metadata.image import Partition, Topic
from kcli_server.request_context import RequestContext

SORTED_AT_ONCE = 10_000  # names


def handle(
    broker: Broker, ctx: RequestContext, request: DescribeTopicPartitionsRequest
) -> DescribeTopicPartitionsResponse | Awaitable[DescribeTopicPartitionsResponse]:
    cursor = request.cursor
    if cursor is not None and cursor.partition_index < 0:
        raise Rejected(ErrorCode.INVALID_REQUEST, "DescribeTopicPartitionsRequest cursor partition must be valid.")
    if cursor is not None and request.topics and all(topic.name != cursor.topic_name for topic in request.topics):
        message = f"DescribeTopicPartitionsRequest topic list should contain the cursor topic: {cursor.topic_name}"
        raise Rejected(ErrorCode.INVALID_REQUEST, message)
    names = [topic.name for topic in request.topics] if request.topics else list(broker.image.topics)
    if len(names) > SORTED_AT_ONCE:
        return _described_later(broker, ctx, request, names)
    return _described(broker, ctx, request, sorted(set(names)))


async def _described_later(
    broker: Broker, ctx: RequestContext, request: DescribeTopicPartitionsRequest, names: list[str]
) -> DescribeTopicPartitionsResponse:
    """Build the response for a request with many topic names, yielding to the event loop while sorting the names."""
    parts = []
    for start in range(0, len(names), SORTED_AT_ONCE):
        parts.append(sorted(names[start : start + SORTED_AT_ONCE]))
        await sleep(0)
    return _described(broker, ctx, request, (name for name, _ in groupby(merge(*parts))))


def _described(
    broker: Broker, ctx: RequestContext, request: DescribeTopicPartitionsRequest, names: Iterable[str]
) -> DescribeTopicPartitionsResponse:
    image, cursor = broker.image, request.cursor
    if cursor is not None:
        names = dropwhile(lambda name: name < cursor.topic_name, names)
    if broker.authorizer is not None and not request.topics:  # hidden topics neither count nor become the cursor
        names = filter(broker.authorizer.topic_visibility(ctx.principal, ctx.client_host), names)
    remaining = min(request.response_partition_limit, broker.config.number("max.request.partition.size.limit"))
    remaining = max(remaining, 1)
    view = MetadataView(image, ctx.listener)
    response = DescribeTopicPartitionsResponse(topics=(topics := []))
    for name in names:
        topic = image.topics.get(name)
        if topic is None:
            if request.topics and remaining == 0:
                response.next_cursor = Cursor(name, 0)
                break
            if request.topics:
                remaining -= 1
                internal = name in INTERNAL_TOPICS
                entry = DescribeTopicPartitionsResponseTopic(missing(name), name, is_internal=internal)
                entry.topic_authorized_operations = TOPIC_OPERATIONS
                topics.append(entry)
            continue
        first = cursor.partition_index if cursor is not None and cursor.topic_name == name else 0
        if remaining == 0:
            response.next_cursor = Cursor(name, first)
            break
        indexes = [index for index in sorted(topic.partitions) if index >= first]
        topics.append(_topic(view, topic, indexes[:remaining]))
        if len(indexes) > remaining:
            response.next_cursor = Cursor(name, indexes[remaining])
            break
        remaining -= len(indexes)
    return response


def _topic(view: MetadataView, topic: Topic, indexes: list[int]) -> DescribeTopicPartitionsResponseTopic:
    return DescribeTopicPartitionsResponseTopic(
        ErrorCode.NONE,
        topic.name,
        topic.topic_id,
        topic.name in INTERNAL_TOPICS,
        [_partition(view, index, topic.partitions[index]) for index in indexes],
        TOPIC_OPERATIONS,
    )


def _partition(view: MetadataView, index: int, partition: Partition) -> DescribeTopicPartitionsResponsePartition:
    error, leader = view.leader(partition)
    return DescribeTopicPartitionsResponsePartition(
        error,
        index,
        leader,
        partition.leader_epoch,
        partition.replicas,
        partition.isr,
        partition.elr,
        partition.last_known_elr,
        view.offline_replicas(partition),
    )
