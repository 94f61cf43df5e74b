"""The measurements of a performance test: latencies, and throughput in each interval.

All benchmarks measure the same window. It begins when the clients are connected, and ends with the last record. Time
before the first record or after the last one counts only if the cluster caused it, and not if the topic was idle.

Latencies are stored as a histogram of microseconds, rounded down to 14 significant bits (0.01 %). So a test of any
length needs the same small amount of memory, and the results of several processes can be added. Percentiles are
computed as in Kafka's tool: the element at index `int(share * count)` of the sorted latencies, in whole milliseconds.
"""

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from math import inf
from typing import NamedTuple, Protocol, Self

SHARES = (0.5, 0.95, 0.99, 0.999)
KEPT_BITS = 14
MB = 1 << 20
INTERVAL_MS = 5000
# A wait after the last record that is at most this share of the run is an ordinary gap between two records.
IDLE_SHARE = 0.05
# Records that were due within this time get the same latency: counting each record would cost more than sending it.
SAME_DUE_MS = 0.1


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

    def join(self, other: "Latencies") -> None:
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

    def plus(self, other: Self) -> "StatsWindow":
        """Combine the statistics that two benchmark processes collected for the same reporting interval."""
        return StatsWindow(
            start_ms=min(self.start_ms, other.start_ms),
            elapsed_ms=max(self.elapsed_ms, other.elapsed_ms),
            records=self.records + other.records,
            bytes=self.bytes + other.bytes,
            total_ms=self.total_ms + other.total_ms,
            max_ms=max(self.max_ms, other.max_ms),
        )


class Interval(NamedTuple):
    """A reporting interval that has just ended. `joining_ms` is the part of it before a consumer had partitions."""

    window: StatsWindow
    begins_steady_state: bool = False
    joining_ms: int = 0

    def plus(self, other: "Interval") -> "Interval":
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


class RunStats:
    """The records of a run or of its steady state, in windows of `interval_ms`. Times are those of the monotonic clock.

    latencies   from sending to the acknowledgement; for a consumer, from polling until the record arrived
    from_due    at a fixed throughput: from the scheduled send time to the acknowledgement
    end_to_end  if the run measures it: from producing to consuming
    """

    def __init__(self, start_ms: float, interval_ms: float) -> None:
        self.start_ms = start_ms
        self.end_ms = start_ms
        self._interval_ms = interval_ms
        self.latencies = Latencies()
        self.from_due = Latencies()
        self.end_to_end = Latencies()
        self.bytes = 0
        self.windows: list[StatsWindow] = []
        self._begin(start_ms)

    @property
    def records(self) -> int:
        return self.latencies.records

    @property
    def elapsed_ms(self) -> float:
        return self.end_ms - self.start_ms

    def _begin(self, now_ms: float) -> None:
        self._since = now_ms
        self._records = 0
        self._bytes = 0
        self._total = 0.0
        self._max = 0.0

    def add(self, latency_ms: float, count: int, size: int) -> None:
        self.latencies.add(latency_ms, count)
        self.bytes += size
        self._records += count
        self._bytes += size
        self._total += latency_ms * count
        if latency_ms > self._max:
            self._max = latency_ms

    def close_if_due(self, now_ms: float) -> StatsWindow | None:
        """Close and return the current window if its interval has elapsed, else return None."""
        return self.close(now_ms) if now_ms - self._since >= self._interval_ms else None

    def close(self, now_ms: float) -> StatsWindow:
        """Close the current window and begin the next one."""
        window = StatsWindow(
            start_ms=self._since - self.start_ms,
            elapsed_ms=now_ms - self._since,
            records=self._records,
            bytes=self._bytes,
            total_ms=self._total,
            max_ms=self._max,
        )
        self.windows.append(window)
        self._begin(now_ms)
        return window

    def finish(self, end_ms: float) -> None:
        """End the measurement. `end_ms` may be in the past, but not before the last record."""
        self.end_ms = end_ms
        if self._records or end_ms > self._since:
            self.close(end_ms)
        self.windows = [
            window._replace(elapsed_ms=min(window.elapsed_ms, self.elapsed_ms - window.start_ms))
            for window in self.windows
            if window.start_ms <= self.elapsed_ms
        ]

    def join(self, other: "RunStats") -> None:
        """Add the finished measurement of a process that ran beside this one."""
        self.start_ms = min(self.start_ms, other.start_ms)
        self.end_ms = max(self.end_ms, other.end_ms)
        self.latencies.join(other.latencies)
        self.from_due.join(other.from_due)
        self.end_to_end.join(other.end_to_end)
        self.bytes += other.bytes
        shared = [*map(StatsWindow.plus, self.windows, other.windows)]
        self.windows = shared + self.windows[len(shared) :] + other.windows[len(shared) :]


def per_second(amount: float, elapsed_ms: float) -> float:
    """The amount per second. As in Java, division by zero gives infinity, or NaN for an amount of 0."""
    if elapsed_ms:
        return 1000 * amount / elapsed_ms
    return float("inf") if amount else float("nan")
