"""A measured run of one consumer: how many records it reads, and how many bytes of keys and values.

It reads partitions directly, or as a member of a group and then commits what it has read. Every record is created with
its key, value, headers, timestamp and offset, and passed to a function, as a consumer passes it to an application. With
`count_only` records are counted in the fetched batches instead.
"""

from collections.abc import Callable, Mapping
from math import inf
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.consumer.fetched_counts import record_bytes
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_reader import GroupReader
from kcli.client.consumer.topic_subscription import Subscription, TopicSelection
from kcli.client.pipeline.client_configs import FetchConfig, NetworkConfig
from kcli.client.pipeline.encoding import OpenBatch
from kcli.client.pipeline.meter import CLIENT, Measurements
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.clock import wall_clock_ms
from kcli.errors import Failure
from kcli.perf.model import Latencies, StatsWindow
from kcli_protocol.records import fast_reader
from kcli_protocol.records.batch import NONE, crc32c, header
from kcli_protocol.special_timestamps import EARLIEST, LATEST

MAX_WAIT_MS = 500.0
POLL_RECORDS = 500  # records in a poll of Kafka's consumer: its tool counts whole polls
JOIN_MS = 5_000.0  # the minimum time for joining the group, whatever the task's timeout is


class ConsumerTask(NamedTuple):
    """What a consumer benchmark reads; `timeout_ms` is the longest wait for records."""

    selection: TopicSelection
    records: int
    timeout_ms: float
    interval_ms: float
    from_latest: bool = False
    group: GroupConfig | None = None
    count_only: bool = False
    duration_ms: float = inf


class ConsumerResult(NamedTuple):
    """The result of a consumer benchmark.

    batches         None if the client does not report them
    joined_ms       the time from the start until the consumer had partitions
    timed_out       whether no records came for too long
    waits           for each record, the time from the start of the poll until it arrived
    client_metrics  the client library's own metrics, if it has any, instead of `measurements`
    """

    records: int
    bytes: int
    batches: int | None
    elapsed_ms: float
    joined_ms: float
    windows: list[StatsWindow]
    timed_out: bool
    started_ms: int  # since the epoch
    measurements: Measurements  # empty without --print-metrics
    stopped: BaseException | None
    count_only: bool
    waits: Latencies
    last_record_ms: float
    client_metrics: Mapping[str, float] | None = None


class ConsumerStats:
    """Collects the statistics of a consumer benchmark and decides when it ends. Timing starts at construction.

    `on_window` is called with each reporting interval, the totals so far, and the interval's time spent joining the
    group.
    """

    def __init__(
        self,
        task: ConsumerTask,
        now_ms: Callable[[], float],
        *,
        on_window: Callable[[StatsWindow, int, int, int], None],
        on_progress: Callable[[int, int, float], None],
    ) -> None:
        self._task = task
        self._now_ms = now_ms
        self._on_window = on_window
        self._on_progress = on_progress
        self._started_ms = wall_clock_ms()
        self._start_ms = now_ms()
        self._end_ms = self._start_ms + task.duration_ms
        # Joining a group does not count as a wait for records.
        self._deadline_ms = self._start_ms + (max(task.timeout_ms, JOIN_MS) if task.group else task.timeout_ms)
        self._poll_start_ms = self._start_ms
        self._window_start_ms = self._start_ms
        self._records = 0
        self._bytes = 0
        self._reported = (0, 0)
        self._joined_ms = 0.0
        self._joined_reported_ms = 0.0
        self._last_record_ms = 0.0
        self._windows: list[StatsWindow] = []
        self._waits = Latencies()
        self._timed_out = False

    @property
    def missing_records(self) -> int:
        return self._task.records - self._records

    @property
    def is_over(self) -> bool:
        """Whether there are enough records, the time is over, or no records have come for too long."""
        return self.missing_records <= 0 or self._timed_out or self._now_ms() >= self._end_ms

    @property
    def wait_ms(self) -> float:
        """How long the next poll may wait for records."""
        return max(min(min(self._deadline_ms, self._end_ms) - self._now_ms(), MAX_WAIT_MS), 0)

    def on_assigned(self) -> None:
        """Note that the consumer has partitions. Only the first call counts."""
        if not self._joined_ms:
            self._restart_wait()
            self._joined_ms = self._poll_start_ms - self._start_ms

    def add_poll(self, records: int, size: int) -> None:
        """Count the result of a poll, which may be empty."""
        now_ms = self._now_ms()
        if not records:
            self._timed_out = self._deadline_ms <= now_ms < self._end_ms
            return
        self._records += records
        self._bytes += size
        self._waits.add(now_ms - self._poll_start_ms, records)
        if now_ms - self._window_start_ms >= self._task.interval_ms:
            self._report_window(now_ms)
        self._restart_wait()
        self._last_record_ms = now_ms - self._start_ms
        self._on_progress(self._records, self._bytes, self._last_record_ms)

    def finish(self, end_ms: float, stopped: BaseException | None) -> ConsumerResult:
        return ConsumerResult(
            records=self._records,
            bytes=self._bytes,
            batches=None,
            elapsed_ms=end_ms - self._start_ms,
            joined_ms=self._joined_ms,
            windows=[*self._windows, self._window(end_ms)],
            timed_out=self._timed_out,
            started_ms=self._started_ms,
            measurements={},
            stopped=stopped,
            count_only=self._task.count_only,
            waits=self._waits,
            last_record_ms=self._last_record_ms,
        )

    def _restart_wait(self) -> None:
        self._poll_start_ms = self._now_ms()
        self._deadline_ms = self._poll_start_ms + self._task.timeout_ms

    def _window(self, now_ms: float) -> StatsWindow:
        records_before, bytes_before = self._reported
        start_ms = self._window_start_ms - self._start_ms
        return StatsWindow(
            start_ms=start_ms,
            elapsed_ms=now_ms - self._window_start_ms,
            records=self._records - records_before,
            bytes=self._bytes - bytes_before,
            total_ms=0.0,
            max_ms=0.0,
        )

    def _report_window(self, now_ms: float) -> None:
        window = self._window(now_ms)
        self._windows.append(window)
        joined_ms = int(self._joined_ms - self._joined_reported_ms)
        self._joined_reported_ms = self._joined_ms
        self._on_window(window, self._records, self._bytes, joined_ms)
        self._window_start_ms = now_ms
        self._reported = (self._records, self._bytes)


class ConsumerRun:
    """One run with kcli's consumer. `ConsumerStats` describes the callbacks."""

    def __init__(
        self,
        task: ConsumerTask,
        connection: Connection,
        configs: FetchConfig,
        *,
        on_window: Callable[[StatsWindow, int, int, int], None],
        notice: Callable[[str], None],
        on_progress: Callable[[int, int, float], None],
        metered: bool = False,
    ) -> None:
        self._metered = metered
        self._task = task
        self._connection = connection
        self._config = configs
        self._on_window = on_window
        self._notice = notice
        self._on_progress = on_progress
        self._batches = 0
        self._end_ms = 0.0

    def run(self) -> ConsumerResult:
        """Run the benchmark. Raises Failure if it cannot start; later errors are in the result."""
        stopped: BaseException | None = None
        network_configs = NetworkConfig.of(self._connection.configs)
        with Network(self._connection, network_configs, notice=self._notice, metered=self._metered) as self._network:
            self._network.start()
            self._load_libraries()
            self._stats = ConsumerStats(
                self._task, self._network.now_ms, on_window=self._on_window, on_progress=self._on_progress
            )
            try:
                self._read()
            except (Failure, KeyboardInterrupt) as error:
                stopped = error
            if self._network.meter:
                self._network.meter.set(CLIENT, "connections", self._network.connection_count)
                self._network.meter.close()
            result = self._stats.finish(self._end_ms or self._network.now_ms(), stopped)
        meter = self._network.meter
        return result._replace(batches=self._batches, measurements=meter.rows if meter else {})

    def _load_libraries(self) -> None:
        """Load the CRC and record decoding libraries now, so that their import time is not part of the benchmark."""
        crc32c(b"")
        fast_reader.postpone_rest_of_aiokafka()
        if not self._task.count_only:
            batch = memoryview(b"".join(OpenBatch(0).close(NONE).pieces()))
            list(fast_reader.record_lists_of_batch(batch, header(batch)))

    def _read(self) -> None:
        """Read until there are enough records, the time is over, or no records come for too long."""
        network = self._network
        task = self._task
        fetcher = Fetcher(network, self._config)
        if task.group is None:
            start_offset: int = LATEST if task.from_latest else EARLIEST
            self._read_from(
                fetcher, Subscription(network, fetcher, task.selection, lambda k: dict.fromkeys(k, start_offset))
            )
            return
        with DeferredStop(network.wake) as stop:
            member = GroupReader(network, fetcher, task.selection, task.group)
            try:
                self._read_from(fetcher, member, stop)
            finally:
                self._end_ms = network.now_ms()
                if network.meter:
                    network.meter.set(CLIENT, "assigned", member.partition_count)
                member.leave()

    def _read_from(
        self, fetcher: Fetcher, source: Subscription | GroupReader, stop: DeferredStop | None = None
    ) -> None:
        stats = self._stats
        receive = None if self._task.count_only else record_bytes
        while not stats.is_over:
            if stop:
                stop.check()
            source.discover()
            if source.seen:
                stats.on_assigned()
            polls = -(-stats.missing_records // POLL_RECORDS)
            wait_ms = max(min(stats.wait_ms, source.wait_ms), 0)
            count, _ = fetcher.count_records(wait_ms, polls * POLL_RECORDS, receive)
            self._batches += count.batches
            stats.add_poll(count.records, count.bytes)
