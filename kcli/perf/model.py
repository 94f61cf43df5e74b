"""The measurements of a performance test: latencies, and throughput in each interval.

Latencies are stored as a histogram of microseconds, rounded down to 14 significant bits (0.01 %). So a test of any
length needs the same small amount of memory, and the results of several processes can be added. Percentiles are
computed as in Kafka's tool: the element at index `int(share * count)` of the sorted latencies, in whole milliseconds.
"""

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from typing import NamedTuple, Self

SHARES = (0.5, 0.95, 0.99, 0.999)
KEPT_BITS = 14
MB = 1 << 20
# Records that were due within this time get the same latency: counting each record would cost more than sending it.
SAME_DUE_MS = 0.1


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
    """A histogram, which counts records by their latency in microseconds."""

    def __init__(self, counts: Iterable[tuple[int, int]] = (), total_us: int | None = None, max_us: int = 0) -> None:
        self.counts = dict(counts)
        self.records = sum(self.counts.values())
        self.total_us = sum(us * count for us, count in self.counts.items()) if total_us is None else total_us
        self.max_us = max_us or max(self.counts, default=0)

    def add(self, latency_ms: float, count: int) -> None:
        us = max(int(latency_ms * 1000), 0)
        self.total_us += us * count
        self.records += count
        if us > self.max_us:
            self.max_us = us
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
            self.add(first_ms - indexes[start] * gap_ms, stop - start)
            start = stop

    def join(self, other: "Latencies") -> None:
        for us, count in other.counts.items():
            self.counts[us] = self.counts.get(us, 0) + count
        self.records += other.records
        self.total_us += other.total_us
        self.max_us = max(self.max_us, other.max_us)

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


class RunStats:
    """The acknowledged records of a test that began at `start_ms`, in windows of `interval_ms`."""

    def __init__(self, start_ms: float, interval_ms: float) -> None:
        self.start_ms = start_ms
        self._interval_ms = interval_ms
        self.latencies = Latencies()
        self.bytes = 0
        self.windows: list[StatsWindow] = []
        self._begin(start_ms)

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


def per_second(amount: float, elapsed_ms: float) -> float:
    """The amount per second. As in Java, division by zero gives infinity, or NaN for an amount of 0."""
    if elapsed_ms:
        return 1000 * amount / elapsed_ms
    return float("inf") if amount else float("nan")
