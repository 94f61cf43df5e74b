"""Counts and reports the late records that a cut leaves out of its time range.

A command that exports by time keeps its cut, so that adjacent ranges have each record once. But one record from a fast
clock can cut off most of a range, and then the command fails.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.model import TopicPartition
from kcli.errors import few_of
from kcli.records.plan.record_filter import RecordFilter, UndecidedRecord
from kcli.records.ranges.leaderless import partition_names
from kcli.records.ranges.look_ahead import LookAhead, records_of
from kcli.records.ranges.offset_range import LATE_MS, Bounds, Cut, LateRecords
from kcli.text.format_timestamps import format_utc
from kcli.text.units import count_of
from kcli_protocol.records.fast_reader import FastRecord

if TYPE_CHECKING:
    from kcli.records.ranges.source import RangeSource

NO_FILTER = RecordFilter()
CLONE_ADVICE = "A run without --until clones them too. To accept the cut, add --no-read-to-end."


class LateCounter:
    """Counts the records behind the cuts of a look-ahead that are over LATE_MS older than the record at the cut."""

    def __init__(self, look_ahead: LookAhead, bounds: Bounds, selected: RecordFilter) -> None:
        self._look_ahead = look_ahead
        self._bounds = bounds
        self._selected = selected
        self.counts = Counter[TopicPartition]()

    def add(self, chunk: FetchedChunk) -> None:
        """Count the late records in a chunk behind the cut."""
        cut = self._look_ahead.cut_records[chunk.topic_partition]
        times = range(self._bounds.since_ms or 0, min(self._bounds.until_ms or 0, cut.timestamp_ms - LATE_MS))
        in_range = [record for record in records_of(chunk) if record.timestamp in times]
        if count := _count_matches(in_range, chunk.topic, self._selected):
            self.counts[chunk.topic_partition] += count

    def result(self, delivered: Mapping[TopicPartition, int]) -> list[LateRecords]:
        look_ahead = self._look_ahead
        return [
            LateRecords(
                partition,
                look_ahead.cut_records[partition].offset,
                count,
                is_lower_bound=look_ahead.has_unread_rest(partition),
                is_majority=count > delivered.get(partition, 0),
            )
            for partition, count in sorted(self.counts.items())
        ]


def find(
    source: RangeSource,
    cuts: Sequence[Cut],
    bounds: Bounds,
    *,
    selected: RecordFilter = NO_FILTER,
    rate: int | None = None,
) -> list[LateRecords]:
    """Look ahead of the cuts, and return their late records. Raises Failure.

    They are compared with the whole cut, so a resumed or repeated run gets the result of the first.
    """
    look_ahead = source.look_ahead(cuts, bounds, rate=rate)
    counter = LateCounter(look_ahead, bounds, selected)
    for chunks in look_ahead.polls():
        for chunk in filter(look_ahead.is_behind_cut, chunks):
            counter.add(chunk)
    delivered = Counter[TopicPartition]()
    reader = source.read([part for part, _ in cuts if part.topic_partition in counter.counts], rate=rate)
    reader.skip_corrupt_batches()
    while not reader.is_finished:
        for chunk in reader.poll_chunks():
            partition = chunk.topic_partition
            delivered[partition] += _count_matches(records_of(chunk), chunk.topic, selected)
            if delivered[partition] >= counter.counts[partition]:
                reader.drop(partition)
    return counter.result(delivered)


def _count_matches(records: Sequence[FastRecord], topic: str, selected: RecordFilter) -> int:
    """Count the records that match, or may match."""
    count = 0
    for record in records:
        try:
            count += selected.selects(record, topic)
        except UndecidedRecord:
            count += 1
    return count


def is_failure(late: Sequence[LateRecords]) -> bool:
    return any(part.is_majority for part in late)


def copy_advice(bounds: Bounds) -> str:
    """The time is exact, because a relative one moves. Another --until could end at the same newer record."""
    return (
        f"To copy the rest, including them, use --since {format_utc(bounds.until_ms or 0)} without --until. "
        "To accept the cut, add --no-read-to-end."
    )


def describe(late: Sequence[LateRecords], advice: str) -> str:
    """Return the report of some late records: one line for what is missing, and one with `advice`."""
    count = sum(part.records for part in late)
    amount = count_of(count, "late record")
    if any(part.is_lower_bound for part in late):
        amount = f"at least {amount}"
    places = few_of([f"{part.topic_partition} at offset {part.cut_offset}" for part in late])
    text = f"The time range lacks {amount}, because a newer record ends it: {places}."
    if emptied := [part.topic_partition for part in late if part.is_majority]:
        text += f" Most of its records in {partition_names(emptied)} are missing."
    return f"{text}\n{advice}"
