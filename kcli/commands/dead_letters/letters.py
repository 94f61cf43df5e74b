"""Reading the letters of a dead letter topic."""

from collections.abc import Collection, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from kcli.command_line import options
from kcli.commands.dead_letters.headers import HeaderReader
from kcli.commands.dead_letters.journal import ReplayJournal
from kcli.commands.dead_letters.plan import Letter, LetterFilter, Position
from kcli.common.ranges.offset_range import Bounds, OffsetRange, ReadProgress, total
from kcli.common.ranges.options import confirm_size
from kcli.common.ranges.progress import ReadProgressBar
from kcli.common.ranges.source import RangeSource
from kcli.connection import Connection
from kcli.errors import Failure, few_of
from kcli.plan.record_filter import RecordFilter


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

    read_count    how many letters the last iteration has read
    chosen_count  how many of them were chosen
    """

    def __init__(self, source: RangeSource, selection: Selection, bar: ReadProgressBar, *, yes: bool) -> None:
        self._source, self._selection, self._bar = source, selection, bar
        keys = source.partitions([selection.topic])
        self._ranges: Sequence[OffsetRange] = source.resolve(keys, selection.bounds)
        if selection.positions:
            self._ranges = _ranges_of(selection.positions, self._ranges)
        self.read_count = self.chosen_count = 0
        for line in source.open_transactions(keys):
            bar.notice(line)
        if not selection.positions:
            confirm_size(total(source.estimate(self._ranges).values()), yes=yes)

    def journal(self, connection: Connection) -> ReplayJournal:
        with options.open_admin(connection) as admin:
            topic = self._selection.topic
            return ReplayJournal(admin.cluster_id(), topic, str(self._source.topic_id(topic)))

    def __iter__(self) -> Iterator[Letter]:
        """One partition after the other, so that --max chooses the same letters in a dry run and in the real one."""
        offsets, offsets_before, size = sum(part.length for part in self._ranges), 0, 0
        self.read_count = self.chosen_count = 0
        for part in self._ranges:
            for batch in self._source.read([part]):
                for record in batch.records():
                    letter = Letter(part.partition, record, self._selection.headers.cause(record.headers))
                    if self._selection.filter.selects(letter.cause) and self._selection.records.selects(record):
                        self.chosen_count += 1
                        yield letter
                self.read_count, size = self.read_count + batch.count, size + batch.head.size
                offsets_read = offsets_before + batch.end - part.start
                self._bar.show(partial(ReadProgress, offsets_read, offsets, self.read_count, size))
            offsets_before += part.length


def _ranges_of(positions: Collection[Position], ranges: Sequence[OffsetRange]) -> list[OffsetRange]:
    """A range for each position. Raises Failure: one lies outside of the ranges."""
    by_partition = {part.partition: part for part in ranges}
    chosen, missing = list[OffsetRange](), list[str]()
    for partition, offset in sorted(positions):
        part = by_partition.get(partition)
        if part is not None and part.start <= offset < part.end:
            chosen.append(part._replace(start=offset, end=offset + 1))
        else:
            missing.append(f"{partition}/{offset}")
    if missing:
        advice = "--letter takes the partition and offset in the dead letter topic, not those in the origin."
        raise Failure(f"{ranges[0].topic} has no letter at {few_of(missing)}.", advice)
    return chosen
