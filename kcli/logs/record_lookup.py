"""Explains how a broker finds a record by offset or timestamp: the segment, the index, the scan, the record.

Source: LogSegment.read and findOffsetByTimestamp of Apache Kafka 4.3.1; KIP-33 (time index).
"""

import os
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from kcli.logs import checked_records, indexes, old_messages
from kcli.logs.batches import SegmentBatch, read_batches
from kcli.logs.checked_records import DumpedRecord
from kcli.logs.corruption import CorruptFile, UnreadableBatch
from kcli.logs.open_files import open_file, read_file
from kcli.logs.partition_directory import Segment
from kcli.text.format_timestamps import format_utc
from kcli_protocol.records.batch import MAGIC

SHOWN_BATCHES = 4  # how many batches of a scan are shown: the first ones, and the last
NEAR_BYTES = 64 << 10


class LookupStep(NamedTuple):
    """One step in the explanation of how a broker finds a record on disk, both as text and as JSON data."""

    title: str
    lines: tuple[str, ...]
    data: dict[str, Any]


class LookupResult(NamedTuple):
    """The steps of a search, its result as a sentence, and the record if there is one."""

    steps: tuple[LookupStep, ...]
    record: DumpedRecord | None
    result: str


def find_by_offset(segments: Sequence[Segment], offset: int) -> LookupResult:
    """Find the record with an offset, or the next one if it no longer exists.

    Raises CorruptFile, ConfigurationError.
    """
    if offset < segments[0].base:
        message = f"Offset {offset} is before the first segment, {segments[0].name}: it has been deleted."
        return LookupResult((), None, f"{message} A broker answers OFFSET_OUT_OF_RANGE.")
    index = max(index for index, segment in enumerate(segments) if segment.base <= offset)
    segment, next_base = segments[index], segments[index + 1].base if index + 1 < len(segments) else None
    explanation = "it is the last one" if next_base is None else f"the next one begins at {next_base}"
    steps = [
        LookupStep(
            f"The segment is {segment.name}",
            (f"Its name is its first offset, {segment.base}, which is at or before {offset}; {explanation}.",),
            {"step": "segment", "file": segment.log, "baseOffset": segment.base, "segments": len(segments)},
        )
    ]
    position = _from_index(segment, offset, steps)
    for next_segment in segments[index:]:
        batch = _scan(next_segment, position, lambda batch: batch.last_offset >= offset, f"offset {offset}", steps)
        if batch:
            record = next(
                (candidate for candidate in _records(batch, next_segment) if candidate.offset >= offset), None
            )
            if record:
                return LookupResult(tuple(steps), record, _result_text(record, batch, offset))
        position = 0
    return LookupResult(tuple(steps), None, f"No record has offset {offset} or a later one: the log ends before it.")


def find_by_time(segments: Sequence[Segment], moment_ms: int) -> LookupResult:
    """Find the first record that is not older than a timestamp. Raises CorruptFile, ConfigurationError."""
    steps: list[LookupStep] = []
    searched_time = format_utc(moment_ms)
    for segment in segments:
        entries = _times(segment)
        largest_ms = _latest(segment, entries)
        if largest_ms < moment_ms:
            continue
        steps.append(
            LookupStep(
                f"The segment is {segment.name}",
                (f"It is the first whose largest timestamp, {format_utc(largest_ms)}, is not before {searched_time}.",),
                {"step": "segment", "file": segment.log, "baseOffset": segment.base, "largestTimestamp": largest_ms},
            )
        )
        earlier_entries = [entry for entry in entries if entry.timestamp_ms <= moment_ms]
        offset = earlier_entries[-1].offset if earlier_entries else segment.base
        explanation = f"None is at or before {searched_time}: the search begins with the first offset, {offset}."
        if earlier_entries:
            entry_time = format_utc(earlier_entries[-1].timestamp_ms)
            explanation = f"The last one at or before {searched_time}: {entry_time} -> offset {offset}."
        steps.append(
            LookupStep(
                f"The time index, {os.path.basename(segment.stem)}.timeindex, has {_count(entries)}",
                (explanation,),
                {"step": "timeIndex", "file": f"{segment.stem}.timeindex", "entries": len(entries), "offset": offset},
            )
        )
        position = _from_index(segment, offset, steps)
        batch = _scan(segment, position, lambda batch: _max_ms(batch) >= moment_ms, f"timestamp {searched_time}", steps)
        record = batch and next(
            (candidate for candidate in _records(batch, segment) if candidate.timestamp_ms >= moment_ms), None
        )
        if batch and record:
            return LookupResult(tuple(steps), record, _result_text(record, batch, record.offset))
    return LookupResult(tuple(steps), None, f"No record has the timestamp {searched_time} or a later one.")


def _from_index(segment: Segment, offset: int, steps: list[LookupStep]) -> int:
    """Look up `offset` in the segment's offset index, and return the file position at which to start scanning.

    An explanation of the lookup is appended to `steps`.
    """
    path = f"{segment.stem}.index"
    name = os.path.basename(path)
    if not os.path.exists(path):
        lines = ("The scan begins at position 0. A running kcli server keeps the newest segment's index in memory.",)
        facts: dict[str, Any] = {"step": "offsetIndex", "file": path, "entries": None, "position": 0}
        steps.append(LookupStep(f"The offset index, {name}, is not on disk", lines, facts))
        return 0
    entries = list(indexes.used_entries(indexes.read_offset_index(read_file(path), segment.base), segment.base))
    position = indexes.position_before(entries, offset)
    last_entry = next((candidate for candidate in reversed(entries) if candidate.offset <= offset), None)
    explanation = (
        f"The last one at or before {offset}: offset {last_entry.offset} -> position {last_entry.position}."
        if last_entry
        else f"None is at or before {offset}: the scan begins at position 0."
    )
    facts = {"step": "offsetIndex", "file": path, "entries": len(entries), "position": position}
    facts |= {"entryOffset": last_entry.offset if last_entry else None}
    steps.append(LookupStep(f"The offset index, {name}, has {_count(entries)}", (explanation,), facts))
    return position


def _scan(
    segment: Segment, position: int, is_wanted: Callable[[SegmentBatch], bool], goal: str, steps: list[LookupStep]
) -> SegmentBatch | None:
    """Return the segment's first batch at or after byte `position` for which `is_wanted` is true, or None.

    An explanation of the scan is appended to `steps`.
    """
    lines, passed_batches, result, description = list[str](), 0, None, ""
    with open_file(segment.log) as file:
        if position > file.size:
            words = f"The offset index leads to position {position}, after the end of the segment"
            raise CorruptFile(words, f"{segment.stem}.index", 0)
        for batch in read_batches(file.read, file.size, segment.log, position, NEAR_BYTES):
            description = f"position {batch.position}: {_range(batch)}"
            if is_wanted(batch):
                result = batch
                break
            passed_batches += 1
            if passed_batches < SHOWN_BATCHES:
                lines.append(f"{description}, goes on")
    if passed_batches >= SHOWN_BATCHES:
        lines.append(f"... and {passed_batches - SHOWN_BATCHES + 1} more")
    lines.append(f"{description}, reaches {goal}" if result else f"No batch here reaches {goal}.")
    facts = {"step": "scan", "file": segment.log, "from": position, "passed": passed_batches}
    facts |= {"position": result.position if result else None}
    steps.append(LookupStep(f"{segment.name} is read from position {position} on", tuple(lines), facts))
    return result


def _range(batch: SegmentBatch) -> str:
    first_offset = batch.head().base_offset if batch.magic >= MAGIC else batch.last_offset
    return (
        f"offsets {first_offset} to {batch.last_offset}"
        if first_offset != batch.last_offset
        else f"offset {first_offset}"
    )


def _records(batch: SegmentBatch, segment: Segment) -> Iterator[DumpedRecord]:
    try:
        if batch.magic < MAGIC:
            yield from old_messages.message_records(old_messages.read_message(bytes(batch.whole)))
        else:
            yield from checked_records.read_records(
                checked_records.decompressed_records(batch, batch.head()), batch.head()
            )
    except UnreadableBatch as error:
        raise CorruptFile(str(error), segment.log, batch.position) from error


def _result_text(record: DumpedRecord, batch: SegmentBatch, offset: int) -> str:
    if record.offset != offset:
        return f"Offset {offset} has been compacted away. The next one is {record.offset}."
    if batch.magic >= MAGIC and batch.head().is_control:
        return f"Offset {offset} is a control record, such as a transaction's end: no consumer gets it."
    return f"Offset {offset} is in the batch at position {batch.position}."


def _max_ms(batch: SegmentBatch) -> int:
    return (
        batch.head().max_timestamp
        if batch.magic >= MAGIC
        else old_messages.read_message(bytes(batch.whole)).timestamp_ms
    )


def _times(segment: Segment) -> list[indexes.TimeEntry]:
    path = f"{segment.stem}.timeindex"
    if not os.path.exists(path):
        return []
    return list(indexes.used_entries(indexes.read_time_index(read_file(path), segment.base), segment.base))


def _latest(segment: Segment, entries: Sequence[indexes.TimeEntry]) -> int:
    """Return a segment's largest timestamp by scanning its tail, since the time index on disk may not have it yet."""
    index_path, start = f"{segment.stem}.index", 0
    if entries and os.path.exists(index_path):
        offsets = list(
            indexes.used_entries(indexes.read_offset_index(read_file(index_path), segment.base), segment.base)
        )
        start = indexes.position_before(offsets, entries[-1].offset)
    with open_file(segment.log) as file:
        return max(
            (_max_ms(batch) for batch in read_batches(file.read, file.size, segment.log, min(start, file.size))),
            default=-1,
        )


def _count(items: Sequence[object]) -> str:
    return f"{len(items)} {'entry' if len(items) == 1 else 'entries'}"
