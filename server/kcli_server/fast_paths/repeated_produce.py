"""A fast path for Produce requests that differ from an earlier request on their connection only in their records.

It caches everything about the earlier request except its batch: the partition, the acks, and the bytes of the response.
Requests received together are staged and responded to together. This skips decoding the request, the handler, and
encoding the response; `Partition.stage` checks and stages each batch, as it does for the handler. Conditions: one
partition, acks 1 or all, no transaction, a version since Kafka 2.1, and a topic that keeps the producer's compression.

A batch that is rejected or has to wait is left to the normal path, `handlers/produce`, as are all later batches.

Requests that wait for replicas time out in the order in which they arrived, so one timer is enough for all of them.
"""

import asyncio
from collections import deque
from itertools import takewhile
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import INTERNAL_TOPICS, LeaderEpoch
from kcli_protocol.messages.produce import ProduceRequest
from kcli_protocol.records.batch import ATTRIBUTES_AT, HEADER_SIZE, TRANSACTIONAL
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.delayed_produce import ALL, RECORDS_PER_TURN, replication_error
from kcli_server.broker.partitions.partition import Partition
from kcli_server.fast_paths.produce_request_pattern import Run
from kcli_server.fast_paths.produce_response_template import ProduceResponseTemplate
from kcli_server.log.appendable_log import Appended
from kcli_server.log.producer_state_manager import CLIENT
from kcli_server.net.service import AfterWrite, Bytes, Settled

FIRST_VERSION = 7  # earlier versions reject zstd, and may lack the log start offset in the response
FIRST_ID_VERSION = 13


class RepeatedProduce:
    def __init__(
        self, broker: Broker, version: int, request: ProduceRequest, topic: str | UUID, partition: Partition
    ) -> None:
        """Create a handler for repeats of this Produce request. `topic` is the topic name or id that it uses."""
        requested = request.topic_data[0]
        self._topic = topic
        self._partition = partition
        self._response_template = ProduceResponseTemplate(version, requested.name, requested.topic_id, partition.index)
        self._all = request.acks == ALL
        self._clock = broker.clock
        self._rejected_batches = broker.rejected_batches
        self._served = broker.request_metrics.of_api("produce", version)
        self._timeout_s = max(request.timeout_ms, 0) / 1000
        self._waiting: deque[ProducedRun] = deque()
        self._timer: asyncio.TimerHandle | None = None
        self._loop = asyncio.get_running_loop()  # kept, because get_running_loop reads the process id each time

    @staticmethod
    def of(broker: Broker, version: int, request: ProduceRequest) -> RepeatedProduce | None:
        """Return a handler for repetitions of this single-partition request, or None if they need the normal path."""
        if version < FIRST_VERSION or request.acks not in (ALL, 1) or request.transactional_id is not None:
            return None
        requested = request.topic_data[0]
        topic = requested.topic_id if version >= FIRST_ID_VERSION else requested.name
        try:
            partition = broker.partition(topic, requested.partition_data[0].index)
        except Rejected:
            return None
        if partition.leader is None or partition.topic in INTERNAL_TOPICS:
            return None
        return RepeatedProduce(broker, version, request, topic, partition)

    @property
    def closed(self) -> bool:
        """Whether this handler is unusable, because this node no longer leads the partition."""
        return self._partition.leader is None

    def stage(self, received: memoryview, run: Run) -> ProducedRun | None:
        """Buffer the batches of consecutive Produce requests for appending to the log.

        Stops at the first batch that needs the normal path, such as a transactional batch. Returns None if no batch was
        buffered.
        """
        partition = self._partition
        log = self._partition.log
        began_ms = self._clock.now_ms()
        if partition.leader is None or log.configs.compression_type != "producer":
            return None
        has_rejected_batches = self._rejected_batches.has_recent()
        end_of_turn = log.leo + RECORDS_PER_TURN
        batches: list[Appended] = []
        next_offset = 0
        timestamp_ms = self._clock.timestamp_ms()
        for _, begin, end in run:
            records = received[begin:end]
            is_transactional = end - begin >= HEADER_SIZE and records[ATTRIBUTES_AT] & TRANSACTIONAL
            if is_transactional or log.roll_needs_sync(end - begin) or log.leo >= end_of_turn:
                break
            try:
                if has_rejected_batches:
                    self._rejected_batches.check(self._topic, partition.index, records, log.producers)
                appended = partition.stage(records, self._all, CLIENT, timestamp_ms, counts_rejection=False)
            except Rejected:
                break
            if not isinstance(appended, Appended):
                break
            batches.append(appended)
            if appended.last_offset >= next_offset:  # a duplicate has an earlier offset
                next_offset = appended.last_offset + 1
        return ProducedRun(self, run, batches, next_offset, partition.leader_epoch, began_ms) if batches else None

    def settle(self, produced: ProducedRun) -> Settled:
        partition = self._partition
        produced.written_ms = self._clock.now_ms()
        if partition.log.failed:
            return self._failed(produced, ErrorCode.KAFKA_STORAGE_ERROR)
        if not self._all or partition.hw >= produced.next_offset:
            return self._done(produced)
        loop = self._loop
        produced.response = loop.create_future()
        produced.deadline = loop.time() + self._timeout_s
        self._waiting.append(produced)
        if self._timer is None:
            self._timer = loop.call_at(produced.deadline, self._time_out, produced.deadline)
        partition.high_watermark_waiters.wait(produced.next_offset, produced.on_replicated)
        return produced.response

    def replicated(self, produced: ProducedRun) -> Bytes:
        """Encode the responses to Produce requests whose wait for replication has succeeded, failed or timed out."""
        waiting = self._waiting
        partition = self._partition
        while waiting and (waiting[0] is produced or waiting[0].has_response):
            waiting.popleft()
        code = replication_error(partition, produced.leader_epoch, produced.next_offset)
        if code is ErrorCode.NONE:
            return self._done(produced)
        if code is not ErrorCode.REQUEST_TIMED_OUT:
            return self._failed(produced, code)
        committed = len(list(takewhile(lambda appended: appended.last_offset < partition.hw, produced.batches)))
        return self._done(produced, committed) + self._failed(produced, code, committed)

    def _done(self, produced: ProducedRun, count: int | None = None) -> Bytes:
        """Encode successful Produce responses for the first `count` requests in `produced` (None: for all)."""
        batches = produced.batches[:count]
        self._record_request_times(produced, len(batches))
        return [self._response_template.done(produced.run, batches)]

    def _failed(self, produced: ProducedRun, code: ErrorCode, since: int = 0) -> Bytes:
        """Encode Produce responses with the error `code` for the requests in `produced` from index `since` on."""
        failed = produced.run[since : len(produced.batches)]
        served = self._served
        self._record_request_times(produced, len(failed))
        served.failed += len(failed)
        served.errors[code] += len(failed)
        return [self._response_template.failed(correlation_id, code) for correlation_id, _, _ in failed]

    def _record_request_times(self, produced: ProducedRun, requests: int) -> None:
        written_ms = produced.written_ms
        waited_ms = self._clock.now_ms() - written_ms if self._all else 0
        self._served.count_requests(requests, written_ms - produced.began_ms, waited_ms)

    def _time_out(self, due: float) -> None:
        waiting = self._waiting
        self._timer = None
        while waiting and waiting[0].deadline <= due:
            produced = waiting[0]
            self._partition.high_watermark_waiters.forget(produced.on_replicated)
            produced.on_replicated()
        if waiting:
            self._timer = self._loop.call_at(waiting[0].deadline, self._time_out, waiting[0].deadline)


class ProducedRun(AfterWrite[Settled]):
    """Consecutive Produce requests whose batches are appended to the log together, and their pending responses."""

    __slots__ = (
        "batches",
        "began_ms",
        "deadline",
        "handler",
        "leader_epoch",
        "next_offset",
        "response",
        "run",
        "written_ms",
    )

    def __init__(
        self,
        handler: RepeatedProduce,
        run: Run,
        batches: list[Appended],
        next_offset: int,
        leader_epoch: LeaderEpoch,
        began_ms: int,
    ) -> None:
        """Track the first `len(batches)` requests in `run`; the batches of the remaining requests were not appended."""
        self.handler = handler
        self.run = run
        self.leader_epoch = leader_epoch
        self.batches = batches
        self.next_offset = next_offset
        self.began_ms = began_ms
        self.response: asyncio.Future[Bytes]
        self.deadline: float
        self.written_ms: int

    def settle(self) -> Settled:
        return self.handler.settle(self)

    @property
    def has_response(self) -> bool:
        return self.response.done()

    def on_replicated(self) -> None:
        if not self.response.done():  # it is done if the waiting task was cancelled
            self.response.set_result(self.handler.replicated(self))
