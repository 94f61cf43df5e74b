"""A measured run of kafka-python's producer. As in an application, each record has a separate call and callback."""

import time
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import wait
from functools import partial

from kafka.errors import KafkaError, MessageSizeTooLargeError

from kcli.client.connection import Connection
from kcli.client.kafka_python import KafkaProducer, call_in_thread
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.client.producer.txn.periodic_transactions import ABORTED
from kcli.errors import Failure
from kcli.perf.kafka_python.common import check_cluster, client_metrics, error_text, errors_as_failures, now_ms
from kcli.perf.kafka_python.configs import Arguments
from kcli.perf.model import SentRecords, StatsWindow
from kcli.perf.plan import MIN_PAUSE_MS, Pace
from kcli.perf.producer_run import (
    CHUNK_BYTES,
    MAX_CHUNK,
    STOP_TIMEOUT_MS,
    ProducerLoad,
    ProducerResult,
    ProducerStats,
    delivery_timeout_failure,
)

# Since 2.2, kafka-python has no buffer.memory. The run applies that limit, and counts this much for a record's future.
FUTURE_BYTES = 1024
CHECK_MS = 50.0  # how often a waiting run counts responses and checks for signals


class KafkaPythonProducerRun:
    """A producer benchmark that sends its records with kafka-python. See `ProducerStats` for the callbacks."""

    def __init__(
        self,
        load: ProducerLoad,
        connection: Connection,
        config: ProducerConfig,
        arguments: Arguments,
        *,
        on_window: Callable[[StatsWindow, bool], None],
        notice: Callable[[str], None],
        on_progress: Callable[[int, int, float], None],
        metered: bool,
    ) -> None:
        self._load = load
        self._headers = list(load.headers)
        self._connection = connection
        self._arguments = arguments | ({"transactional_id": load.transactional_id} if load.transactional_id else {})
        self._new_stats = partial(ProducerStats, load, on_window=on_window, notice=notice, on_progress=on_progress)
        self._notice = notice
        self._metered = metered
        self._delivery_ms = config.delivery_ms
        self._max_pending = max(1, config.buffer_memory // (load.payloads.largest + FUTURE_BYTES))
        self._pending = 0
        # The producer's thread appends each record, the time of its response, and its metadata or its error.
        self._responses = deque[tuple[SentRecords, float, object]]()
        self._waiting_since_ms: float | None = None  # for the next acknowledgement
        self._transaction_start_ms: float | None = None
        self._stop = DeferredStop(wake=lambda: None)

    def run(self) -> ProducerResult:
        """Run the measurement. Raises Failure if the run cannot start; later errors are in the result."""
        check_cluster(self._connection, self._load.topics, create=True, notice=self._notice)
        with errors_as_failures():
            self._producer = KafkaProducer(**self._arguments)
            try:
                for topic in self._load.topics:
                    self._producer.partitions_for(topic)
                if self._load.transactional_id:
                    self._producer.init_transactions()
                return self._measure()
            finally:
                self._producer.close(timeout=0)

    def _measure(self) -> ProducerResult:
        self._stats = self._new_stats(now_ms())
        stopped: BaseException | None = None
        try:
            with self._stop, errors_as_failures():
                self._send_all()
                self._flush_and_commit()
        except (Failure, KeyboardInterrupt) as error:
            stopped = error
            self._abort()
        self._count_responses()
        result = self._stats.finish(now_ms(), stopped)
        return result._replace(client_metrics=client_metrics(self._producer) if self._metered else None)

    def _records(self, total: int) -> Iterator[tuple[bytes | None, bytes]]:
        """The keys and values, which are generated in chunks."""
        payloads = self._load.payloads
        chunk_records = max(1, min(MAX_CHUNK, CHUNK_BYTES // max(payloads.largest, 1)))
        for first in range(0, total, chunk_records):
            count = min(chunk_records, total - first)
            values = payloads.values(first, count)
            yield from zip(payloads.keys(first, count) if payloads.keys else [None] * count, values, strict=True)

    def _send_all(self) -> None:
        load = self._load
        stats = self._stats
        pace = Pace(load.throughput)
        total = pace.records_in(load.duration_ms, load.records)
        end_ms = stats.start_ms + load.duration_ms
        for index, (key, value) in enumerate(self._records(total)):
            self._wait_until(stats.start_ms + pace.moment_ms(index) if pace.limited else 0.0)
            sent_ms = now_ms()
            if load.transactional_id and self._transaction_start_ms is None:
                self._producer.begin_transaction()
                self._transaction_start_ms = sent_ms
            stats.before_send(sent_ms)
            self._send(SentRecords(sent_ms, index, len(value)), key, value)
            if self._transaction_start_ms is not None and sent_ms - self._transaction_start_ms >= load.transaction_ms:
                self._flush_and_commit()
            if sent_ms >= end_ms:
                return
        if total < load.records:  # without the time after the last record, the throughput would exceed the pace
            self._wait_until(end_ms)

    def _send(self, record: SentRecords, key: bytes | None, value: bytes) -> None:
        topics = self._load.topics
        self._stats.sent += 1
        try:
            future = self._producer.send(topics[record.first % len(topics)], value, key, self._headers)
        except MessageSizeTooLargeError as error:
            self._stats.add_failed(error_text(error))
            return
        future.add_both(self._on_response, record)
        self._pending += 1
        if self._waiting_since_ms is None:
            self._waiting_since_ms = record.sent_ms

    def _on_response(self, record: SentRecords, outcome: object) -> None:
        self._responses.append((record, now_ms(), outcome))

    def _count_responses(self) -> None:
        time_ms = None
        while self._responses:
            record, time_ms, outcome = self._responses.popleft()
            self._pending -= 1
            if isinstance(outcome, BaseException):
                self._stats.add_failed(error_text(outcome))
            else:
                self._stats.add_acknowledged(record, (0,), time_ms)
                self._waiting_since_ms = time_ms if self._pending else None
        if time_ms is not None:
            self._stats.report(time_ms)

    def _check_progress(self) -> None:
        """Add newly acknowledged records to the statistics, and check that the benchmark can continue.

        Raises Stopped after a signal, and Failure if no record is acknowledged within the delivery timeout.
        """
        self._stop.check()
        self._count_responses()
        if self._waiting_since_ms is not None and now_ms() - self._waiting_since_ms > self._delivery_ms:
            raise delivery_timeout_failure(self._delivery_ms)

    def _wait_until(self, time_ms: float) -> None:
        """Wait until this time has come, and the producer has room for a record."""
        self._check_progress()
        while (remaining_ms := time_ms - now_ms()) > 0 or self._pending >= self._max_pending:
            time.sleep(min(max(remaining_ms, MIN_PAUSE_MS), CHECK_MS) / 1000)
            self._check_progress()

    def _flush_and_commit(self) -> None:
        self._wait_for(self._producer.flush)
        if self._transaction_start_ms is not None:
            self._waiting_since_ms = now_ms()
            self._wait_for(self._producer.commit_transaction)
            self._waiting_since_ms = None
            self._transaction_start_ms = None

    def _wait_for(self, call: Callable[[], object]) -> None:
        future = call_in_thread(call)
        while wait([future], timeout=CHECK_MS / 1000).not_done:
            self._check_progress()
        self._count_responses()
        future.result()

    def _abort(self) -> None:
        """Wait briefly for the responses to the records that were sent, and abort the open transaction."""
        wait([call_in_thread(self._producer.flush)], timeout=STOP_TIMEOUT_MS / 1000)
        if self._transaction_start_ms is None:
            return
        try:
            call_in_thread(self._producer.abort_transaction).result(timeout=STOP_TIMEOUT_MS / 1000)
        except TimeoutError:
            self._notice("The open transaction could not be aborted: the brokers did not respond.")
        except KafkaError as error:
            self._notice(f"The open transaction could not be aborted: {error_text(error)}")
        else:
            self._notice(ABORTED)
