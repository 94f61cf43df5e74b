"""Turns the conditions of a statement into the offsets that have to be read.

The offset for the start of a time range is exact: brokers return the first record at or after that time. There is no
exact end offset, since a record may be older than the records before it. Reading therefore stops early only if the
brokers set the timestamps, or if the user asks for it. It then continues for LATE_MS after the range, since the clocks
of two leaders can differ.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, TopicPartition
from kcli.client.pipeline.decoding import begins_with_append_time
from kcli.errors import BrokerError
from kcli.records.ranges.offset_range import LATE_MS, OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli.sql.conditions import LARGEST, Condition, Window, window_in

TIMESTAMP_TYPE = "message.timestamp.type"


class TopicRanges(NamedTuple):
    """The offset ranges that a statement has to read.

    partitions       the partitions that the conditions select, even if their ranges are empty
    could_end_early  whether the ranges would be shorter if they ended LATE_MS after the statement's time range
    """

    partitions: list[TopicPartition]
    ranges: list[OffsetRange]
    could_end_early: bool


def find_ranges(
    source: RangeSource, admin: Admin, topics: Mapping[str, Condition], *, read_to_end: bool | None
) -> TopicRanges:
    """If `read_to_end` is None, a range ends early only where no later record can be in the time range."""
    windows = {
        partition: window
        for partition in source.partitions(topics)
        if (window := window_in(topics[partition.topic], partition.partition))
    }
    logs = source.resolve(list(windows))
    log_ends = {log.topic_partition: log.end for log in logs}
    ranges = [_within(log, windows[log.topic_partition]) for log in logs]
    start_times = {
        partition: window.timestamp.first for partition, window in windows.items() if window.timestamp.first > 0
    }
    starts = source.offsets(start_times, committed=False, ends=log_ends)
    ranges = [_from(offset_range, starts.get(offset_range.topic_partition, 0)) for offset_range in ranges]
    ranges = [offset_range for offset_range in ranges if offset_range.length > 0]
    early_ends = {} if read_to_end else _early_ends(source, ranges, windows)
    ends = _with_append_time(admin, early_ends) if read_to_end is None and early_ends else early_ends
    ranges = [
        offset_range._replace(end=ends.get(offset_range.topic_partition, offset_range.end)) for offset_range in ranges
    ]
    return TopicRanges(list(windows), ranges, ends != early_ends)


def _within(log: OffsetRange, window: Window) -> OffsetRange:
    return log._replace(start=max(log.start, window.offset.first), end=min(log.end, window.offset.last + 1))


def _from(offset_range: OffsetRange, offset: int) -> OffsetRange:
    """Return the part of the range that starts at `offset`; empty if `offset` is -1 (no record is recent enough)."""
    return offset_range._replace(start=offset_range.end if offset < 0 else max(offset_range.start, offset))


def _early_ends(
    source: RangeSource, ranges: Sequence[OffsetRange], windows: Mapping[TopicPartition, Window]
) -> dict[TopicPartition, int]:
    """Return the first offset that is LATE_MS past the time range, for each range that has one."""
    stop_times = {
        part.topic_partition: max(last + LATE_MS, 0)
        for part in ranges
        if (last := windows[part.topic_partition].timestamp.last) < LARGEST
    }
    ends = source.offsets(stop_times, committed=False, ends={part.topic_partition: part.end for part in ranges})
    rests = (_from(part, ends.get(part.topic_partition, -1)) for part in ranges)
    return {rest.topic_partition: rest.start for rest in rests if rest.length > 0}


def _with_append_time(admin: Admin, ends: Mapping[TopicPartition, int]) -> dict[TopicPartition, int]:
    """Return the offsets from which on the brokers are known to have set all timestamps.

    The config alone does not show that, since a topic keeps the records that it got before the config was set.
    """
    topics = _topics_with_append_time(admin, {partition.topic for partition in ends})
    places = [(partition, offset) for partition, offset in ends.items() if partition.topic in topics]
    return {
        partition: offset
        for (partition, offset), batches in (admin.read_records(places) if places else {}).items()
        if not isinstance(batches, BrokerError) and begins_with_append_time(memoryview(batches))
    }


def _topics_with_append_time(admin: Admin, topics: Collection[str]) -> set[str]:
    resources = [ConfigResource("topic", topic) for topic in sorted(topics)]
    configs = if_available(admin, lambda: admin.describe_configs(resources, [TIMESTAMP_TYPE]))
    if isinstance(configs, Unknown):
        return set()
    return {
        resource.name
        for resource, entries in configs.items()
        if not isinstance(entries, BrokerError)
        and any(entry.name == TIMESTAMP_TYPE and entry.value == "LogAppendTime" for entry in entries)
    }
