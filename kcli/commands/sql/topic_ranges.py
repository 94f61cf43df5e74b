"""Turns the conditions of a statement into the offsets that have to be read.

The offset for the start of a time range is exact: brokers return the first record at or after that time. There is no
exact end offset, since a record may be older than the records before it. Reading continues for LATE_MS after the end,
and to the end of the partition if samples show old records there.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import first_timestamp
from kcli.commands.sql.conditions import LARGEST, Condition, Window, window_in
from kcli.errors import BrokerError
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource

LATE_MS = 60_000
SAMPLES = 8  # of the records after the end of a time range, in each partition


class TopicRanges(NamedTuple):
    """The offset ranges that a statement has to read.

    partitions    the partitions that the conditions select, even if their ranges are empty
    ends_by_time  whether records are left out on the assumption that they are in the order of their timestamps
    """

    partitions: list[TopicPartition]
    ranges: list[OffsetRange]
    ends_by_time: bool


def find_ranges(
    source: RangeSource, admin: Admin, topics: Mapping[str, Condition], *, read_to_end: bool
) -> TopicRanges:
    windows = {
        partition: window
        for partition in source.partitions(topics)
        if (window := window_in(topics[partition.topic], partition.partition))
    }
    ranges = [_within(log, windows[log.topic_partition]) for log in source.resolve(list(windows))]
    start_times = {
        partition: window.timestamp.first for partition, window in windows.items() if window.timestamp.first > 0
    }
    starts = source.offsets(start_times)
    ranges = [_from(offset_range, starts.get(offset_range.topic_partition, 0)) for offset_range in ranges]
    ranges = [offset_range for offset_range in ranges if offset_range.length > 0]
    ends = {} if read_to_end else _ends_by_time(source, admin, ranges, windows)
    ranges = [
        offset_range._replace(end=ends.get(offset_range.topic_partition, offset_range.end)) for offset_range in ranges
    ]
    return TopicRanges(list(windows), ranges, bool(ends))


def _within(log: OffsetRange, window: Window) -> OffsetRange:
    return log._replace(start=max(log.start, window.offset.first), end=min(log.end, window.offset.last + 1))


def _from(offset_range: OffsetRange, offset: int) -> OffsetRange:
    """Return the part of the range that starts at `offset`; empty if `offset` is -1 (no record is recent enough)."""
    return offset_range._replace(start=offset_range.end if offset < 0 else max(offset_range.start, offset))


def _ends_by_time(
    source: RangeSource, admin: Admin, ranges: Sequence[OffsetRange], windows: Mapping[TopicPartition, Window]
) -> dict[TopicPartition, int]:
    """Return, by partition, the offset at which reading can stop because later records exceed the query's time range.

    The later records are only sampled. A partition is omitted if a sample is not past the time range.
    """
    last_times = {
        part.topic_partition: last
        for part in ranges
        if (last := windows[part.topic_partition].timestamp.last) < LARGEST
    }
    ends = source.offsets({partition: max(last + LATE_MS, 0) for partition, last in last_times.items()})
    rests = [rest for part in ranges if (rest := _from(part, ends.get(part.topic_partition, -1))).length > 0]
    places = {
        (rest.topic_partition, rest.end - 1 - rest.length * index // SAMPLES)
        for rest in rests
        for index in range(SAMPLES)
    }
    unordered = set()
    for (partition, _), batches in (admin.read_records(places) if places else {}).items():
        timestamp = None if isinstance(batches, BrokerError) else first_timestamp(memoryview(batches))
        if timestamp is None or timestamp <= last_times[partition]:
            unordered.add(partition)
    return {rest.topic_partition: rest.start for rest in rests if rest.topic_partition not in unordered}
