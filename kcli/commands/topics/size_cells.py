"""The sizes of partitions and topics, as cells of tables and as fields of JSON.

On a terminal, cells have units. In a pipe, sizes are bytes and times are in UTC.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.text.format_timestamps import format_utc
from kcli.text.tables import is_on_terminal, table_text
from kcli.text.units import format_duration, format_size

HEADINGS = ("TOPIC", "PARTITION", "FIRST", "LAST", "SIZE", "LAST-WRITE")
# An empty partition has no offsets and no last write; what a broker has not reported is unknown.
NONE = "-"
UNKNOWN = "?"
NO_TIMESTAMP = -1


class PartitionSize(NamedTuple):
    """A partition's offset range and size in bytes on its leader. A field is None if it is unknown.

    newest_ms  the highest timestamp of its records; negative if it has none
    """

    start_offset: int | None
    end_offset: int | None
    bytes: int | None
    newest_ms: int | None

    @property
    def is_empty(self) -> bool:
        return self.start_offset is not None and self.start_offset == self.end_offset

    @property
    def records(self) -> int | None:
        """The number of offsets, which includes transaction markers and the gaps of compaction."""
        return None if self.start_offset is None or self.end_offset is None else self.end_offset - self.start_offset

    @property
    def last_write_ms(self) -> int | None:
        return NO_TIMESTAMP if self.is_empty else self.newest_ms


class TopicSize(NamedTuple):
    """The totals over the partitions of a topic. A total is None if it is unknown for any partition."""

    records: int | None
    bytes: int | None
    last_write_ms: int | None


def total_size(partitions: Sequence[PartitionSize]) -> TopicSize:
    def if_all_known(values: Sequence[int | None]) -> list[int] | None:
        return None if None in values else [value for value in values if value is not None]

    records = if_all_known([size.records for size in partitions])
    stored = if_all_known([size.bytes for size in partitions])
    writes = if_all_known([size.last_write_ms for size in partitions])
    return TopicSize(
        records=None if records is None else sum(records),
        bytes=None if stored is None else sum(stored),
        last_write_ms=None if writes is None else max(writes, default=NO_TIMESTAMP),
    )


def size_table(sizes: Mapping[TopicPartition, PartitionSize], now_ms: int) -> str:
    """The table that follows Kafka's description of topics."""
    rows = [(topic, str(index), *partition_cells(size, now_ms)) for (topic, index), size in sorted(sizes.items())]
    return table_text(HEADINGS, rows, right=(1, 2, 3, 4))


def partition_cells(size: PartitionSize, now_ms: int) -> tuple[str, ...]:
    """Return the table cells for a partition: first offset, last offset, bytes, and last write time."""
    return *_offset_cells(size), _bytes_cell(size.bytes), _write_cell(size.last_write_ms, now_ms)


def topic_cells(partitions: Sequence[PartitionSize], now_ms: int, *, may_be_compacted: bool) -> tuple[str, ...]:
    """Return the table cells for a topic: record count, bytes, and last write time.

    On a terminal, a sum that lacks partitions is marked as a lower bound. A compacted topic may have fewer records than
    offsets, so its count is an upper bound, or unknown if it lacks partitions, too.
    """
    total = total_size(partitions)
    records = UNKNOWN if total.records is None else str(total.records)
    stored = _bytes_cell(total.bytes)
    if is_on_terminal():
        known_records = sum(size.records or 0 for size in partitions)
        known_bytes = sum(size.bytes or 0 for size in partitions)
        if total.records and may_be_compacted:
            records = f"<={total.records}"
        elif total.records is None and known_records and not may_be_compacted:
            records = f">={known_records}"
        if total.bytes is None and known_bytes:
            stored = f">={_bytes_cell(known_bytes)}"
    return records, stored, _write_cell(total.last_write_ms, now_ms)


def partition_data(size: PartitionSize) -> dict[str, object]:
    return {
        "logStartOffset": size.start_offset,
        "logEndOffset": size.end_offset,
        "bytes": size.bytes,
        "lastWriteMs": _timestamp_data(size.last_write_ms),
    }


def topic_data(size: TopicSize) -> dict[str, object]:
    return {"records": size.records, "bytes": size.bytes, "lastWriteMs": _timestamp_data(size.last_write_ms)}


def _timestamp_data(timestamp_ms: int | None) -> int | None:
    return None if timestamp_ms is None or timestamp_ms < 0 else timestamp_ms


def _offset_cells(size: PartitionSize) -> tuple[str, str]:
    if size.is_empty:
        return NONE, NONE
    first = UNKNOWN if size.start_offset is None else str(size.start_offset)
    return first, UNKNOWN if size.end_offset is None else str(size.end_offset - 1)


def _bytes_cell(count: int | None) -> str:
    if count is None:
        return UNKNOWN
    return format_size(count) if is_on_terminal() else str(count)


def _write_cell(timestamp_ms: int | None, now_ms: int) -> str:
    if timestamp_ms is None:
        return UNKNOWN
    if timestamp_ms < 0:
        return NONE
    # Producers may write timestamps of the future.
    if is_on_terminal() and timestamp_ms <= now_ms:
        return f"{format_duration((now_ms - timestamp_ms) // 1000)} ago"
    return format_utc(timestamp_ms, "seconds")
