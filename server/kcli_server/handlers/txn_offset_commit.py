"""TxnOffsetCommit (key 28): store a group's offsets as part of a transaction.

The group coordinator writes the offsets as part of the transaction; they become valid with its commit marker. A
transaction's first offsets are verified with the transaction coordinator, like its first batch in a partition.

Errors, per partition: CONCURRENT_TRANSACTIONS, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE,
FENCED_INSTANCE_ID, GROUP_ID_NOT_FOUND, ILLEGAL_GENERATION, INVALID_GROUP_ID, INVALID_PRODUCER_EPOCH,
INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE, NOT_COORDINATOR, OFFSET_METADATA_TOO_LARGE, STALE_MEMBER_EPOCH,
TRANSACTION_ABORTABLE, UNKNOWN_MEMBER_ID, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-98, KIP-447 (v3), KIP-890 (v4, v5), Apache Kafka 4.4.0 (v6: topic ids).
"""

from dataclasses import replace
from functools import partial

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import OFFSETS_TOPIC, TopicId
from kcli_protocol.messages.txn_offset_commit import (
    TxnOffsetCommitRequest,
    TxnOffsetCommitRequestTopic,
    TxnOffsetCommitResponse,
    TxnOffsetCommitResponsePartition,
    TxnOffsetCommitResponseTopic,
)
from kcli_server.background.loop_turns import split_topics
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.txn_verification import TxnSupport
from kcli_server.broker.requests.topic_entries import merge_topic_entries
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard
from kcli_server.log.transaction_verifications import PendingVerification
from kcli_server.model.coordination import Decision, Now, Producer
from kcli_server.request_context import RequestContext
from kcli_server.txn.transaction_metadata import TopicPartition

FIRST_LOADING_VERSION = 2  # older clients fail at COORDINATOR_LOAD_IN_PROGRESS
FIRST_ABORTABLE_VERSION, FIRST_ADDING_VERSION, FIRST_ID_VERSION = 4, 5, 6
NO_SEQUENCE = -1
OFFSETS_PER_TURN = 1_000


async def handle(broker: Broker, ctx: RequestContext, request: TxnOffsetCommitRequest) -> TxnOffsetCommitResponse:
    if not request.group_id:
        raise Rejected(ErrorCode.INVALID_GROUP_ID)
    rejected, accepted = _split(broker, request, by_id=ctx.api_version >= FIRST_ID_VERSION)
    if rejected and not accepted.topics:
        return TxnOffsetCommitResponse(topics=rejected)
    try:
        response = await _commit(broker, accepted, ctx.api_version)
    except Rejected as e:
        if e.code == ErrorCode.COORDINATOR_LOAD_IN_PROGRESS and ctx.api_version < FIRST_LOADING_VERSION:
            raise Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE, e.message) from e
        raise
    return TxnOffsetCommitResponse(topics=merge_topic_entries(rejected, response.topics))


async def _commit(broker: Broker, request: TxnOffsetCommitRequest, api_version: int) -> TxnOffsetCommitResponse:
    support = _support(api_version)
    shard = broker.group_coordinator.shard_for(request.group_id)
    producers = shard.partition.log.producers
    producer = Producer(request.producer_id, request.producer_epoch)
    verifies = support is TxnSupport.ADDS or broker.configs.value("transaction.partition.verification.enable")
    verification: PendingVerification | None = None
    if verifies:
        verification = broker.txn_verification.begin(shard.partition, producer, NO_SEQUENCE, support)
    if verification is not None:
        offsets_partition = TopicPartition(OFFSETS_TOPIC, shard.index)
        codes = await broker.txn_verification.verify(request.transactional_id, producer, [offsets_partition], support)
        if offsets_partition in codes:
            raise Rejected(_to_client_error(codes[offsets_partition]))

    def commit(
        core: GroupCoordinatorShard, now: Now, some: TxnOffsetCommitRequest
    ) -> Decision[TxnOffsetCommitResponse]:
        if verifies and not producers.is_verified(*producer, verification):
            raise Rejected(ErrorCode.INVALID_TXN_STATE, "The transaction ended while its coordinator was asked.")
        return core.commit_offsets_in_transaction(some, api_version, now)

    responses: list[TxnOffsetCommitResponseTopic] = []
    for topics in split_topics(request.topics, OFFSETS_PER_TURN):
        await broker.loop_turns.next_turn(len(topics))
        responses += (await shard.decide(partial(commit, some=replace(request, topics=topics)))).topics
    return TxnOffsetCommitResponse(topics=responses)


def _split(
    broker: Broker, request: TxnOffsetCommitRequest, *, by_id: bool
) -> tuple[list[TxnOffsetCommitResponseTopic], TxnOffsetCommitRequest]:
    """Return error results for unknown partitions, and a request for the rest with both topic names and ids."""
    rejected, existing = [], []
    for topic in request.topics:
        topic_image = broker.image.topic_of(TopicId(topic.topic_id)) if by_id else broker.image.topics.get(topic.name)
        partitions = {} if topic_image is None else topic_image.partitions
        known = [entry for entry in topic.partitions if entry.partition_index in partitions]
        if topic_image is not None and known:
            existing.append(TxnOffsetCommitRequestTopic(topic_image.name, topic_image.topic_id, known))
        missing = [entry.partition_index for entry in topic.partitions if entry.partition_index not in partitions]
        if missing:
            unknown_id = by_id and topic_image is None
            code = ErrorCode.UNKNOWN_TOPIC_ID if unknown_id else ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            errors = [TxnOffsetCommitResponsePartition(index, code) for index in missing]
            name = topic.name if topic_image is None else topic_image.name
            rejected.append(TxnOffsetCommitResponseTopic(name, topic.topic_id, errors))
    return rejected, replace(request, topics=existing)


def _support(api_version: int) -> TxnSupport:
    if api_version >= FIRST_ADDING_VERSION:
        return TxnSupport.ADDS
    return TxnSupport.ABORTABLE if api_version >= FIRST_ABORTABLE_VERSION else TxnSupport.NOTHING


def _to_client_error(code: ErrorCode) -> ErrorCode:
    """Map a transaction verification error to an error that clients of a group coordinator retry."""
    if code == ErrorCode.NETWORK_EXCEPTION:
        return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    return ErrorCode.COORDINATOR_NOT_AVAILABLE if code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION else code
