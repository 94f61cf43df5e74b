"""A measured run of one consumer: how many records it reads, and how many bytes of keys and values.

It reads partitions directly, or as a member of a group and then commits what it has read. Every record is created with
its key, value, headers, timestamp and offset, and passed to a function, as a consumer passes it to an application. With
`count_only` records are counted in the fetched batches instead.
"""

from collections.abc import Callable
from math import inf
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.consumer.fetched_counts import record_bytes
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.consumer.group.group_reader import GroupReader
from kcli.client.consumer.group.group_settings import GroupSettings
from kcli.client.consumer.topic_subscription import Subscription, TopicSelection
from kcli.client.pipeline.client_settings import FetchSettings, NetworkSettings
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
JOIN_MS = 5_000.0  # the minimum time for joining the group, whatever the task's time-out is


class ConsumerTask(NamedTuple):
    """What to read; `timeout_ms` is the longest wait for records."""

    selection: TopicSelection
    records: int
    timeout_ms: float
    interval_ms: float
    from_latest: bool = False
    group: GroupSettings | None = None
    count_only: bool = False
    duration_ms: float = inf


class ConsumerResult(NamedTuple):
    """The result of a run.

    joined_ms  when the partitions were known
    timed_out  whether no records came for too long
    waits      for each record, the time from asking for more records until it was there
    """

    records: int
    bytes: int
    batches: int
    elapsed_ms: float
    joined_ms: float
    windows: list[StatsWindow]
    timed_out: bool
    started_ms: int  # since 1970
    measurements: Measurements  # empty without --print-metrics
    stopped: BaseException | None
    count_only: bool
    waits: Latencies
    last_record_ms: float


class ConsumerRun:
    """One run. `on_window` gets each interval, the totals so far, and how much of the interval was spent on joining."""

    def __init__(
        self,
        task: ConsumerTask,
        connection: Connection,
        settings: FetchSettings,
        *,
        on_window: Callable[[StatsWindow, int, int, int], None],
        notice: Callable[[str], None],
        on_progress: Callable[[int, int, float], None],
        metered: bool = False,
    ) -> None:
        self._metered = metered
        self._task = task
        self._connection = connection
        self._settings = settings
        self._on_window = on_window
        self._notice = notice
        self._on_progress = on_progress
        self._records = self._bytes = self._batches = 0
        self._joined_ms = self._joined_reported_ms = 0.0
        self._windows: list[StatsWindow] = []
        self._waits = Latencies()
        self._timed_out = False
        self._end_ms = self._last_record_ms = 0.0

    def run(self) -> ConsumerResult:
        """Run it. Raises Failure if it cannot start; later errors are in the result."""
        stopped: BaseException | None = None
        network_settings = NetworkSettings.of(self._connection.settings)
        with Network(self._connection, network_settings, notice=self._notice, metered=self._metered) as self._network:
            self._network.start()
            self._load_libraries()
            started_ms = wall_clock_ms()
            self._start_ms = self._window_start_ms = self._network.now_ms()
            self._reported = (0, 0)
            try:
                self._read()
            except (Failure, KeyboardInterrupt) as error:
                stopped = error
            if self._network.meter:
                self._network.meter.set(CLIENT, "connections", self._network.connection_count)
                self._network.meter.close()
            elapsed_ms = (self._end_ms or self._network.now_ms()) - self._start_ms
        self._windows.append(self._window(self._start_ms + elapsed_ms))
        return ConsumerResult(
            self._records,
            self._bytes,
            self._batches,
            elapsed_ms,
            self._joined_ms,
            self._windows,
            self._timed_out,
            started_ms,
            self._network.meter.rows if self._network.meter else {},
            stopped,
            self._task.count_only,
            self._waits,
            self._last_record_ms,
        )

    def _load_libraries(self) -> None:
        """Import what reading needs, so that this is not measured."""
        crc32c(b"")
        fast_reader.postpone_rest_of_aiokafka()
        if not self._task.count_only:
            batch = memoryview(b"".join(OpenBatch(0).close(NONE).pieces()))
            list(fast_reader.record_lists_of_batch(batch, header(batch)))

    def _read(self) -> None:
        """Read until there are enough records, the time is over, or no records come for too long."""
        network = self._network
        task = self._task
        fetcher = Fetcher(network, self._settings)
        if task.group is None:
            start_offset: int = LATEST if task.from_latest else EARLIEST
            self._read_of(
                fetcher, Subscription(network, fetcher, task.selection, lambda k: dict.fromkeys(k, start_offset))
            )
            return
        with DeferredStop(network.wake) as stop:
            member = GroupReader(network, fetcher, task.selection, task.group)
            try:
                self._read_of(fetcher, member, stop)
            finally:
                self._end_ms = network.now_ms()
                if network.meter:
                    network.meter.set(CLIENT, "assigned", member.partition_count)
                member.leave()

    def _read_of(self, fetcher: Fetcher, source: Subscription | GroupReader, stop: DeferredStop | None = None) -> None:
        network = self._network
        task = self._task
        receive = None if task.count_only else record_bytes
        # Joining a group does not count as a wait for records.
        deadline_ms = network.now_ms() + (max(task.timeout_ms, JOIN_MS) if task.group else task.timeout_ms)
        asked_ms = network.now_ms()
        end_ms = self._start_ms + task.duration_ms
        while self._records < task.records and network.now_ms() < end_ms:
            if stop:
                stop.check()
            source.discover()
            if source.seen and not self._joined_ms:
                asked_ms = network.now_ms()
                self._joined_ms = asked_ms - self._start_ms
                deadline_ms = asked_ms + task.timeout_ms
            wait_ms = min(min(deadline_ms, end_ms) - network.now_ms(), source.wait_ms, MAX_WAIT_MS)
            polls = -(-(task.records - self._records) // POLL_RECORDS)
            count, _ = fetcher.count_records(max(wait_ms, 0), polls * POLL_RECORDS, receive)
            now_ms = network.now_ms()
            if count.records:
                self._records += count.records
                self._bytes += count.bytes
                self._batches += count.batches
                self._waits.add(now_ms - asked_ms, count.records)
                if now_ms - self._window_start_ms >= task.interval_ms:
                    self._report_window(now_ms)
                asked_ms = network.now_ms()
                deadline_ms = asked_ms + task.timeout_ms
                self._last_record_ms = now_ms - self._start_ms
                self._on_progress(self._records, self._bytes, self._last_record_ms)
            elif deadline_ms <= now_ms < end_ms:
                self._timed_out = True
                return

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
