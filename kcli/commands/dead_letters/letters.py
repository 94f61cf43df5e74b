"""Reading the letters of a dead letter topic."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import NamedTuple

from kcli.command_line import options
from kcli.commands.dead_letters.headers import HeaderReader
from kcli.commands.dead_letters.journal import ReplayJournal
from kcli.commands.dead_letters.plan import Letter, LetterFilter
from kcli.common.ranges.offset_range import Bounds, OffsetRange, ReadProgress, total
from kcli.common.ranges.options import confirm_size
from kcli.common.ranges.progress import ReadProgressBar
from kcli.common.ranges.source import RangeSource
from kcli.connection import Connection


class Selection(NamedTuple):
    """The options that choose letters."""

    topic: str
    bounds: Bounds
    filter: LetterFilter
    headers: HeaderReader


class LetterTopic:
    """The chosen letters that the topic has now; later ones are never read. Methods raise Failure."""

    def __init__(self, source: RangeSource, selection: Selection, bar: ReadProgressBar, *, yes: bool) -> None:
        self._source, self._selection, self._bar = source, selection, bar
        keys = source.partitions([selection.topic])
        self._ranges: Sequence[OffsetRange] = source.resolve(keys, selection.bounds)
        for line in source.open_transactions(keys):
            bar.notice(line)
        confirm_size(total(source.estimate(self._ranges).values()), yes=yes)

    def journal(self, connection: Connection) -> ReplayJournal:
        with options.open_admin(connection) as admin:
            topic = self._selection.topic
            return ReplayJournal(admin.cluster_id(), topic, str(self._source.topic_id(topic)))

    def __iter__(self) -> Iterator[Letter]:
        """One partition after the other, so that --max chooses the same letters in a dry run and in the real one."""
        offsets, offsets_before, records, size = sum(part.length for part in self._ranges), 0, 0, 0
        for part in self._ranges:
            for batch in self._source.read([part]):
                for record in batch.records():
                    cause = self._selection.headers.cause(record.headers)
                    if self._selection.filter.selects(cause):
                        yield Letter(part.partition, record, cause)
                records, size = records + batch.count, size + batch.head.size
                self._bar.show(partial(ReadProgress, offsets_before + batch.end - part.start, offsets, records, size))
            offsets_before += part.length
