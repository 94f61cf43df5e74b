"""kcli topics --describe --sizes: the offsets and the bytes of partitions, and when they were last written to."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.offsets import EARLIEST, LATEST, MAX_TIMESTAMP, LogPosition
from kcli.command_line import options, unknown
from kcli.errors import Refused, Unreachable
from kcli.text.format_timestamps import format_utc
from kcli.text.tables import is_on_terminal, table_text
from kcli.text.units import format_duration, format_size
from kcli_protocol.errors import ErrorCode

HEADINGS = ("TOPIC", "PARTITION", "FIRST", "LAST", "SIZE", "LAST-WRITE")
# An empty partition has no offsets and no last write; what a broker has not reported is unknown.
NONE, UNKNOWN = "-", "?"


class PartitionSize(NamedTuple):
    """What a partition holds on its leader. None is unknown.

    newest_ms  the highest timestamp of its records; negative if it has none
    """

    start_offset: int | None
    end_offset: int | None
    bytes: int | None
    newest_ms: int | None

    @property
    def is_empty(self) -> bool:
        return self.start_offset is not None and self.start_offset == self.end_offset


def describe_sizes(
    admin: Admin, leaders: Mapping[TopicPartition, int | None]
) -> tuple[str, dict[TopicPartition, dict[str, object]], tuple[str, ...]]:
    """The table of these partitions, their fields for --output json, and lines that say why numbers are unknown."""
    sizes, failed = _query_sizes(admin, leaders)
    text = _table(sizes, options.now_ms(), with_units=is_on_terminal())
    return text, {key: _data(size) for key, size in sizes.items()}, unknown.error_lines(failed)


def _query_sizes(
    admin: Admin, leaders: Mapping[TopicPartition, int | None]
) -> tuple[dict[TopicPartition, PartitionSize], dict[FailedItem, Refused]]:
    """The sizes of these partitions, and why some of their numbers are unknown."""
    led = [key for key, leader in leaders.items() if leader is not None]
    failed: dict[FailedItem, Refused] = {
        key: Refused(ErrorCode.LEADER_NOT_AVAILABLE) for key, leader in leaders.items() if leader is None
    }
    starts, ends, newest = (_positions(admin, led, time, failed) for time in (EARLIEST, LATEST, MAX_TIMESTAMP))
    stored = _leader_bytes(admin, leaders, failed)
    sizes = {
        key: PartitionSize(
            starts[key].offset if key in starts else None,
            ends[key].offset if key in ends else None,
            stored.get(key),
            newest[key].timestamp_ms if key in newest else None,
        )
        for key in leaders
    }
    return sizes, failed


def _positions(
    admin: Admin, keys: Sequence[TopicPartition], time: int, failed: dict[FailedItem, Refused]
) -> dict[TopicPartition, LogPosition]:
    answers = admin.list_offsets(dict.fromkeys(keys, time)) if keys else {}
    failed.update({key: answer for key, answer in answers.items() if isinstance(answer, Refused)})
    return {key: answer for key, answer in answers.items() if not isinstance(answer, Refused)}


def _leader_bytes(
    admin: Admin, leaders: Mapping[TopicPartition, int | None], failed: dict[FailedItem, Refused]
) -> dict[TopicPartition, int]:
    stored: dict[TopicPartition, int] = {}
    for broker in sorted({leader for leader in leaders.values() if leader is not None}):
        try:
            directories = admin.describe_log_dirs(broker)
        except Refused as refused:
            failed[broker] = refused
        except Unreachable as unreachable:
            failed[broker] = Refused(ErrorCode.NETWORK_EXCEPTION, unreachable.message)
        else:
            replicas = (replica for directory in directories for replica in directory.replicas if not replica.future)
            sizes = {(replica.topic, replica.partition): replica.size for replica in replicas}
            stored |= {key: size for key, size in sizes.items() if leaders.get(key) == broker}
    return stored


def _table(sizes: Mapping[TopicPartition, PartitionSize], now_ms: int, *, with_units: bool) -> str:
    """A row for each partition. Without units, sizes are bytes and times are in UTC."""
    rows = [
        (
            topic,
            str(partition),
            *_offset_cells(size),
            _bytes_cell(size, with_units),
            _write_cell(size, now_ms, with_units),
        )
        for (topic, partition), size in sorted(sizes.items())
    ]
    return table_text(HEADINGS, rows, right=(1, 2, 3, 4))


def _data(size: PartitionSize) -> dict[str, object]:
    return {
        "logStartOffset": size.start_offset,
        "logEndOffset": size.end_offset,
        "bytes": size.bytes,
        "lastWriteMs": None if size.is_empty or size.newest_ms is None or size.newest_ms < 0 else size.newest_ms,
    }


def _offset_cells(size: PartitionSize) -> tuple[str, str]:
    if size.is_empty:
        return NONE, NONE
    first = UNKNOWN if size.start_offset is None else str(size.start_offset)
    return first, UNKNOWN if size.end_offset is None else str(size.end_offset - 1)


def _bytes_cell(size: PartitionSize, with_units: bool) -> str:
    if size.bytes is None:
        return UNKNOWN
    return format_size(size.bytes) if with_units else str(size.bytes)


def _write_cell(size: PartitionSize, now_ms: int, with_units: bool) -> str:
    if size.newest_ms is None:
        return NONE if size.is_empty else UNKNOWN
    if size.is_empty or size.newest_ms < 0:
        return NONE
    # Producers may write timestamps of the future.
    if with_units and size.newest_ms <= now_ms:
        return f"{format_duration((now_ms - size.newest_ms) // 1000)} ago"
    return format_utc(size.newest_ms, "seconds")
