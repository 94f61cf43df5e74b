"""Produces and consumes at the same time, and measures how long records take from sending to reading.

Each value begins with the time at which it was sent, so one clock measures both ends. Producer and consumer have
separate connections: a broker responds to requests in order, and a fetch may wait for long.
"""

import struct
import time
from collections.abc import Callable
from math import inf
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import FetchConfig, NetworkConfig, ProducerConfig
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.client.pipeline.encoding import RECORD_OVERHEAD, Batch, RecordChunk
from kcli.client.pipeline.network import Network
from kcli.client.producer.producer import Producer
from kcli.client.producer.sender import FailedRecords
from kcli.errors import Failure
from kcli.perf.model import Latencies, RunStats, SentRecords, StatsWindow
from kcli.perf.payloads import random_letters
from kcli.perf.plan import Pace
from kcli.perf.producer_run import brokers_failure, wait_for_topics
from kcli_protocol.records.batch import crc32c
from kcli_protocol.special_timestamps import LATEST

STAMP = struct.Struct(">q")
STEP_MS = 1.0  # how long to wait for one side before checking the other
MAX_CHUNK = 1024
QUIET_MS = 10_000.0  # how long to wait for missing records


class ProduceAndConsumeResult(NamedTuple):
    """The result of a benchmark that produces records and consumes them at the same time.

    written  the acknowledged records
    read     the end-to-end latencies
    foreign  the records from other producers
    """

    written: RunStats
    read: Latencies
    elapsed_ms: float
    sent: int
    failed: int
    foreign: int
    stopped: BaseException | None


class ProduceAndConsumeRun:
    """A run that produces records and reads them back.

    `on_window` receives the producer's statistics for each interval, and `on_progress` the totals consumed so far.
    """

    def __init__(
        self,
        topic: str,
        size: int,
        connection: Connection,
        producer: ProducerConfig,
        fetch: FetchConfig,
        *,
        interval_ms: float,
        on_window: Callable[[StatsWindow], None],
        notice: Callable[[str], None],
        on_progress: Callable[[int, int, float], None],
    ) -> None:
        self._on_progress = on_progress
        self._topic = topic
        self._size = max(size, STAMP.size)
        self._connection = connection
        self._configs = producer
        self._fetch = fetch
        self._interval_ms = interval_ms
        self._on_window = on_window
        self._notice = notice
        self._filler = random_letters(self._size).values(0, 1)[0][STAMP.size :]
        self._read = Latencies()
        self._sent = self._foreign = self._failed = 0
        self._brokers_failure: Failure | None = None

    def run(self, count: int, throughput: float, duration_ms: float = inf) -> ProduceAndConsumeResult:
        """Write `count` records, or as many as there is time for, while reading them back.

        Raises Failure if it cannot start; later errors are in the result.
        """
        stopped: BaseException | None = None
        network_configs = NetworkConfig.of(self._connection.configs)
        with (
            Network(self._connection, network_configs, notice=self._notice) as self._network,
            Network(self._connection, network_configs, notice=self._notice) as reader_network,
        ):
            for network in (self._network, reader_network):
                network.start()
                wait_for_topics(network, [self._topic], create=True)
            crc32c(b"")
            producer = Producer(self._network, self._configs, failed=self._on_failed, delivered=self._on_delivered)
            fetcher = Fetcher(reader_network, self._fetch)
            partitions = [
                TopicPartition(self._topic, index) for index in reader_network.topology.topics[self._topic].leaders
            ]
            fetcher.assign(
                {
                    partition: listed.offset
                    for partition, listed in fetcher.look_up_offsets(dict.fromkeys(partitions, LATEST)).items()
                }
            )
            self._stats = RunStats(self._network.now_ms(), self._interval_ms)
            self._last_accepted_ms = self._stats.start_ms
            try:
                self._produce_and_consume(producer, fetcher, count, Pace(throughput), duration_ms)
            except (Failure, KeyboardInterrupt) as error:
                stopped = error
            end_ms = self._network.now_ms()
            self._stats.close(end_ms)
        return ProduceAndConsumeResult(
            written=self._stats,
            read=self._read,
            elapsed_ms=end_ms - self._stats.start_ms,
            sent=self._sent,
            failed=self._failed,
            foreign=self._foreign,
            stopped=stopped,
        )

    def _produce_and_consume(
        self, producer: Producer, fetcher: Fetcher, count: int, pace: Pace, duration_ms: float
    ) -> None:
        now_ms = self._network.now_ms
        max_count = count
        count = pace.records_in(duration_ms, count)
        chunk = max(1, min(MAX_CHUNK, self._configs.batch_size // (self._size + RECORD_OVERHEAD)))
        deadline_ms = now_ms() + QUIET_MS
        # Records may be read before they are acknowledged.
        while self._read.records + self._failed < count or producer.has_pending:
            if self._brokers_failure:
                raise self._brokers_failure
            elapsed_ms = now_ms() - self._stats.start_ms
            due_count = min(count, pace.due(elapsed_ms)) - self._sent if pace.limited else count - self._sent
            if due_count > 0:
                size = min(due_count, chunk)
                value = STAMP.pack(time.monotonic_ns()) + self._filler
                mark = SentRecords(now_ms(), self._sent, self._size)
                producer.send_chunk(self._topic, RecordChunk([value] * size), mark=mark)
                self._sent += size
            if elapsed_ms >= duration_ms:
                count = self._sent
            producer.poll(0)
            read_before = self._read.records
            blocks, _ = fetcher.poll(0.0 if due_count > chunk else STEP_MS)
            for block in blocks:
                self._on_batch(block)
            if self._read.records > read_before:
                self._on_progress(self._read.records, self._read.records * self._size, now_ms() - self._stats.start_ms)
            if self._read.records > read_before or self._sent < count or producer.has_pending:
                deadline_ms = now_ms() + QUIET_MS
            elif now_ms() > deadline_ms:
                raise Failure(f"{count - self._read.records - self._failed} records were sent but not read back")
        # Wait out the duration; otherwise the reported rate would exceed the target.
        while count < max_count and (remaining_ms := self._stats.start_ms + duration_ms - now_ms()) > 0:
            producer.poll(remaining_ms)

    def _on_batch(self, batch: FetchedBatch) -> None:
        now_ns = time.monotonic_ns()
        stamps: dict[bytes, int] = {}
        for value in batch.values():
            if value is None or len(value) != self._size or value[STAMP.size :] != self._filler:
                self._foreign += 1
            else:
                stamp = value[: STAMP.size]
                stamps[stamp] = stamps.get(stamp, 0) + 1
        for stamp, count in stamps.items():
            self._read.add((now_ns - STAMP.unpack(stamp)[0]) / 1e6, count)

    def _on_delivered(self, topic: str, partition: int, batch: Batch) -> None:
        now_ms = self._last_accepted_ms = self._network.now_ms()
        for chunk, indexes in batch.marks:
            assert isinstance(chunk, SentRecords), "every record is sent with one"
            self._stats.add(now_ms - chunk.sent_ms, len(indexes), chunk.bytes(indexes))
        window = self._stats.close_if_due(now_ms)
        if window:
            self._on_window(window)

    def _on_failed(self, failed: FailedRecords) -> None:
        if not self._failed:
            self._notice(failed.records[0][2])
        waited_ms = self._network.now_ms() - self._last_accepted_ms
        self._brokers_failure = self._brokers_failure or brokers_failure(failed, waited_ms, self._configs.delivery_ms)
        self._failed += len(failed.records)
