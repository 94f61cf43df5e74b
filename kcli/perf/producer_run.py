"""A measured run of one producer, which sends as fast as possible or at a fixed rate.

The latency of a record is the time from passing it to the producer until its batch is acknowledged, as in Kafka's tool.
At a fixed rate it is also measured from the time at which the record was due, which shows a run that cannot keep up.
"""

from collections.abc import Callable, Mapping, Sequence
from math import inf
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import NetworkConfig, ProducerConfig
from kcli.client.pipeline.encoding import RECORD_OVERHEAD, Batch, Headers, MarkedRecords, merge_marks
from kcli.client.pipeline.meter import CLIENT, Measurements, Meter, timing
from kcli.client.pipeline.network import FOREVER_MS, Network
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.client.producer.partition_queue import ABANDONED
from kcli.client.producer.producer import Producer
from kcli.client.producer.sender import FailedRecords
from kcli.client.producer.txn.periodic_transactions import PeriodicTransactions
from kcli.clock import wall_clock_ms
from kcli.command_line.kafka_scripts import is_script_call
from kcli.errors import BrokerError, Failure, error_message, exception_class
from kcli.perf.model import Latencies, RunStats, SentRecords, StatsWindow
from kcli.perf.payloads import Payloads
from kcli.perf.plan import Pace
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import HEADER_SIZE, crc32c

OWN_TOPIC = "perf-test"  # the topic of runs without one; created if it is missing
NEW_TOPIC_MS = 2_000.0  # how long a new topic may take to be in all brokers' metadata
# How much is passed to the producer at a time: each call has a cost.
MAX_CHUNK = 4096
CHUNK_BYTES = 1 << 18

SAME_MOMENT_MS = 0.1  # responses that arrive within this time share one timestamp
MAX_REASONS = 10  # failure reasons that are reported one by one
STOP_TIMEOUT_MS = 2_000.0  # how long a stopped run waits for the responses to sent batches


class ProducerLoad(NamedTuple):
    """The workload of a producer benchmark: its topics, record count, payloads, rate and duration."""

    topics: Sequence[str]
    records: int
    payloads: Payloads
    throughput: float = -1.0
    warmup: int = 0
    interval_ms: float = 5_000
    headers: Headers = ()
    transactional_id: str | None = None
    transaction_ms: float = 0.0  # the duration of each transaction
    duration_ms: float = inf


class ProducerResult(NamedTuple):
    """The throughput and latency measured by a producer benchmark.

    steady           the records after the warm-up
    steady_from_due  their latencies from the time at which they were due
    stopped          why it ended early, if it did
    batch_bytes      the size of the delivered batches, after compression; 0 if the client does not report it
    client_metrics   the metrics that the client itself reports, if any; they replace `measurements`
    """

    stats: RunStats
    elapsed_ms: float
    steady: RunStats | None
    steady_elapsed_ms: float
    latencies_from_due: Latencies | None
    steady_from_due: Latencies
    sent: int
    failed: int
    started_ms: int  # since 1970
    measurements: Measurements  # empty unless the run was metered
    stopped: BaseException | None
    batch_bytes: int = 0
    client_metrics: Mapping[str, float] | None = None


class ProducerStats:
    """Collects the record counts and latencies of a producer benchmark, for any client library.

    `on_window` is called with each reporting interval's statistics, and whether it is the first after the warm-up.
    """

    def __init__(
        self,
        load: ProducerLoad,
        start_ms: float,
        *,
        on_window: Callable[[StatsWindow, bool], None],
        notice: Callable[[str], None],
        on_progress: Callable[[int, int, float], None] | None,
    ) -> None:
        self.start_ms = start_ms
        self.sent = 0
        self.failed = 0
        self._started_ms = wall_clock_ms()
        self._load = load
        self._on_window = on_window
        self._notice = notice
        self._on_progress = on_progress
        self._pace = Pace(load.throughput)
        self._total = RunStats(start_ms, load.interval_ms)
        self._steady: RunStats | None = None
        self._due = Latencies() if self._pace.limited else None
        self._steady_due = Latencies()
        self._reasons: set[str] = set()
        self._has_unreported_reasons = False

    def before_send(self, now_ms: float) -> None:
        """Begin the steady state if all records of the warm-up have been sent."""
        if self._steady is None and 0 < self._load.warmup <= self.sent:
            self._steady = RunStats(now_ms, self._load.interval_ms)

    def add_acknowledged(self, chunk: SentRecords, indexes: Sequence[int], time_ms: float) -> None:
        """Count the records of `chunk` that have these ascending indexes."""
        latency = time_ms - chunk.sent_ms
        size = chunk.bytes(indexes)
        self._total.add(latency, len(indexes), size)
        steady = self._steady if chunk.first >= self._load.warmup else None
        if steady:
            steady.add(latency, len(indexes), size)
        if self._due is not None:
            from_due_ms = time_ms - self.start_ms - self._pace.moment_ms(chunk.first)
            self._due.add_paced(from_due_ms, self._pace.moment_ms(1), indexes)
            if steady:
                self._steady_due.add_paced(from_due_ms, self._pace.moment_ms(1), indexes)

    def add_failed(self, reason: str | None) -> None:
        """Count a failed record, and report each distinct reason once. `reason` is None if the run was aborted."""
        self.failed += 1
        if reason is None or reason in self._reasons:
            return
        if len(self._reasons) < MAX_REASONS:
            self._reasons.add(reason)
            self._notice(reason)
        elif not self._has_unreported_reasons:
            self._has_unreported_reasons = True
            self._notice("Further failures are not reported.")

    def report(self, now_ms: float) -> None:
        """Report the progress and any completed interval.

        After the warm-up, intervals cover only steady-state records.
        """
        steady = self._steady
        is_first = steady is not None and not steady.windows
        steady_window = steady.close_if_due(now_ms) if steady and steady.latencies.records else None
        window = self._total.close_if_due(now_ms)
        if steady_window:
            self._on_window(steady_window, is_first)
        elif window and steady is None:
            self._on_window(window, False)
        if self._on_progress:
            self._on_progress(self._total.latencies.records, self._total.bytes, now_ms - self.start_ms)

    def finish(self, end_ms: float, stopped: BaseException | None) -> ProducerResult:
        for stats in filter(None, (self._total, self._steady)):
            stats.close(end_ms)
        return ProducerResult(
            stats=self._total,
            elapsed_ms=end_ms - self.start_ms,
            steady=self._steady,
            steady_elapsed_ms=end_ms - self._steady.start_ms if self._steady else 0.0,
            latencies_from_due=self._due,
            steady_from_due=self._steady_due,
            sent=self.sent,
            failed=self.failed,
            started_ms=self._started_ms,
            measurements={},
            stopped=stopped,
        )


class ProducerRun:
    """A producer benchmark that uses kcli's built-in producer. See `ProducerStats` for the callbacks."""

    def __init__(
        self,
        load: ProducerLoad,
        connection: Connection,
        config: ProducerConfig,
        *,
        on_window: Callable[[StatsWindow, bool], None],
        notice: Callable[[str], None],
        on_progress: Callable[[int, int, float], None] | None = None,
        metered: bool = False,
    ) -> None:
        self._on_progress = on_progress
        self._metered = metered
        self._load = load
        self._connection = connection
        self._config = config._replace(transactional_id=load.transactional_id)
        self._on_window = on_window
        self._notice = notice
        self._pace = Pace(load.throughput)
        records_per_chunk = max(config.batch_size, CHUNK_BYTES) // (load.payloads.largest + RECORD_OVERHEAD)
        self._chunk = max(1, min(MAX_CHUNK, records_per_chunk))
        self._batch_bytes = 0
        self._is_aborting = False
        self._meter: Meter | None = None
        self._brokers_failure: Failure | None = None  # set when the brokers have stopped accepting records
        self._acknowledged: list[MarkedRecords] = []  # acknowledged records that have not been counted yet
        self._acknowledged_ms = self._moment_end_ms = 0.0

    def run(self) -> ProducerResult:
        """Run the producer benchmark and return its measurements.

        Raises Failure if the benchmark cannot start; later errors are in the result.
        """
        stopped: BaseException | None = None
        network_configs = NetworkConfig.of(self._connection.configs)
        with Network(self._connection, network_configs, notice=self._notice, metered=self._metered) as self._network:
            self._network.start()
            self._now = self._network.now_ms
            self._meter = self._network.meter
            with timing(self._network.meter, "metadata wait"):
                wait_for_topics(self._network, self._load.topics, create=True)
            crc32c(b"")  # importing it must not be measured
            transactions = PeriodicTransactions(
                self._network,
                self._config,
                self._load.transaction_ms,
                failed=self._on_failed,
                delivered=self._on_delivered,
            )
            self._stats = ProducerStats(
                self._load, self._now(), on_window=self._on_window, notice=self._notice, on_progress=self._on_progress
            )
            self._last_accepted_ms = self._stats.start_ms
            try:
                with DeferredStop(self._network.wake) as transactions.producer.hold:
                    self._send(transactions)
                    sent_ms = self._now()
                    transactions.finish()
                if self._meter:
                    self._meter.add(CLIENT, "flush", self._now() - sent_ms)
            except (Failure, KeyboardInterrupt) as error:
                stopped = error
                transactions.producer.hold = None
                self._is_aborting = True
                if abort_message := transactions.abort():
                    self._notice(abort_message)
                self._network.wait_for_responses(STOP_TIMEOUT_MS)
            self._count_acknowledged()
            end_ms = self._now()
            self._measure_end_state(transactions.producer, end_ms)
        result = self._stats.finish(end_ms, stopped or self._brokers_failure)
        return result._replace(measurements=self._meter.rows if self._meter else {}, batch_bytes=self._batch_bytes)

    def _measure_end_state(self, producer: Producer, now_ms: float) -> None:
        """Record the final buffer, connection and metadata metrics, if the run is metered."""
        if self._meter:
            buffer_memory = self._config.buffer_memory
            network = self._network
            self._meter.close()
            self._meter.add(CLIENT, "buffer-total", buffer_memory)
            self._meter.add(CLIENT, "buffer-available", buffer_memory - producer.held_bytes)
            self._meter.add(CLIENT, "connections", network.connection_count)
            self._meter.add(CLIENT, "in-flight", network.in_flight)
            self._meter.add(CLIENT, "metadata-age", (now_ms - network.metadata_at) / 1000)

    # --- sending

    def _send(self, transactions: PeriodicTransactions) -> None:
        load = self._load
        pace = self._pace
        topic_index = 0
        next_ms = 0.0
        producer = transactions.producer
        records = pace.records_in(load.duration_ms, load.records)
        end_ms = self._stats.start_ms + load.duration_ms
        while self._stats.sent < records:
            if self._brokers_failure:
                raise self._brokers_failure
            if producer.hold:
                producer.hold.check()
            now_ms = self._now()
            sent = self._stats.sent
            self._stats.before_send(now_ms)
            limit = min(load.warmup, records) if sent < load.warmup else records
            count = min(self._chunk, limit - sent)
            if pace.limited:
                elapsed = now_ms - self._stats.start_ms
                due_count = pace.due(elapsed) - sent
                # Responses end a poll early: wait until enough records are due.
                if due_count < count and elapsed < next_ms:
                    producer.poll(next_ms - elapsed)
                    self._count_acknowledged()
                    continue
                count = max(1, min(count, due_count))
                next_ms = pace.next_ms(elapsed, sent + count)
            values = load.payloads.values(sent, count)
            sizes = list(map(len, values)) if load.payloads.size is None else load.payloads.size
            chunk = load.payloads.chunk(sent, values, load.headers)
            transactions.before_send(now_ms)
            topic = load.topics[topic_index % len(load.topics)]
            producer.send_chunk(topic, chunk, mark=SentRecords(now_ms, sent, sizes))
            self._stats.sent += count
            if not pace.limited:
                producer.reduce_backlog()
            transactions.after_send(now_ms)
            topic_index += 1
            if now_ms >= end_ms:
                return
        # Wait out the duration; otherwise the reported rate would exceed the target.
        while records < load.records and (remaining_ms := end_ms - self._now()) > 0:
            producer.poll(remaining_ms)

    # --- results

    def _on_delivered(self, topic: str, partition: int, batch: Batch) -> None:
        now_ms = self._last_accepted_ms = self._now()
        self._batch_bytes += batch.size
        if self._meter:
            self._meter.delivered(topic, batch.count, batch.size, HEADER_SIZE + batch.plain_size)
        if now_ms >= self._moment_end_ms:
            self._count_acknowledged()
            self._acknowledged_ms = now_ms
            self._moment_end_ms = self._now() + SAME_MOMENT_MS  # this batch had arrived before the counting
        self._acknowledged += batch.marks

    def _count_acknowledged(self) -> None:
        """Add the newly acknowledged records to the statistics, all with the same acknowledgement time."""
        for chunk, indexes in merge_marks(self._acknowledged):
            assert isinstance(chunk, SentRecords), "every record is sent with one"
            self._stats.add_acknowledged(chunk, indexes, self._acknowledged_ms)
        if self._acknowledged:
            self._acknowledged.clear()
            self._stats.report(self._acknowledged_ms)

    def _on_failed(self, failed: FailedRecords) -> None:
        if self._meter:
            self._meter.failed(failed.topic, len(failed.records))
        if self._brokers_failure:
            self._stats.failed += len(failed.records)
            return
        self._brokers_failure = brokers_failure(failed, self._now() - self._last_accepted_ms, self._config.delivery_ms)
        prefix = f"{exception_class(failed.error)}: " if is_script_call() else ""
        for _, _, reason in failed.records:
            self._stats.add_failed(None if self._is_aborting and reason == ABANDONED else prefix + reason)


def brokers_failure(failed: FailedRecords, stalled_ms: float, limit_ms: int) -> Failure | None:
    """Return a Failure if the records timed out and no broker has accepted a record for `limit_ms`; otherwise None."""
    if failed.error != ErrorCode.REQUEST_TIMED_OUT or stalled_ms < limit_ms:
        return None
    return delivery_timeout_failure(limit_ms)


def delivery_timeout_failure(limit_ms: int) -> Failure:
    return Failure(
        f"No broker has accepted a record for {limit_ms} ms (delivery.timeout.ms): the run ends here",
        "Are the brokers running? Try 'kcli cluster status'.",
    )


def wait_for_topics(network: Network, topics: Sequence[str], *, create: bool = False) -> None:
    """Wait until all topics are in the metadata. Raises Failure if a topic does not exist.

    create  let brokers create missing topics, if auto.create.topics.enable allows it
    """
    network.keep_metadata_of(topics)
    start_ms = network.now_ms()
    missing = list[str]()
    while True:
        views = {name: network.topology.topics.get(name) for name in topics}
        if all(view and view.leaders for view in views.values()):
            for name in missing:
                network.notice(f"Topic {name} did not exist and was created.")
            return
        waited_ms = network.now_ms() - start_ms
        unknown = [name for name, view in views.items() if view and view.error == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
        if unknown and create and not missing:
            missing = unknown
            network.keep_metadata_of(topics, create=True)
        if unknown and waited_ms > NEW_TOPIC_MS:
            command = ("topics", "--create", "--topic", unknown[0])
            raise Failure(f"Topic {unknown[0]} does not exist", "Create it with:", command=command)
        errors = [
            (name, view.error)
            for name, view in views.items()
            if view and view.error not in (0, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        ]
        if errors and waited_ms > NEW_TOPIC_MS:
            name, error = errors[0]
            raise BrokerError(error, f"Topic {name}: {error_message(error)}")
        if waited_ms > network.configs.request_timeout_ms:
            raise Failure("The brokers report no leader for the topic", "Are they running? Try 'kcli cluster status'.")
        network.refresh_metadata()
        network.poll(min(FOREVER_MS, network.configs.retry_backoff_ms))
