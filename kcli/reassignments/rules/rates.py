"""How many bytes per second are written to a partition, from its offsets, timestamps and size.

The mean over a window is the better measure: the records since its start, times the mean size of a record. Where the
log cannot provide that, the growth between two samples is used. Producers write in bursts, so such a rate, like any
that covers only seconds, is marked as sampled, and no replica is copied because of it.
"""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.offsets import LogPosition

# A smaller log is not worth the wait for a second sample.
MIN_SAMPLED_BYTES = 1_000_000
_MIN_AGE_MS = 1000
# A rate that covers less time than this is only a sample.
_MIN_SPAN_MS = 60_000


class Rate(NamedTuple):
    bytes_per_s: int
    is_sampled: bool


class WriteRates(NamedTuple):
    """Partitions' write rates in bytes per second. Those in `sampled` come from only two size samples."""

    by_partition: Mapping[TopicPartition, int] = {}
    sampled: frozenset[TopicPartition] = frozenset()


class LogSample(NamedTuple):
    """The end offset and the size of the leader's log at one time."""

    time_ms: int
    end: int
    size: int


class LogHistory(NamedTuple):
    """The offsets and size of a partition's log at one moment, from which its write rate is estimated.

    start         the first offset on the leader's own disk
    window_start  the first record whose timestamp is in the window or after it; its offset is -1 if there is none
    """

    sample: LogSample
    start: int
    window_start: LogPosition
    is_compacted: bool = False

    @property
    def record_size(self) -> float:
        """The mean size of a record on disk."""
        return self.sample.size / max(1, self.sample.end - self.start)

    @property
    def begins_in_window(self) -> bool:
        return 0 <= self.window_start.offset <= self.start or self.start == self.sample.end

    @property
    def is_misleading(self) -> bool:
        """Whether offsets and timestamps are unreliable for estimating this partition's recent write rate.

        Compaction leaves gaps between offsets. A deletion of records leaves their bytes in the first segment. A
        timestamp in the future hides where the measurement window begins.
        """
        is_cut = self.start > 0 and self.begins_in_window
        return self.is_compacted or is_cut or self.window_start.timestamp_ms > self.sample.time_ms


def window_rate(history: LogHistory, window_ms: int) -> Rate:
    """Return the mean write rate in the window.

    If the partition is younger than the window, return the mean rate since the first record.
    """
    if history.window_start.offset < 0:
        return Rate(0, is_sampled=window_ms < _MIN_SPAN_MS)
    span_ms = window_ms
    if history.window_start.offset == 0 and not history.is_misleading:
        span_ms = max(_MIN_AGE_MS, history.sample.time_ms - history.window_start.timestamp_ms)
    records = max(0, history.sample.end - history.window_start.offset)
    return Rate(round(records * history.record_size * 1000 / span_ms), is_sampled=span_ms < _MIN_SPAN_MS)


def sampled_rate(history: LogHistory, later: LogSample) -> int | None:
    """Return a partition's write rate in bytes/s between two samples of its log; None if compaction hides it."""
    records, growth = later.end - history.sample.end, later.size - history.sample.size
    if records <= 0:
        return 0
    if growth <= 0 and (history.is_compacted or history.start == history.sample.end):
        return None
    written = growth if growth > 0 else records * history.record_size
    return round(written * 1000 / max(1, later.time_ms - history.sample.time_ms))


def write_rate(history: LogHistory, later: LogSample, window_ms: int, *, has_recent_timestamp: bool) -> Rate | None:
    """Return the write rate from the window, or from two samples if offsets or timestamps mislead; None if unknown.

    A log that grows without recent timestamps is being written with old timestamps, or none.
    """
    is_growing = later.end > history.sample.end
    is_idle = not is_growing and history.window_start.offset < 0
    if (history.is_misleading and not is_idle) or (is_growing and not has_recent_timestamp):
        rate = sampled_rate(history, later)
        return None if rate is None else Rate(rate, is_sampled=True)
    return window_rate(history, window_ms)
