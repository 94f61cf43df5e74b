"""Metadata (key 3): brokers, topics and the leaders of partitions, as the client's listener sees them.

As in Apache Kafka, an auto-created topic is unknown in the response to the request that creates it: a client that does
not retry must fail here as it does there. The response waits briefly for the creation, so the first retry succeeds.

Errors: INVALID_REQUEST (a topic id in a version that accepts names only), INVALID_TOPIC_EXCEPTION,
LEADER_NOT_AVAILABLE, LISTENER_NOT_FOUND, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-4, KIP-204 (auto creation), KIP-430 (v8), KIP-516 (v10), KIP-1102 (v13).
"""

from collections.abc import Awaitable, Hashable, Iterable, Iterator, Sequence
from itertools import islice

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import INTERNAL_TOPICS, ZERO_UUID, TopicId
from kcli_protocol.long_messages import Portions
from kcli_protocol.messages.metadata import (
    MetadataRequest,
    MetadataRequestTopic,
    MetadataResponse,
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.metadata_view import (
    CLUSTER_OPERATIONS,
    TOPIC_OPERATIONS,
    MetadataView,
    missing,
    reachable,
)
from kcli_server.metadata.image import Image, Partition, Topic
from kcli_server.request_context import RequestContext

FIRST_NULL_FOR_ALL_VERSION, FIRST_LISTENER_ERROR_VERSION = 1, 6
NAMES_ONLY_VERSIONS = (10, 11)  # have a field for ids, but accept names only
NO_OPERATIONS = -(1 << 31)  # not requested
PORTION = 1_000  # topics and partitions described at a time; other requests are served in between
MAX_CREATED = 10_000  # topics created by one request; the controller accepts no more partitions, either

HandlerResult = MetadataResponse | Portions


def handle(broker: Broker, ctx: RequestContext, request: MetadataRequest) -> HandlerResult | Awaitable[HandlerResult]:
    requested = request.topics
    if ctx.api_version < FIRST_NULL_FOR_ALL_VERSION and not requested:
        requested = None
    if requested and len(requested) > PORTION:
        return _handle_large_request(broker, ctx, request, requested)
    if requested and len(requested) > 1:
        requested = list(_distinct(requested).values())
    return _respond(broker, ctx, request, requested)


async def _handle_large_request(
    broker: Broker, ctx: RequestContext, request: MetadataRequest, requested: Sequence[MetadataRequestTopic]
) -> HandlerResult:
    distinct: dict[Hashable, MetadataRequestTopic] = {}
    for start in range(0, len(requested), PORTION):
        await broker.loop_turns.next_turn()
        distinct |= _distinct(requested[start : start + PORTION])
    result = _respond(broker, ctx, request, list(distinct.values()))
    return await result if isinstance(result, Awaitable) else result


def _distinct(requested: Sequence[MetadataRequestTopic]) -> dict[Hashable, MetadataRequestTopic]:
    """Deduplicate the topics of a Metadata request, as Apache Kafka does.

    Repeats of a large topic would bloat the response.
    """
    return {(topic.name, topic.topic_id): topic for topic in requested}


def _respond(
    broker: Broker, ctx: RequestContext, request: MetadataRequest, requested: Sequence[MetadataRequestTopic] | None
) -> HandlerResult | Awaitable[HandlerResult]:
    if ctx.api_version in NAMES_ONLY_VERSIONS and not all(map(_is_named, requested or ())):
        raise Rejected(ErrorCode.INVALID_REQUEST)
    if requested and request.allow_auto_topic_creation and broker.config.flag("auto.create.topics.enable"):
        topics = broker.image.topics
        absent = (topic.name for topic in requested if topic.name is not None and topic.name not in topics)
        new_topics = list(islice(absent, MAX_CREATED + 1))
        if 0 < len(new_topics) <= MAX_CREATED:
            return _create_and_respond(broker, ctx, request, requested, new_topics)
    return _response(broker, ctx, request, requested, {})


def _is_named(topic: MetadataRequestTopic) -> bool:
    return topic.name is not None and topic.topic_id == ZERO_UUID


async def _create_and_respond(
    broker: Broker,
    ctx: RequestContext,
    request: MetadataRequest,
    requested: Sequence[MetadataRequestTopic],
    new_topics: list[str],
) -> HandlerResult:
    failed = await broker.topic_creation.create_missing(broker.config, new_topics)
    if not broker.config.flag("auto.create.topics.in.first.response"):
        failed = {name: missing(name) for name in new_topics} | failed
    return _response(broker, ctx, request, requested, failed)


def _response(
    broker: Broker,
    ctx: RequestContext,
    request: MetadataRequest,
    requested: Sequence[MetadataRequestTopic] | None,
    failed: dict[str, ErrorCode],
) -> HandlerResult:
    image = broker.image
    operations = TOPIC_OPERATIONS if request.include_topic_authorized_operations else NO_OPERATIONS
    # A client that has just lost a leader requests metadata at once. If the response listed that leader again, the
    # client would retry it for a second.
    view = MetadataView(image, ctx.listener, broker.replica_manager.disconnected_leaders())
    topics: Iterator[MetadataResponseTopic]
    if requested is None:
        count, is_long = len(image.topics), _is_long(image.topics.values())
        topics = (_topic(view, ctx, topic, operations) for topic in image.topics.values())
    else:
        count, is_long = len(requested), _is_long(_find_topic(image, entry) for entry in requested)
        topics = (_requested_topic(image, view, ctx, entry, operations, failed) for entry in requested)
    response = MetadataResponse(
        brokers=[
            MetadataResponseBroker(node.broker_id, host, port, node.rack)
            for node, host, port in reachable(image, ctx.listener)
        ],
        cluster_id=broker.cluster_id,
        controller_id=broker.node_id,  # any broker: it forwards requests to the controller
        topics=[] if is_long else list(topics),
        cluster_authorized_operations=CLUSTER_OPERATIONS
        if request.include_cluster_authorized_operations
        else NO_OPERATIONS,
    )
    return Portions(response, "topics", count, _chunks(topics)) if is_long else response


def _is_long(topics: Iterable[Topic | None]) -> bool:
    """Return whether the topics and their partitions exceed one chunk of the response."""
    size = 0
    for topic in topics:
        size += 1 if topic is None else 1 + len(topic.partitions)
        if size > PORTION:
            return True
    return False


def _find_topic(image: Image, requested: MetadataRequestTopic) -> Topic | None:
    return (
        image.topics.get(requested.name or "")
        if requested.topic_id == ZERO_UUID
        else image.topic_of(TopicId(requested.topic_id))
    )


def _chunks(topics: Iterable[MetadataResponseTopic]) -> Iterator[list[MetadataResponseTopic]]:
    chunk, size = list[MetadataResponseTopic](), 0
    for topic in topics:
        chunk.append(topic)
        size += 1 + len(topic.partitions)
        if size >= PORTION:
            yield chunk
            chunk, size = [], 0
    if chunk:
        yield chunk


def _requested_topic(
    image: Image,
    view: MetadataView,
    ctx: RequestContext,
    requested: MetadataRequestTopic,
    operations: int,
    failed: dict[str, ErrorCode],
) -> MetadataResponseTopic:
    topic = _find_topic(image, requested)
    if topic is not None and topic.name not in failed:
        return _topic(view, ctx, topic, operations)
    if requested.topic_id != ZERO_UUID:
        return MetadataResponseTopic(ErrorCode.UNKNOWN_TOPIC_ID, None, requested.topic_id)
    code = failed.get(requested.name or "") or missing(requested.name or "")
    return MetadataResponseTopic(code, requested.name, is_internal=requested.name in INTERNAL_TOPICS)


def _topic(view: MetadataView, ctx: RequestContext, topic: Topic, operations: int) -> MetadataResponseTopic:
    partitions = topic.partitions
    return MetadataResponseTopic(
        ErrorCode.NONE,
        topic.name,
        topic.topic_id,
        topic.name in INTERNAL_TOPICS,
        [_partition(view, ctx, index, partitions[index]) for index in sorted(partitions)],
        operations,
    )


def _partition(view: MetadataView, ctx: RequestContext, index: int, partition: Partition) -> MetadataResponsePartition:
    error, leader = view.leader(partition)
    if error is ErrorCode.LISTENER_NOT_FOUND and ctx.api_version < FIRST_LISTENER_ERROR_VERSION:
        error = ErrorCode.LEADER_NOT_AVAILABLE
    return MetadataResponsePartition(
        error,
        index,
        leader,
        partition.leader_epoch,
        partition.replicas,
        partition.isr,
        view.offline_replicas(partition),
    )
