"""Reading the letters of a dead letter topic."""

from collections.abc import Collection, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.commands.dead_letters.journal import ReplayJournal
from kcli.commands.dead_letters.plan import Letter, LetterFilter, Position
from kcli.errors import Failure, few_of
from kcli.printing import print_message
from kcli.records.plan.dead_letter_headers import HeaderReader
from kcli.records.plan.record_filter import RecordFilter
from kcli.records.ranges.offset_range import Bounds, OffsetRange, ReadProgress, total
from kcli.records.ranges.options import confirm_size
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource
from kcli_protocol.records.batch import Record


class Selection(NamedTuple):
    """The options that choose letters.

    positions    empty: any
    is_filtered  whether an option leaves out letters of the topic
    """

    topic: str
    bounds: Bounds
    positions: frozenset[Position]
    filter: LetterFilter
    records: RecordFilter
    headers: HeaderReader
    is_filtered: bool


class LetterTopic:
    """The chosen letters that the topic has now; later ones are never read. Methods raise Failure.

    unmatched   after an iteration that has chosen no letter: how many it has read
    unreadable  the batches that an iteration has left out, with the reason
    """

    def __init__(self, source: RangeSource, selection: Selection, bar: ReadProgressBar, *, yes: bool) -> None:
        self._source = source
        self._selection = selection
        self._bar = bar
        keys = source.partitions([selection.topic])
        self._ranges: Sequence[OffsetRange] = source.resolve(keys, selection.bounds)
        if selection.positions:
            self._ranges = _ranges_of(selection.positions, self._ranges)
        self._topic_id = source.topic_id(selection.topic)
        self.unmatched = 0
        self.unreadable: dict[OffsetRange, str] = {}
        for line in source.open_transactions(keys):
            print_message(line)
        if not selection.positions:
            confirm_size(total(source.estimate(self._ranges).values()), yes=yes)

    def journal(self, admin: Admin) -> ReplayJournal:
        return ReplayJournal(admin.cluster_id(), self._selection.topic, str(self._topic_id))

    def __iter__(self) -> Iterator[Letter]:
        """One partition after the other, so that --max chooses the same letters in a dry run and in the real one."""
        # A question may have waited for long, and the ranges and the journal belong to the topic of before.
        self._source.check_identity([self._selection.topic])
        offsets = sum(part.length for part in self._ranges)
        offsets_before = 0
        count = 0
        size = 0
        has_chosen = False
        for part in self._ranges:
            for batch in self._source.read([part]):
                records = self._records(batch)
                for record in records:
                    letter = Letter(part.partition, record, self._selection.headers.cause(record.headers))
                    if self._is_chosen(letter):
                        has_chosen = True
                        yield letter
                count = count + len(records)
                size = size + batch.head.size
                self._bar.update(partial(ReadProgress, offsets_before + batch.end - part.start, offsets, count, size))
            offsets_before += part.length
        self.unmatched = 0 if has_chosen else count

    def _is_chosen(self, letter: Letter) -> bool:
        """A letter has the schemas of its origin."""
        selection = self._selection
        topic = letter.cause.origin or selection.topic
        return selection.filter.selects(letter.cause) and selection.records.selects(letter.record, topic)

    def _records(self, batch: FetchedBatch) -> list[Record]:
        try:
            return batch.records()
        except Corrupt as corrupt:
            start = max(batch.start, batch.head.base_offset)
            self.unreadable[OffsetRange(batch.topic, batch.partition, start, batch.end)] = corrupt.message
            return []


def _ranges_of(positions: Collection[Position], ranges: Sequence[OffsetRange]) -> list[OffsetRange]:
    """A range for each position. Raises Failure: one lies outside of the ranges."""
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
