"""Compares two replicas of a partition batch by batch, and finds the first difference."""

from collections.abc import Sequence
from contextlib import suppress
from itertools import zip_longest
from typing import Any, NamedTuple

from kcli.logs import checked_records
from kcli.logs.batches import SegmentBatch
from kcli.logs.checked_records import DumpedRecord
from kcli.logs.corruption import UnreadableBatch
from kcli.logs.partition_directory import Segment, batches_from
from kcli_protocol.records.batch import MAGIC, Header

# The fields of a header, with the names in Kafka's tools. Length and CRC are compared last, since they depend on the
# others.
_HEADER = {
    "base_offset": "baseOffset",
    "partition_leader_epoch": "partitionLeaderEpoch",
    "magic": "magic",
    "attributes": "attributes",
    "last_offset_delta": "lastOffsetDelta",
    "base_timestamp": "baseTimestamp",
    "max_timestamp": "maxTimestamp",
    "producer_id": "producerId",
    "producer_epoch": "producerEpoch",
    "base_sequence": "baseSequence",
    "count": "count",
}
_RECORD = {"offset": "offset", "timestamp_ms": "timestamp", "key": "key", "value": "value", "headers": "headers"}


class Difference(NamedTuple):
    """The first difference between two replicas: in the batch at `positions` of `files`, or in its record at `offset`.

    sound  whether the CRC of each batch is correct: if one is corrupt, the other one has the original data
    """

    offset: int
    files: tuple[str, str]
    positions: tuple[int, int]
    field: str
    values: tuple[Any, Any]
    sound: tuple[bool, bool]


class Comparison(NamedTuple):
    """The result of comparing the logs of two replicas of a partition.

    start       the first offset that both replicas may have
    same_until  the replicas are equal below this offset
    ends        the log end offset of each replica
    """

    start: int
    same_until: int
    ends: tuple[int, int]
    difference: Difference | None


def compare_replicas(first_replica: Sequence[Segment], second_replica: Sequence[Segment]) -> Comparison:
    """Compare two replicas batch by batch, up to their first difference. Raises Failure if a file cannot be read."""
    start = same_until = max(first_replica[0].base, second_replica[0].base)
    ends = _end(first_replica), _end(second_replica)
    for first, second in zip_longest(batches_from(first_replica, start), batches_from(second_replica, start)):
        if first is None or second is None:
            break
        if first[1].whole != second[1].whole:
            offset, field, values = _difference(first[1], second[1])
            files, positions = (first[0].log, second[0].log), (first[1].position, second[1].position)
            return Comparison(
                start,
                same_until,
                ends,
                Difference(
                    offset,
                    files,
                    positions=positions,
                    field=field,
                    values=values,
                    sound=(first[1].is_sound, second[1].is_sound),
                ),
            )
        same_until = first[1].last_offset + 1
    return Comparison(start, same_until, ends, None)


def _end(segments: Sequence[Segment]) -> int:
    end = segments[-1].base
    for _, batch in batches_from(segments[-1:]):
        end = batch.last_offset + 1
    return end


def _difference(first: SegmentBatch, second: SegmentBatch) -> tuple[int, str, tuple[Any, Any]]:
    """Return the offset, field name and both values of the first difference between two batches."""
    if first.magic < MAGIC or second.magic < MAGIC:
        return min(first.last_offset, second.last_offset), "message", (f"magic {first.magic}", f"magic {second.magic}")
    headers = first.head(), second.head()
    offset = min(header.base_offset for header in headers)
    for name, kafka_name in _HEADER.items():
        values = getattr(headers[0], name), getattr(headers[1], name)
        if values[0] != values[1]:
            return offset, kafka_name, values
    record_difference = _record_difference(first, second, headers)
    if record_difference:
        return record_difference
    position = next(
        (position for position, pair in enumerate(zip(first.whole, second.whole, strict=False)) if pair[0] != pair[1]),
        0,
    )
    return offset, f"byte {position} of the batch", (first.whole[position], second.whole[position])


def _record_difference(
    first: SegmentBatch, second: SegmentBatch, headers: tuple[Header, Header]
) -> tuple[int, str, tuple[Any, Any]] | None:
    """Return the offset, field and values of the first differing record.

    Return None if the records are equal or unreadable.
    """
    for first_record, second_record in zip(_records(first, headers[0]), _records(second, headers[1]), strict=False):
        for name, kafka_name in _RECORD.items():
            values = getattr(first_record, name), getattr(second_record, name)
            if values[0] != values[1]:
                return first_record.offset, kafka_name, values
    return None


def _records(batch: SegmentBatch, header: Header) -> list[DumpedRecord]:
    """Return the records of a batch, up to the first unreadable record."""
    records: list[DumpedRecord] = []
    with suppress(UnreadableBatch):
        records.extend(checked_records.read_records(checked_records.decompressed_records(batch, header), header))
    return records
