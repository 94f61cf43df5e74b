"""The rates of a topic, from the offsets, timestamps and sizes of its logs. What these cannot prove stays a range.

A log gets one offset for each record, so the records of a period are those from the first one with a timestamp in the
period to the end. Each `Caveat` is a case in which that count, or the size of these records, is not the whole truth.
"""

from collections.abc import Collection, Iterable, Mapping
from enum import StrEnum
from math import inf
from typing import NamedTuple

from kcli.client.model.offsets import LogPosition
from kcli.client.model.transactions import ActiveProducer

# Timestamps that are off by this share of the period change a steady rate by as much.
SLACK_SHARE = 0.02
MIN_PERIOD_MS = 1000
# If a log has lost the start of the period, less time than this is too little to stand for it.
MIN_RETAINED_MS = 10_000
# The default of producer.id.expiration.ms: brokers forget a producer that was idle for longer.
PRODUCER_MEMORY_MS = 86_400_000
MIN_SAMPLED_RECORDS = 20
# Within this share, a sample confirms the mean record size of the whole log, which is the steadier figure.
SAME_SIZE_SHARE = 0.03
# Records often share a millisecond. More than this many, and more than this share of a period, are suspicious.
MAX_TIED_RECORDS = 100
MAX_TIED_SHARE = 0.05
# A hot partition gets this many times the mean of the others. Among fewer records, that is chance.
HOT_FACTOR = 2
MIN_HOT_RECORDS = 100


class Caveat(StrEnum):
    """Why a rate is only known as a range."""

    NO_RESPONSE = "no response"
    OLD_TIMESTAMPS = "old timestamps"
    IDLE_OR_BACKFILLED = "idle or backfilled"
    FUTURE_TIMESTAMPS = "future timestamps"
    UNORDERED_TIMESTAMPS = "unordered timestamps"
    DELETED = "records deleted"
    COMPACTED = "compacted"
    UNKNOWN_CONFIGS = "configs unknown"
    TRANSACTIONS = "transactions"
    UNKNOWN_PRODUCERS = "producers unknown"
    UNKNOWN_SIZE = "record size unknown"


class Range(NamedTuple):
    """The bounds of a figure. They are equal if it is known."""

    low: float = 0
    high: float = inf

    @property
    def value(self) -> float | None:
        return self.low if self.low == self.high else None

    @property
    def best_bound(self) -> float:
        return self.low if self.high == inf else self.high

    def times(self, other: Range) -> Range:
        return Range(self.low * other.low, self.high * other.high if self.high else 0.0)


class LogSample(NamedTuple):
    """The end offset of a leader's log, and its bytes if the broker has reported them."""

    end: int
    size: int | None


class Storage(NamedTuple):
    """What a topic's configs say about its logs."""

    is_compacted: bool
    is_tiered: bool
    has_append_times: bool


class Log(NamedTuple):
    """What a leader has reported about a partition.

    sample, later  the log at the end of the period, and a moment afterwards
    first          the first record whose timestamp is in the period or after it; None if there is none
    storage        None if the topic's configs are unknown
    producers      None if they are unknown
    tied_records   the records from `first` on that are no newer than it, if the log continues well after them
    late_records   the records after `sample` whose timestamps are before the period's end, as after a stall
    """

    start: int
    sample: LogSample
    later: LogSample
    first: LogPosition | None
    storage: Storage | None = Storage(is_compacted=False, is_tiered=False, has_append_times=False)
    producers: Collection[ActiveProducer] | None = ()
    has_old_timestamps: bool = False
    has_future_timestamps: bool = False
    tied_records: int = 0
    late_records: int = 0

    @property
    def period_end(self) -> int:
        """The offset after the last record of the period."""
        return self.sample.end + self.late_records

    @property
    def offsets(self) -> int:
        """The number of offsets in the period, if the timestamps are right."""
        return max(0, self.period_end - self.first.offset) if self.first else 0

    @property
    def growth(self) -> int:
        return max(0, self.later.end - self.sample.end)

    @property
    def is_cut(self) -> bool:
        """Whether records were deleted, and no record from before the period remains."""
        return self.start > 0 and self.start >= (self.first.offset if self.first else self.sample.end)


class Period(NamedTuple):
    start_ms: int
    end_ms: int

    @property
    def duration_ms(self) -> int:
        return max(MIN_PERIOD_MS, self.end_ms - self.start_ms)

    @property
    def slack_ms(self) -> int:
        return round(SLACK_SHARE * self.duration_ms)


class Rates(NamedTuple):
    """The records and the stored bytes per second of a partition or a topic.

    current  the offsets per second between the two samples, which need no timestamps; None if that is unknown
    """

    records: Range = Range()
    bytes: Range = Range()
    current: float | None = None
    caveats: tuple[Caveat, ...] = (Caveat.NO_RESPONSE,)


class TopicTraffic(NamedTuple):
    """The rates of a topic's partitions, by their numbers.

    is_shortened  the logs begin within the asked period
    newest_ms     the highest timestamp of a topic that is idle or backfilled, if it was requested and is known
    """

    period: Period
    is_shortened: bool
    partitions: Mapping[int, Rates]
    logs: Mapping[int, Log]
    newest_ms: int | None = None

    def total(self) -> Rates:
        rates = self.partitions.values()
        current = [rate.current for rate in rates if rate.current is not None]
        return Rates(
            records=_sum(rate.records for rate in rates),
            bytes=_sum(rate.bytes for rate in rates),
            current=sum(current) if len(current) == len(rates) else None,
            caveats=tuple(dict.fromkeys(caveat for rate in rates for caveat in rate.caveats)),
        )

    def hot_partitions(self) -> set[int]:
        """Return the partitions that get far more records or bytes than the others."""
        min_rate = MIN_HOT_RECORDS * 1000 / self.period.duration_ms
        busy = {index for index, rates in self.partitions.items() if rates.records.best_bound >= min_rate}
        by_records = _outliers({index: rates.records.high for index, rates in self.partitions.items()})
        by_bytes = _outliers({index: rates.bytes.high for index, rates in self.partitions.items()})
        return busy & (by_records | by_bytes)


def _sum(ranges: Iterable[Range]) -> Range:
    low = high = 0.0
    for bounds in ranges:
        low += bounds.low
        high += bounds.high
    return Range(low, high)


def _outliers(rates: Mapping[int, float]) -> set[int]:
    bounded = {index: rate for index, rate in rates.items() if rate < inf}
    total = sum(bounded.values())
    others = len(bounded) - 1
    return {index for index, rate in bounded.items() if rate * others > HOT_FACTOR * (total - rate)}


def covered_period(logs: Collection[Log], period: Period) -> Period:
    """Return the part of the period for which the logs of a topic have all records.

    That is the time since retention has cut the shortest log, or since the first record of a new topic.
    """
    firsts = [(log, log.first) for log in logs if log.first and log.first.timestamp_ms <= period.end_ms]
    if cuts_ms := [first.timestamp_ms for log, first in firsts if log.is_cut]:
        is_long_enough = period.end_ms - max(cuts_ms) >= MIN_RETAINED_MS
        return period._replace(start_ms=max(cuts_ms)) if is_long_enough else period
    if firsts and all(log.offsets == log.period_end for log in logs):
        return period._replace(start_ms=min(first.timestamp_ms for _, first in firsts))
    return period


def topic_rates(logs: Mapping[int, Log], period: Period, sample_ms: int) -> dict[int, Rates]:
    """Return the rates of a topic's partitions in a period. `sample_ms` is the time between the samples of a log."""
    is_topic_quiet = not any(log.first or log.growth for log in logs.values())
    return {
        index: _partition_rates(log, period, sample_ms, is_topic_quiet=is_topic_quiet) for index, log in logs.items()
    }


def _partition_rates(log: Log, period: Period, sample_ms: int, *, is_topic_quiet: bool) -> Rates:
    per_second = log.offsets * 1000 / period.duration_ms
    gaps = _reasons_for_more_offsets(log, period, is_topic_quiet=is_topic_quiet)
    excesses = _reasons_for_fewer_offsets(log)
    offsets = Range(0 if excesses else per_second, inf if gaps else per_second)
    markers = _reasons_for_markers(log, period)
    size = _bytes_per_offset(log)
    caveats = [*gaps, *excesses, *markers]
    if log.offsets and size.value is None:
        caveats.append(Caveat.UNKNOWN_SIZE)
    return Rates(
        records=Range(0, offsets.high) if markers else offsets,
        bytes=offsets.times(size),
        current=log.growth * 1000 / sample_ms,
        caveats=tuple(dict.fromkeys(caveats)),
    )


def _reasons_for_more_offsets(log: Log, period: Period, *, is_topic_quiet: bool) -> list[Caveat]:
    """Return why records before `log.first` may have been produced in the period."""
    if log.has_future_timestamps:  # they would hide old ones
        return [Caveat.FUTURE_TIMESTAMPS]
    if log.has_old_timestamps:
        return [Caveat.OLD_TIMESTAMPS]
    first = log.first
    if first and (first.offset == 0 or first.timestamp_ms <= period.start_ms + period.slack_ms):
        return []
    if log.is_cut:
        return [Caveat.DELETED]
    if first and log.storage is None:
        return [Caveat.UNKNOWN_CONFIGS]
    if first and log.storage and log.storage.is_compacted:
        return [Caveat.COMPACTED]
    # A backfill that has just ended leaves the same offsets and timestamps as producers that have stopped long ago.
    if is_topic_quiet and log.sample.end and not (log.storage and log.storage.has_append_times):
        return [Caveat.IDLE_OR_BACKFILLED]
    return []


def _reasons_for_fewer_offsets(log: Log) -> list[Caveat]:
    """Return why records from `log.first` on may have been produced before the period."""
    if log.has_future_timestamps:
        return [Caveat.FUTURE_TIMESTAMPS]
    if log.tied_records > max(MAX_TIED_RECORDS, MAX_TIED_SHARE * log.offsets):
        return [Caveat.UNORDERED_TIMESTAMPS]
    return []


def _reasons_for_markers(log: Log, period: Period) -> list[Caveat]:
    """Return why some offsets of the period may be transaction markers."""
    if not log.offsets:
        return []
    for producer in log.producers or ():
        has_written_markers = producer.coordinator_epoch >= 0
        if has_written_markers and (producer.start is not None or producer.last_timestamp_ms >= period.start_ms):
            return [Caveat.TRANSACTIONS]
    if log.producers is None or period.duration_ms > PRODUCER_MEMORY_MS + period.slack_ms:
        return [Caveat.UNKNOWN_PRODUCERS]
    return []


def _bytes_per_offset(log: Log) -> Range:
    """Estimate the stored size of the period's records, by the whole log or by its growth between the samples.

    A compacted or tiered log lacks the bytes of some offsets. One that begins after offset 0 can have too many bytes,
    since records that were deleted on request stay in their segment.
    """
    size = log.sample.size
    if size is None:
        return Range()
    sampled = None
    if log.later.size is not None and log.later.size > size and log.growth >= MIN_SAMPLED_RECORDS:
        sampled = (log.later.size - size) / log.growth
    if log.storage is None or log.storage.is_compacted or log.storage.is_tiered or log.sample.end <= log.start:
        return Range() if sampled is None else Range(sampled, sampled)
    mean = size / (log.sample.end - log.start)
    if log.offsets == log.period_end:
        return Range(mean, mean)
    if sampled is None:
        return Range(0 if log.start else mean, mean)
    if abs(mean - sampled) <= SAME_SIZE_SHARE * sampled:
        return Range(mean, mean)
    return Range(sampled, sampled)
