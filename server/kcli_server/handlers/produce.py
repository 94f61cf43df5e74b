"""Produce (key 0): append one record batch to each specified partition.

The response is sent when the batch is in the leader's log (acks 1) or committed (acks all). With acks 0 there is no
response, and after an error the connection is closed. Each partition may fail independently. Batches are staged: the
response is built after the write that all requests of one socket read share. Requests that wait for replicas do not
delay later requests.

A transaction's first batch in a partition is verified with its coordinator (`txn_batch_checks`). Meanwhile later
requests of this connection wait, so that batches keep their order. The same holds while a large batch is examined in a
process, and while a request with very many records is staged in several turns of the event loop.

Errors: CONCURRENT_TRANSACTIONS, CORRUPT_MESSAGE, INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, INVALID_RECORD,
INVALID_REQUIRED_ACKS, INVALID_TIMESTAMP, INVALID_TOPIC_EXCEPTION, INVALID_TXN_STATE, KAFKA_STORAGE_ERROR,
MESSAGE_TOO_LARGE, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND, NOT_LEADER_OR_FOLLOWER,
OUT_OF_ORDER_SEQUENCE_NUMBER, REQUEST_TIMED_OUT, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, TRANSACTION_ABORTABLE,
UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION, UNSUPPORTED_COMPRESSION_TYPE.
Source: KIP-98 (v3), KIP-467 (v8), KIP-482 (v9), KIP-951 (v10), KIP-890 (v11, v12), KIP-516 (v13).
"""

import asyncio
from collections.abc import Awaitable, Sequence
from operator import attrgetter
from typing import NamedTuple
from uuid import UUID

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import INTERNAL_TOPICS, NO_LEADER, NodeId
from kcli_protocol.messages.produce import (
    BatchIndexAndErrorMessage,
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionProduceData,
    PartitionProduceResponse,
    ProduceRequest,
    ProduceResponse,
    TopicProduceData,
    TopicProduceResponse,
)
from kcli_protocol.records import batch
from kcli_protocol.records.batch import ATTRIBUTES_AT, HEADER_SIZE, NO_TIMESTAMP, TRANSACTIONAL, RecordsRejected
from kcli_protocol.records.record_validation import KEYLESS
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions import rejected_batches
from kcli_server.broker.partitions.delayed_produce import ALL, RECORDS_PER_TURN, DelayedProduce, StagedBatch
from kcli_server.broker.partitions.log_flush import wait_until_flushed
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.requests.leader_hints import current_leader, end_point
from kcli_server.broker.requests.txn_batch_checks import TxnBatchChecks, copy_request
from kcli_server.log.batch_examination import ExamineBatch, ExaminedBatch
from kcli_server.log.partition_log import PartitionLog
from kcli_server.log.producer_state_manager import CLIENT
from kcli_server.net.service import Disconnect
from kcli_server.request_context import RequestContext

FIRST_ZSTD_VERSION = 7
FIRST_ID_VERSION = 13
# Errors whose response has the log start offset, which shows producers whether their records were deleted.
WITH_LOG_START = (
    ErrorCode.INVALID_PRODUCER_EPOCH,
    ErrorCode.INVALID_RECORD,
    ErrorCode.INVALID_TIMESTAMP,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
)

_index = attrgetter("index")

HandlerResult = ProduceResponse | DelayedProduce | None


def handle(broker: Broker, ctx: RequestContext, request: ProduceRequest) -> HandlerResult | Awaitable[HandlerResult]:
    if _has_repeated_partitions(request.topic_data):
        request.topic_data = _without_repeated_partitions(request.topic_data)
    if request.acks not in (ALL, 0, 1):
        return _reject_all(request, ErrorCode.INVALID_REQUIRED_ACKS)
    if request.transactional_id is None:
        return _produce(broker, ctx, request, None)
    checks = TxnBatchChecks(broker, request, ctx.api_version)
    if checks.pending:
        return _verify_first(broker, ctx, copy_request(request), checks)
    return _produce(broker, ctx, request, checks)


def _has_repeated_partitions(topics: Sequence[TopicProduceData]) -> bool:
    for topic in topics:
        if len(set(map(_index, topic.partition_data))) < len(topic.partition_data):
            return True
    return len(topics) > 1 and len({(topic.name, topic.topic_id) for topic in topics}) < len(topics)


def _without_repeated_partitions(topics: Sequence[TopicProduceData]) -> list[TopicProduceData]:
    """Keep only the last batch for each partition that a Produce request lists more than once.

    Apache Kafka also stores and reports only that batch.
    """
    batches: dict[tuple[str, UUID], dict[int, PartitionProduceData]] = {}
    for topic in topics:
        batches.setdefault((topic.name, topic.topic_id), {}).update({data.index: data for data in topic.partition_data})
    return [TopicProduceData(name, topic_id, list(by_index.values())) for (name, topic_id), by_index in batches.items()]


def _reject_all(request: ProduceRequest, code: ErrorCode) -> ProduceResponse:
    return ProduceResponse(
        [
            TopicProduceResponse(
                topic.name,
                topic.topic_id,
                [PartitionProduceResponse(partition.index, code, -1) for partition in topic.partition_data],
            )
            for topic in request.topic_data
        ]
    )


async def _verify_first(
    broker: Broker, ctx: RequestContext, request: ProduceRequest, checks: TxnBatchChecks
) -> HandlerResult:
    await checks.verify()
    result = _produce(broker, ctx, request, checks)
    return await result if isinstance(result, Awaitable) else result


def _produce(
    broker: Broker, ctx: RequestContext, request: ProduceRequest, checks: TxnBatchChecks | None
) -> HandlerResult | Awaitable[HandlerResult]:
    staging = Staging(broker, ctx, request, checks)
    for topic in request.topic_data:
        staging.stage_all(topic)
    return staging.finish() if staging.delayed else staging.build_response()


class DelayedBatch(NamedTuple):
    """A produced batch whose append is postponed, and its partition's entry in the Produce response.

    need  what it waits for: record validation, a sync of its log, or (None) the next event loop iteration
    """

    response: PartitionProduceResponse
    topic: str | UUID
    records: bytes
    need: ExamineBatch | PartitionLog | None


class Staging:
    """Handles one Produce request: validates each batch, buffers it for the next log write, and builds the response."""

    def __init__(
        self, broker: Broker, ctx: RequestContext, request: ProduceRequest, checks: TxnBatchChecks | None
    ) -> None:
        self.broker = broker
        self.ctx = ctx
        self.checks = checks
        self.acks = request.acks
        self.timeout_ms = request.timeout_ms
        self.all_replicas = request.acks == ALL
        self.allows_zstd = ctx.api_version >= FIRST_ZSTD_VERSION
        self.topics: list[TopicProduceResponse] = []
        self.response = ProduceResponse(self.topics)
        self.staged: list[StagedBatch] = []
        self.delayed: list[DelayedBatch] = []
        self.synced: set[Partition] = set()  # logs that were synced before they roll
        self._begin_turn()

    def _begin_turn(self) -> None:
        self.checked_records = 0  # in this turn of the event loop
        self.timestamp_ms = self.broker.clock.timestamp_ms()
        self.has_rejected_batches = self.broker.rejected_batches.has_recent()

    def build_response(self) -> HandlerResult:
        if self.acks == 0:
            failed = [
                result for topic in self.response.responses for result in topic.partition_responses if result.error_code
            ]
            if failed:
                raise Disconnect(f"produce with acks 0 failed: {ErrorCode(failed[0].error_code).name}")
            return None
        return DelayedProduce(self.response, self.staged, self.acks, self.timeout_ms) if self.staged else self.response

    async def finish(self) -> HandlerResult:
        """Append the postponed batches once their validation or log sync is done, and return the Produce response.

        Later requests on this connection wait, so that batches keep their order. All checks are repeated, since the
        partition may have changed during the wait.
        """
        while self.delayed:
            delayed = self.delayed
            self.delayed = []
            results = [await self._prepare(late.need) for late in delayed]
            if any(late.need is None for late in delayed):
                await asyncio.sleep(0)
            self._begin_turn()
            for late, examined in zip(delayed, results, strict=True):
                self._stage(late.response, late.topic, None, late.records, examined)
            self.broker.staged_writes.flush()  # before any other work runs
        return self.build_response()

    async def _prepare(self, need: ExamineBatch | PartitionLog | None) -> ExaminedBatch | Rejected | None:
        try:
            if isinstance(need, ExamineBatch):
                examined: ExaminedBatch = await self.broker.batch_checks.run(need)
                return examined
            if need is not None:
                await wait_until_flushed(need)
        except Rejected as error:
            return error
        return None

    def stage_all(self, topic: TopicProduceData) -> None:
        name = topic.topic_id if self.ctx.api_version >= FIRST_ID_VERSION else topic.name
        replicas = self.broker.replica_manager.replicas_of(name)
        results: list[PartitionProduceResponse] = []
        has_fast_path = self.broker.stages_plain_batches and self.checks is None
        for data in topic.partition_data:
            partition = replicas.get(data.index)
            records = data.records
            data.records = None  # a view of the receive buffer, which is reused after the write
            if (
                has_fast_path
                and partition is not None
                and type(records) is memoryview
                and partition.topic not in INTERNAL_TOPICS
                and self.checked_records < RECORDS_PER_TURN
                and not self.has_rejected_batches
                and (count := partition.stage_plain(records, self.timestamp_ms))
            ):
                log = partition.log
                result = PartitionProduceResponse(data.index, 0, log.leo - count, NO_TIMESTAMP, log.log_start_offset)
                self.checked_records += count
                self.staged.append((result, partition, partition.leader_epoch, log.leo))
            else:
                result = PartitionProduceResponse(data.index)
                self._stage(result, name, partition, records or b"", None)
            results.append(result)
        self.topics.append(TopicProduceResponse(topic.name, topic.topic_id, results))

    def _stage(
        self,
        result: PartitionProduceResponse,
        topic: str | UUID,
        partition: Partition | None,
        records: Buffer,
        examined: ExaminedBatch | Rejected | None,
    ) -> None:
        """Buffer a batch for the next log write and fill in `result`, or postpone the batch if it must wait.

        If `partition` is None, it is looked up.
        """
        if self.checked_records >= RECORDS_PER_TURN and examined is None:
            return self._delay(result, topic, records, None)
        try:
            if partition is None:
                partition = self.broker.partition(topic, result.index)
            if partition.topic in INTERNAL_TOPICS:
                raise Rejected(ErrorCode.INVALID_TOPIC_EXCEPTION)
            size = len(records)
            if size >= HEADER_SIZE and (records[ATTRIBUTES_AT] & TRANSACTIONAL or self.has_rejected_batches):
                self._check_producer(topic, partition, records)
            if examined is not None and isinstance(examined, Rejected):
                partition.require_leader()
                raise examined
            if partition.log.roll_needs_sync(size) and partition not in self.synced:
                partition.require_leader()
                self.synced.add(partition)
                return self._delay(result, topic, records, partition.log)
            staged = partition.stage(
                records,
                all_replicas=self.all_replicas,
                origin=CLIENT,
                timestamp_ms=self.timestamp_ms,
                zstd=self.allows_zstd,
                examined=examined,
            )
        except Rejected as e:
            return self._reject(result, topic, records, e)
        if type(staged) is ExamineBatch:
            return self._delay(result, topic, records, staged)
        result.base_offset = staged.base_offset
        result.log_append_time_ms = staged.append_time_ms
        result.log_start_offset = staged.log_start_offset
        next_offset = staged.last_offset + 1
        self.checked_records += next_offset - result.base_offset
        self.staged.append((result, partition, partition.leader_epoch, next_offset))
        return None

    def _check_producer(self, topic: str | UUID, partition: Partition, records: Buffer) -> None:
        """Check a batch's transaction, and that it does not overtake a rejected batch. Raises Rejected."""
        head = batch.header(records)
        if head.is_transactional:
            if self.checks is None:  # transactional batches need a transactional id
                raise Rejected(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
            self.checks.check(partition, head)
        if self.has_rejected_batches:
            partition.require_leader()  # only the leader knows which batches are missing
            self.broker.rejected_batches.check(topic, partition.index, records, partition.log.producers)

    def _delay(
        self,
        result: PartitionProduceResponse,
        topic: str | UUID,
        records: Buffer,
        need: ExamineBatch | PartitionLog | None,
    ) -> None:
        """Keep a batch for `finish`. Its records are copied, because the receive buffer is reused."""
        self.delayed.append(DelayedBatch(result, topic, bytes(records), need))
        if need is not None:
            self._count_records(records)

    def _reject(self, result: PartitionProduceResponse, topic: str | UUID, records: Buffer, error: Rejected) -> None:
        self._count_records(records)
        if error.code in rejected_batches.RETRIABLE:
            self.broker.rejected_batches.note(topic, result.index, records)
            self.has_rejected_batches = True
        _fill_error(self.broker, self.ctx, topic, result, error, self.response)

    def _count_records(self, records: Buffer) -> None:
        """Count a batch that was not appended toward the limit on records validated per event loop iteration."""
        if len(records) >= HEADER_SIZE:
            self.checked_records += max(batch.header(records).count, 0)


def _fill_error(
    broker: Broker,
    ctx: RequestContext,
    topic: str | UUID,
    result: PartitionProduceResponse,
    error: Rejected,
    response: ProduceResponse,
) -> None:
    """Fill in the partition response of a rejected batch."""
    index = result.index
    result.error_code = error.code
    result.base_offset = -1
    if error.code in WITH_LOG_START:
        result.log_start_offset = broker.partition(topic, index).log.log_start_offset
    if isinstance(error, RecordsRejected):
        named = f"{KEYLESS} in topic partition {broker.partition(topic, index).topic}-{index}"
        result.error_message = (error.message or "").replace(KEYLESS, named)
        result.record_errors = [
            BatchIndexAndErrorMessage(at, message.replace(KEYLESS, named)) for at, message in error.record_errors
        ]
    leader = current_leader(broker, topic, index, error.code)
    if leader is not None:
        result.current_leader = LeaderIdAndEpoch(*leader)
        _add_node_endpoint(broker, ctx, leader[0], response)


def _add_node_endpoint(broker: Broker, ctx: RequestContext, node: NodeId, response: ProduceResponse) -> None:
    """Add the endpoint of `node` to the response, if it is not there yet."""
    address = end_point(broker, ctx.listener, node)
    if node != NO_LEADER and address is not None and all(known.node_id != node for known in response.node_endpoints):
        response.node_endpoints = [*response.node_endpoints, NodeEndpoint(node, *address)]
