"""Produce (key 0): append one record batch to each named partition.

The response is sent when the batch is in the leader's log (acks 1) or committed (acks all). With acks 0 there is no
response, and after an error the connection is closed. Each partition may fail alone. Batches are staged: the response
is made after the write that all requests of one socket read share. Requests that wait for replicas do not delay later
ones.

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
from collections.abc import Awaitable
from struct import Struct
from typing import NamedTuple
from uuid import UUID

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
from kcli_protocol.records.batch import HEADER_SIZE, TRANSACTIONAL, RecordsRejected
from kcli_protocol.records.record_validation import KEYLESS
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions import rejected_batches
from kcli_server.broker.partitions.delayed_produce import ALL, DelayedProduce, StagedBatch
from kcli_server.broker.partitions.log_flush import wait_until_flushed
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.requests.leader_hints import current_leader, end_point
from kcli_server.broker.requests.txn_batch_checks import TxnBatchChecks, copy_request
from kcli_server.log.batch_examination import ExamineBatch, ExaminedBatch, NeedsExamination
from kcli_server.log.partition_log import AppendOrigin, PartitionLog
from kcli_server.net.service import Disconnect
from kcli_server.request_context import RequestContext

ATTRIBUTES_AT = 22  # the low byte of a batch's attributes
FIRST_ZSTD_VERSION = 7
FIRST_ID_VERSION = 13
NO_APPEND_TIME = -1
RECORDS_PER_TURN = 20_000  # checking them takes about 5 ms; further batches of the request wait for the next turn
_record_count = Struct(">57xI").unpack_from
# Errors whose response has the log start offset: it tells producers whether their records were deleted.
WITH_LOG_START = (
    ErrorCode.INVALID_PRODUCER_EPOCH,
    ErrorCode.INVALID_RECORD,
    ErrorCode.INVALID_TIMESTAMP,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
)


Answer = ProduceResponse | DelayedProduce | None


def handle(broker: Broker, ctx: RequestContext, request: ProduceRequest) -> Answer | Awaitable[Answer]:
    if request.acks not in (ALL, 0, 1):
        return _refuse_all(request, ErrorCode.INVALID_REQUIRED_ACKS)
    if request.transactional_id is None:
        return _produce(broker, ctx, request, None)
    checks = TxnBatchChecks(broker, request, ctx.api_version)
    if checks.pending:
        return _verify_first(broker, ctx, copy_request(request), checks)
    return _produce(broker, ctx, request, checks)


def _refuse_all(request: ProduceRequest, code: ErrorCode) -> ProduceResponse:
    return ProduceResponse(
        [
            TopicProduceResponse(
                topic.name,
                topic.topic_id,
                [PartitionProduceResponse(row.index, code, -1) for row in topic.partition_data],
            )
            for topic in request.topic_data
        ]
    )


async def _verify_first(broker: Broker, ctx: RequestContext, request: ProduceRequest, checks: TxnBatchChecks) -> Answer:
    await checks.verify()
    answer = _produce(broker, ctx, request, checks)
    return await answer if isinstance(answer, Awaitable) else answer


def _produce(
    broker: Broker, ctx: RequestContext, request: ProduceRequest, checks: TxnBatchChecks | None
) -> Answer | Awaitable[Answer]:
    staging = Staging(broker, ctx, request, checks)
    for topic in request.topic_data:
        staging.stage_all(topic)
    return staging.finish() if staging.delayed else staging.answer()


class MustSync(Exception):
    """The log has to be synced before it begins a new segment."""

    def __init__(self, log: PartitionLog) -> None:
        super().__init__()
        self.log = log


class DelayedBatch(NamedTuple):
    """A batch that cannot be staged yet. Its response goes to rows[at].

    need  its examination, a sync of its log, or None for the next turn of the event loop
    """

    rows: list[PartitionProduceResponse]
    at: int
    topic: str | UUID
    data: PartitionProduceData
    need: ExamineBatch | PartitionLog | None


class Staging:
    """Stages the batches of one request."""

    __slots__ = ("acks", "broker", "checks", "ctx", "delayed", "records", "response", "staged", "synced", "timeout_ms")

    def __init__(
        self, broker: Broker, ctx: RequestContext, request: ProduceRequest, checks: TxnBatchChecks | None
    ) -> None:
        self.broker, self.ctx, self.checks = broker, ctx, checks
        self.acks, self.timeout_ms = request.acks, request.timeout_ms
        self.response = ProduceResponse([])
        self.staged: list[StagedBatch] = []
        self.delayed: list[DelayedBatch] = []
        self.records = 0  # those that were checked in this turn of the event loop
        self.synced: set[Partition] = set()  # logs that were synced before they roll

    def answer(self) -> Answer:
        if self.acks == 0:
            failed = [row for topic in self.response.responses for row in topic.partition_responses if row.error_code]
            if failed:
                raise Disconnect(f"produce with acks 0 failed: {ErrorCode(failed[0].error_code).name}")
            return None
        return DelayedProduce(self.response, self.staged, self.acks, self.timeout_ms) if self.staged else self.response

    async def finish(self) -> Answer:
        """Prepare the delayed batches, then stage them.

        Later requests of this connection wait, so that batches keep their order. Since everything may have changed
        meanwhile, staging checks everything again.
        """
        while self.delayed:
            left, self.delayed = self.delayed, []
            found = [await self._prepare(late.need) for late in left]
            if any(late.need is None for late in left):
                await asyncio.sleep(0)
            self.records = 0
            for late, examined in zip(left, found, strict=True):
                if examined is not None or self._fits_in_turn(late.data):
                    late.rows[late.at] = self._row(late.rows, late.at, late.topic, late.data, examined)
                else:
                    self.delayed.append(late._replace(need=None))
            self.broker.staged_writes.flush()  # before any other work runs
        return self.answer()

    async def _prepare(self, need: ExamineBatch | PartitionLog | None) -> ExaminedBatch | Rejected | None:
        try:
            if isinstance(need, ExamineBatch):
                examined: ExaminedBatch = await self.broker.batch_checks.run(need)
                return examined
            if need is not None:
                await wait_until_flushed(need)
        except Rejected as refusal:
            return refusal
        return None

    def stage_all(self, topic: TopicProduceData) -> None:
        name = topic.topic_id if self.ctx.api_version >= FIRST_ID_VERSION else topic.name
        rows: list[PartitionProduceResponse] = []
        is_plain = self.checks is None and self.ctx.api_version >= FIRST_ZSTD_VERSION
        replicas = self.broker.replica_manager.replicas_of(name) if is_plain else {}
        for at, data in enumerate(topic.partition_data):
            if self._fits_in_turn(data):
                rows.append(self._stage_plain(replicas.get(data.index), data) or self._row(rows, at, name, data))
            else:
                rows.append(self._delay(DelayedBatch(rows, at, name, data, None)))
        self.response.responses.append(TopicProduceResponse(topic.name, topic.topic_id, rows))  # type: ignore[attr-defined]

    def _fits_in_turn(self, data: PartitionProduceData) -> bool:
        """Whether there is still time for a batch in this turn of the event loop; if so, count its records."""
        if self.records >= RECORDS_PER_TURN:
            return False
        if data.records is not None and len(data.records) >= HEADER_SIZE:
            self.records += _record_count(data.records)[0]
        return True

    def _delay(self, late: DelayedBatch) -> PartitionProduceResponse:
        """Keep a batch for `finish`, and return a placeholder for its response."""
        # The records are copied, because the receive buffer is reused.
        data = PartitionProduceData(late.data.index, bytes(late.data.records or b""))
        self.delayed.append(late._replace(data=data))
        return PartitionProduceResponse(data.index)

    def _stage_plain(self, partition: Partition | None, data: PartitionProduceData) -> PartitionProduceResponse | None:
        """Let the fast path stage a batch that has nothing special about it. None: it has done nothing."""
        stage, records = self.broker.fast_path_hooks.stage_batches, data.records
        if stage is None or partition is None or partition.topic in INTERNAL_TOPICS:
            return None
        if not isinstance(records, memoryview) or records.readonly:
            return None
        base_offsets = partition.stage_run(stage, records, ((0, 0, len(records)),), all_replicas=self.acks == ALL)
        if not base_offsets:
            return None
        data.records, log = None, partition.log
        row = PartitionProduceResponse(data.index, 0, base_offsets[0], NO_APPEND_TIME, log.log_start_offset)
        self.staged.append(StagedBatch(row, partition, partition.leader_epoch, log.leo))
        return row

    def _row(
        self,
        rows: list[PartitionProduceResponse],
        at: int,
        topic: str | UUID,
        data: PartitionProduceData,
        examined: ExaminedBatch | Rejected | None = None,
    ) -> PartitionProduceResponse:
        broker = self.broker
        try:
            return self._stage(topic, data, examined)
        except (NeedsExamination, MustSync) as e:
            need = e.examination if isinstance(e, NeedsExamination) else e.log
            return self._delay(DelayedBatch(rows, at, topic, data, need))
        except Rejected as e:
            if e.code in rejected_batches.RETRIABLE:
                broker.rejected_batches.note(topic, data.index, data.records or b"")
            return _refused(broker, self.ctx, topic, data.index, e, self.response)

    def _stage(
        self, topic: str | UUID, data: PartitionProduceData, examined: ExaminedBatch | Rejected | None
    ) -> PartitionProduceResponse:
        """Check a batch, and stage it for its partition's log. Raises Rejected, NeedsExamination, MustSync."""
        broker = self.broker
        partition = broker.partition(topic, data.index)
        records = data.records if data.records is not None else b""
        if partition.topic in INTERNAL_TOPICS:
            raise Rejected(ErrorCode.INVALID_TOPIC_EXCEPTION)
        if len(records) >= HEADER_SIZE and records[ATTRIBUTES_AT] & TRANSACTIONAL:
            if self.checks is None:  # transactional batches need a transactional id
                raise Rejected(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
            self.checks.check(partition, batch.header(records))
        if broker.rejected_batches:
            partition.require_leader()  # only the leader knows which batches are missing
            broker.rejected_batches.check(topic, data.index, records, partition.log.producers)
        if isinstance(examined, Rejected):
            partition.require_leader()
            raise examined
        if partition.log.roll_needs_sync(len(records)) and partition not in self.synced:
            partition.require_leader()
            self.synced.add(partition)
            raise MustSync(partition.log)
        staged = partition.stage(
            records,
            all_replicas=self.acks == ALL,
            origin=AppendOrigin.CLIENT,
            zstd=self.ctx.api_version >= FIRST_ZSTD_VERSION,
            examined=examined,
        )
        data.records = None  # a view of the receive buffer, which is reused after the write
        row = PartitionProduceResponse(
            data.index, 0, staged.base_offset, staged.append_time_ms, staged.log_start_offset
        )
        self.staged.append(StagedBatch(row, partition, partition.leader_epoch, staged.last_offset + 1))
        return row


def _refused(
    broker: Broker, ctx: RequestContext, topic: str | UUID, index: int, error: Rejected, response: ProduceResponse
) -> PartitionProduceResponse:
    row = PartitionProduceResponse(index, error.code, -1)
    if error.code in WITH_LOG_START:
        row.log_start_offset = broker.partition(topic, index).log.log_start_offset
    if isinstance(error, RecordsRejected):
        named = f"{KEYLESS} in topic partition {broker.partition(topic, index).topic}-{index}"
        row.error_message = (error.message or "").replace(KEYLESS, named)
        row.record_errors = [
            BatchIndexAndErrorMessage(at, message.replace(KEYLESS, named)) for at, message in error.record_errors
        ]
    leader = current_leader(broker, topic, index, error.code)
    if leader is not None:
        row.current_leader = LeaderIdAndEpoch(*leader)
        _name(broker, ctx, leader[0], response)
    return row


def _name(broker: Broker, ctx: RequestContext, node: NodeId, response: ProduceResponse) -> None:
    """Add the end point of `node` to the response, if it is not there yet."""
    address = end_point(broker, ctx.listener, node)
    if node != NO_LEADER and address is not None and all(known.node_id != node for known in response.node_endpoints):
        response.node_endpoints = [*response.node_endpoints, NodeEndpoint(node, *address)]
