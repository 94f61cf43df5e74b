"""The sizes of partitions and topics, as cells of tables and as fields of JSON.

On a terminal, cells have units. In a pipe, sizes are bytes and times are in UTC.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.text.columns import EMPTY_CELL, SIZE, UNKNOWN, UNKNOWN_CELL, Value, at_least, at_most, format_value
from kcli.text.format_timestamps import format_utc
from kcli.text.tables import is_on_terminal, table_text
from kcli.text.units import format_duration

HEADINGS = ("TOPIC", "PARTITION", "FIRST", "LAST", "SIZE", "LAST-WRITE")
NO_TIMESTAMP = -1
# The reads that sizes come from.
OFFSETS = "offsets"
BYTES = "bytes"
LAST_WRITES = "last writes"


class PartitionSize(NamedTuple):
    """A partition's offset range and size in bytes on its leader. A field is None if it is unknown.

    newest_ms  the highest timestamp of its records; negative if it has none
    """

    start_offset: int | None = None
    end_offset: int | None = None
    bytes: int | None = None
    newest_ms: int | None = None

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


Sizes = Mapping[TopicPartition, PartitionSize]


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


def record_count(partitions: Sequence[PartitionSize], *, may_be_compacted: bool) -> Value:
    """A sum that lacks partitions is a lower bound. A compacted topic may have fewer records than offsets."""
    records = total_size(partitions).records
    if records is not None:
        return at_most(records) if may_be_compacted else records
    known = sum(size.records or 0 for size in partitions)
    return at_least(known) if known and not may_be_compacted else UNKNOWN


def byte_count(partitions: Sequence[PartitionSize]) -> Value:
    known = sum(size.bytes or 0 for size in partitions)
    if all(size.bytes is not None for size in partitions):
        return known
    return at_least(known) if known else UNKNOWN


def write_age_ms(timestamp_ms: int | None, now_ms: int) -> Value:
    if timestamp_ms is None:
        return UNKNOWN
    return None if timestamp_ms < 0 else now_ms - timestamp_ms


def size_table(sizes: Sizes, now_ms: int) -> str:
    """The table that follows Kafka's description of topics."""
    rows = [
        (topic, str(index), *_offset_cells(size), _bytes_cell(size), write_cell(size.last_write_ms, now_ms))
        for (topic, index), size in sorted(sizes.items())
    ]
    return table_text(HEADINGS, rows, right=(1, 2, 3, 4))


def partition_data(size: PartitionSize) -> dict[str, object]:
    return {
        "logStartOffset": size.start_offset,
        "logEndOffset": size.end_offset,
        "bytes": size.bytes,
        "lastWriteMs": timestamp_data(size.last_write_ms),
    }


def timestamp_data(timestamp_ms: int | None) -> int | None:
    return None if timestamp_ms is None or timestamp_ms < 0 else timestamp_ms


def _offset_cells(size: PartitionSize) -> tuple[str, str]:
    if size.is_empty:
        return EMPTY_CELL, EMPTY_CELL
    first = UNKNOWN_CELL if size.start_offset is None else str(size.start_offset)
    return first, UNKNOWN_CELL if size.end_offset is None else str(size.end_offset - 1)


def _bytes_cell(size: PartitionSize) -> str:
    return format_value(byte_count([size]), SIZE)


def write_cell(timestamp_ms: int | None, now_ms: int) -> str:
    if timestamp_ms is None:
        return UNKNOWN_CELL
    if timestamp_ms < 0:
        return EMPTY_CELL
    # Producers may write timestamps of the future.
    if is_on_terminal() and timestamp_ms <= now_ms:
        return f"{format_duration((now_ms - timestamp_ms) // 1000)} ago"
    return format_utc(timestamp_ms, "seconds")
