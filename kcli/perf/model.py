"""The measurements of a performance test: latencies, and throughput in each interval.

All benchmarks measure the same window. It begins when the clients are connected, and ends with the last record. Time
before the first record or after the last one counts only if the cluster caused it, and not if the topic was idle.

Latencies are stored as a histogram of microseconds, rounded down to 14 significant bits (0.01 %). So a test of any
length needs the same small amount of memory, and the results of several processes can be added. Percentiles are
computed as in Kafka's tool: the element at index `int(share * count)` of the sorted latencies, in whole milliseconds.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import pairwise
from math import inf
from typing import NamedTuple, Protocol, Self

from kcli.errors import Failure

SHARES = (0.5, 0.95, 0.99, 0.999)
KEPT_BITS = 14
MB = 1 << 20
INTERVAL_MS = 5000
# A wait after the last record that is at most this share of the run is an ordinary gap between two records.
IDLE_SHARE = 0.05
# Records that were due within this time get the same latency: counting each record would cost more than sending it.
SAME_DUE_MS = 0.1
# A worker with --start-at prints these lines before its JSON result: one at once, and one when it has that result.
# They are white space, so the output stays valid JSON.
START_MARK = " \t \t"
END_MARK = "\t\t  "


class WorkerLost(Failure):
    """A worker's process has ended without a result, so nobody knows how many records it has handled."""


class Schedule(NamedTuple):
    """When a run starts, warms up, reports and ends. The duration includes the warm-up."""

    duration_ms: float = inf
    interval_ms: float = INTERVAL_MS
    warmup_ms: float | None = None
    start_at_ms: int | None = None  # since 1970

    @property
    def run_data(self) -> dict[str, float]:
        """The warm-up and the start time, if they are set, for the options in a JSON result."""
        fields = {"warmup_ms": self.warmup_ms, "start_at_ms": self.start_at_ms}
        return {name: value for name, value in fields.items() if value is not None}


class SentRecords(NamedTuple):
    """The send time and value sizes of records passed to the producer in one call, kept until they are acknowledged."""

    sent_ms: float
    first: int  # index of the first record in the run
    sizes: int | Sequence[int]  # of the values: one size for all, or a list

    def bytes(self, indexes: Sequence[int]) -> int:
        """Return the total size in bytes of the record values at these ascending indexes."""
        if isinstance(self.sizes, int):
            return self.sizes * len(indexes)
        if indexes[-1] - indexes[0] < len(indexes):  # there are no gaps
            return sum(self.sizes[indexes[0] : indexes[-1] + 1])
        return sum(map(self.sizes.__getitem__, indexes))


class Latencies:
    """A histogram, which counts records by their latency in microseconds. Two clocks can make a latency negative."""

    def __init__(self, counts: Iterable[tuple[int, int]] = (), total_us: int | None = None, max_us: int = 0) -> None:
        self.counts = dict(counts)
        self.records = sum(self.counts.values())
        self.total_us = sum(us * count for us, count in self.counts.items()) if total_us is None else total_us
        self.max_us = max_us or max(self.counts, default=0)

    def add(self, latency_ms: float, count: int) -> None:
        us = int(latency_ms * 1000)
        if us > self.max_us or not self.records:
            self.max_us = us
        self.total_us += us * count
        self.records += count
        extra_bits = us.bit_length() - KEPT_BITS
        if extra_bits > 0:
            us = us >> extra_bits << extra_bits
        self.counts[us] = self.counts.get(us, 0) + count

    def add_paced(self, first_ms: float, gap_ms: float, indexes: Sequence[int]) -> None:
        """Add the latencies of records acknowledged at the same time, each measured from its scheduled send time.

        Record `i` of the ascending `indexes` has a latency of about `first_ms - i * gap_ms`.
        """
        together = max(1, int(SAME_DUE_MS / gap_ms))
        start = 0
        while start < len(indexes):
            stop = bisect_left(indexes, indexes[start] + together, start + 1, min(start + together, len(indexes)))
            self.add(max(first_ms - indexes[start] * gap_ms, 0), stop - start)
            start = stop

    def join(self, other: Latencies) -> None:
        for us, count in other.counts.items():
            self.counts[us] = self.counts.get(us, 0) + count
        self.max_us = max((latencies.max_us for latencies in (self, other) if latencies.records), default=0)
        self.records += other.records
        self.total_us += other.total_us

    @property
    def negative_count(self) -> int:
        return sum(count for us, count in self.counts.items() if us < 0)

    @property
    def average_ms(self) -> float:
        """The average latency in ms; NaN if there are no records."""
        return self.total_us / self.records / 1000 if self.records else float("nan")

    @property
    def max_ms(self) -> float:
        return self.max_us / 1000

    @property
    def p99_ms(self) -> float | None:
        """The 99th percentile latency in ms; None if there are no records."""
        return self.percentiles((0.99,))[0] if self.records else None

    def percentiles(self, shares: Sequence[float] = SHARES) -> list[float]:
        """Return the latencies in ms at these ascending quantiles (0 to 1); zeros if there are no records."""
        percentiles: list[float] = []
        indexes = [int(share * self.records) for share in shares]
        counted = 0
        for us in sorted(self.counts):
            counted += self.counts[us]
            while len(percentiles) < len(indexes) and indexes[len(percentiles)] < counted:
                percentiles.append(us / 1000)
        return percentiles + [0.0] * (len(indexes) - len(percentiles))


class StatsWindow(NamedTuple):
    """The records acknowledged in an interval, which began `start_ms` after the start of the test."""

    start_ms: float
    elapsed_ms: float
    records: int
    bytes: int
    total_ms: float
    max_ms: float

    @property
    def average_ms(self) -> float:
        return self.total_ms / self.records if self.records else float("nan")

    def plus(self, other: Self) -> StatsWindow:
        """Combine the statistics that two benchmark processes collected for the same reporting interval."""
        return StatsWindow(
            start_ms=min(self.start_ms, other.start_ms),
            elapsed_ms=max(self.elapsed_ms, other.elapsed_ms),
            records=self.records + other.records,
            bytes=self.bytes + other.bytes,
            total_ms=self.total_ms + other.total_ms,
            max_ms=max(self.max_ms, other.max_ms),
        )


def regrouped(windows: Sequence[StatsWindow], edges_ms: Sequence[float]) -> list[StatsWindow]:
    """Redistribute the windows' records over the intervals between `edges_ms`. Rounding loses no record or byte."""
    intervals = [
        StatsWindow(start_ms=start_ms, elapsed_ms=end_ms - start_ms, records=0, bytes=0, total_ms=0.0, max_ms=0.0)
        for start_ms, end_ms in pairwise(edges_ms)
    ]
    for window in windows:
        first = min(bisect_right(edges_ms, window.start_ms), len(intervals)) - 1
        stop = min(bisect_left(edges_ms, window.start_ms + window.elapsed_ms), len(intervals))
        inner_shares = [(edge_ms - window.start_ms) / window.elapsed_ms for edge_ms in edges_ms[first + 1 : stop]]
        for index, (before, until) in enumerate(pairwise([0.0, *inner_shares, 1.0]), first):
            records, size = (round(total * until) - round(total * before) for total in (window.records, window.bytes))
            total_ms, max_ms = (window.average_ms * records, window.max_ms) if window.records else (0.0, 0.0)
            part = intervals[index]._replace(records=records, bytes=size, total_ms=total_ms, max_ms=max_ms)
            intervals[index] = intervals[index].plus(part)
    return intervals


class Interval(NamedTuple):
    """A reporting interval that has just ended. `joining_ms` is the part of it before a consumer had partitions."""

    window: StatsWindow
    begins_steady_state: bool = False
    joining_ms: int = 0

    def plus(self, other: Interval) -> Interval:
        return Interval(
            self.window.plus(other.window),
            self.begins_steady_state or other.begins_steady_state,
            max(self.joining_ms, other.joining_ms),
        )


class RunListener(Protocol):
    """Receives the events of a running benchmark."""

    def on_progress(self, records: int, size: int, elapsed_ms: float) -> None: ...
    def on_interval(self, interval: Interval) -> None: ...
    def warn(self, text: str, error: int | None = None) -> None:
        """Report a problem. `error` is Kafka's error code, if the problem is a failed record."""


class _Counts:
    """The records of an interval so far."""

    def __init__(self) -> None:
        self.records = 0
        self.bytes = 0
        self.total_ms = 0.0
        self.max_ms = 0.0

    def add(self, records: int, size: int, total_ms: float, max_ms: float) -> None:
        self.records += records
        self.bytes += size
        self.total_ms += total_ms
        if max_ms > self.max_ms:
            self.max_ms = max_ms

    def join(self, other: _Counts) -> None:
        self.add(other.records, other.bytes, other.total_ms, other.max_ms)

    def window(self, start_ms: float, elapsed_ms: float) -> StatsWindow:
        return StatsWindow(start_ms, elapsed_ms, self.records, self.bytes, self.total_ms, self.max_ms)


class RunStats:
    """The records of a run or of its steady state. Times are those of the monotonic clock.

    latencies   from sending to the acknowledgement; for a consumer, from polling until the record arrived
    from_due    at a fixed throughput: from the scheduled send time to the acknowledgement
    end_to_end  if the run measures it: from producing to consuming
    """

    def __init__(self, start_ms: float, interval_ms: float) -> None:
        self.start_ms = start_ms
        self.end_ms = start_ms
        self.latencies = Latencies()
        self.from_due = Latencies()
        self.end_to_end = Latencies()
        self.records = 0
        self.bytes = 0
        self.reported_ms = start_ms
        self._unreported = _Counts()
        self._interval_ms = interval_ms
        self._intervals = defaultdict[int, _Counts](_Counts)

    @property
    def elapsed_ms(self) -> float:
        return self.end_ms - self.start_ms

    def add(self, time_ms: float, latency_ms: float, count: int, size: int) -> None:
        """Add records that were acknowledged or consumed at `time_ms`."""
        self.latencies.add(latency_ms, count)
        self.add_to_throughput(time_ms, latency_ms, count, size)

    def add_to_throughput(self, time_ms: float, latency_ms: float, count: int, size: int) -> None:
        """Count records in the totals and intervals, but not in the percentiles."""
        self.records += count
        self.bytes += size
        for counts in (self._unreported, self._intervals[int((time_ms - self.start_ms) / self._interval_ms)]):
            counts.add(count, size, latency_ms * count, latency_ms)

    def report_if_due(self, now_ms: float) -> StatsWindow | None:
        """Return the records since the last report, if that was an interval ago or longer."""
        if now_ms - self.reported_ms < self._interval_ms:
            return None
        window = self._unreported.window(self.reported_ms - self.start_ms, now_ms - self.reported_ms)
        self._unreported = _Counts()
        self.reported_ms = now_ms
        return window

    @property
    def windows(self) -> list[StatsWindow]:
        """The intervals of a finished measurement.

        Unlike the reports, which wait for a record, they follow the clock, so an outage has intervals without records.
        A rest of less than half an interval is part of the last one: alone, its throughput would be mostly chance.
        """
        all_counts = [_Counts() for _ in range(max(round(self.elapsed_ms / self._interval_ms), 1))]
        for index, counts in self._intervals.items():
            all_counts[min(index, len(all_counts) - 1)].join(counts)
        edges_ms = [0.0, *(index * self._interval_ms for index in range(1, len(all_counts))), self.elapsed_ms]
        return [
            counts.window(start_ms, end_ms - start_ms)
            for counts, (start_ms, end_ms) in zip(all_counts, pairwise(edges_ms), strict=True)
        ]

    def join(self, other: RunStats) -> None:
        """Add the finished measurement of a process that ran beside this one, and did not start before it."""
        self.end_ms = max(self.end_ms, other.end_ms)
        self.latencies.join(other.latencies)
        self.from_due.join(other.from_due)
        self.end_to_end.join(other.end_to_end)
        self.records += other.records
        self.bytes += other.bytes
        shift = round((other.start_ms - self.start_ms) / self._interval_ms)
        for index, counts in other._intervals.items():
            self._intervals[index + shift].join(counts)


def per_second(amount: float, elapsed_ms: float) -> float:
    """The amount per second. As in Java, division by zero gives infinity, or NaN for an amount of 0."""
    if elapsed_ms:
        return 1000 * amount / elapsed_ms
    return float("inf") if amount else float("nan")
