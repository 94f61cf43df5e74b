"""Reads the records of a dead letter topic."""

from collections.abc import Collection, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.dead_letters.journal import ReplayJournal
from kcli.dead_letters.plan import DeadLetter, DeadLetterFilter, Position
from kcli.errors import Failure, few_of
from kcli.printing import print_message
from kcli.records.plan.dead_letter_headers import HeaderReader
from kcli.records.plan.record_filter import RecordFilter, UndecidedRecord
from kcli.records.plan.time_filter import TimeFilter
from kcli.records.ranges.offset_range import Bounds, OffsetRange, ReadProgress, total
from kcli.records.ranges.options import confirm_size
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource
from kcli.records.search import Search
from kcli_protocol.records.batch import Record


class Selection(NamedTuple):
    """The options that select dead-letter records.

    positions    the partitions and offsets to select; empty selects all
    is_filtered  whether an option excludes records of the topic
    search       the run of `records`, which knows what it could not decode
    read_to_end  whether to look for late records in the whole topic, or nowhere; None: in a look-ahead
    """

    topic: str
    bounds: Bounds
    positions: frozenset[Position]
    filter: DeadLetterFilter
    records: RecordFilter
    headers: HeaderReader
    is_filtered: bool
    search: Search | None = None
    read_to_end: bool | None = None


class DeadLetterTopic:
    """The selected records that a dead letter topic has now; later records are never read. Methods raise Failure.

    unmatched   how many records an iteration read, if it selected none
    unreadable  the batches that an iteration has left out, with the reason
    undecided   why an iteration has ended early. All later ones end at the same record, so that they agree
    """

    def __init__(self, source: RangeSource, selection: Selection, bar: ReadProgressBar, *, yes: bool) -> None:
        self._source = source
        self._selection = selection
        self._bar = bar
        partitions = source.partitions([selection.topic])
        cuts = source.cuts(partitions, selection.bounds, is_search=True)
        look_ahead = source.look_ahead(cuts, selection.bounds, read_to_end=selection.read_to_end)
        look_ahead.finish()
        self._ranges: Sequence[OffsetRange] = look_ahead.ranges()
        self._has_noted_times = False
        if selection.positions:
            self._ranges = _ranges_of(selection.positions, self._ranges)
        self._topic_id = source.topic_id(selection.topic)
        self.unmatched = 0
        self.undecided: UndecidedRecord | None = None
        self._undecided_position: Position | None = None
        self.unreadable: dict[OffsetRange, str] = {}
        for line in (*look_ahead.unread_notes(), *source.open_transactions(partitions)):
            print_message(line)
        if not selection.positions:
            confirm_size(total(source.estimate(self._ranges).values()), yes=yes)

    def journal(self, admin: Admin) -> ReplayJournal:
        return ReplayJournal(admin.cluster_id(), self._selection.topic, str(self._topic_id))

    def __iter__(self) -> Iterator[DeadLetter]:
        """Yield records partition by partition, so that --max selects the same records in a dry run and a real run."""
        # A prompt may have waited for a long time, and the ranges and the journal are invalid if the topic was
        # replaced.
        self._source.check_identity([self._selection.topic])
        offsets = sum(part.length for part in self._ranges)
        offsets_before = 0
        count = 0
        size = 0
        has_chosen = False
        bounds = self._selection.bounds
        times = TimeFilter(bounds.since_ms, bounds.until_ms) if bounds.has_time else None
        for part in self._ranges:
            for batch in self._source.read([part]):
                records = self._records(batch)
                if search := self._selection.search:
                    search.sample(batch)
                for record in records:
                    dead_letter = DeadLetter(part.partition, record, self._selection.headers.cause(record.headers))
                    if self._undecided_position and dead_letter.position >= self._undecided_position:
                        return
                    try:
                        is_selected = self._is_selected(dead_letter)
                    except UndecidedRecord as undecided:
                        self.undecided = undecided
                        self._undecided_position = dead_letter.position
                        return
                    if is_selected and (times is None or times.selects(record.timestamp)):
                        has_chosen = True
                        yield dead_letter
                count = count + len(records)
                size = size + batch.head.size
                self._bar.update(partial(ReadProgress, offsets_before + batch.end - part.start, offsets, count, size))
            offsets_before += part.length
        self.unmatched = 0 if has_chosen else count
        if times and not self._has_noted_times:
            self._has_noted_times = True
            self._bar.clear()
            for line in times.notes():
                print_message(line)

    def _is_selected(self, dead_letter: DeadLetter) -> bool:
        """Return whether a dead-letter record passes the filters.

        It is decoded with the schemas of its origin topic.
        """
        selection = self._selection
        topic = dead_letter.cause.origin or selection.topic
        return selection.filter.selects(dead_letter.cause) and selection.records.selects(dead_letter.record, topic)

    def _records(self, batch: FetchedBatch) -> list[Record]:
        try:
            return batch.records()
        except Corrupt as corrupt:
            start = max(batch.start, batch.head.base_offset)
            self.unreadable[OffsetRange(batch.topic, batch.partition, start, batch.end)] = corrupt.message
            return []


def _ranges_of(positions: Collection[Position], ranges: Sequence[OffsetRange]) -> list[OffsetRange]:
    """Return a one-offset range for each position. Raises Failure if a position is outside of `ranges`."""
    by_partition = {part.partition: part for part in ranges}
    chosen = list[OffsetRange]()
    missing = list[str]()
    for partition, offset in sorted(positions):
        part = by_partition.get(partition)
        if part is not None and part.start <= offset < part.end:
            chosen.append(part._replace(start=offset, end=offset + 1))
        else:
            missing.append(f"{partition}/{offset}")
    if missing:
        advice = "--letter takes a partition and offset in the DLQ, not in the origin topic."
        raise Failure(f"{ranges[0].topic} has no record at {few_of(missing)}.", advice)
    return chosen
