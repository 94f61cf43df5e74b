"""How many records of a partition a group has not read yet, and how long the oldest of them has been waiting.

The difference of offsets is not exact: transaction markers have offsets, too, and compaction leaves gaps. Both are
visible where the log is read, and for groups that are close to the end, a short piece of it is enough.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from itertools import accumulate, pairwise
from typing import NamedTuple

FIRST_PLAUSIBLE_MS = 946_684_800_000  # the year 2000; a time in seconds, read as milliseconds, is in January 1970


def is_plausible(ms: int) -> bool:
    """Whether a timestamp can be right: some producers send seconds, but Kafka expects milliseconds."""
    return ms >= FIRST_PLAUSIBLE_MS


class LogBatch(NamedTuple):
    """A record batch.

    start, end  its range of offsets, `end` not included
    size        the number of records; 0 for a transaction marker
    first_ms    the timestamp of the first record
    records     offset and timestamp of each record; None: they were not read
    """

    start: int
    end: int
    size: int
    first_ms: int
    records: Sequence[tuple[int, int]] | None = None

    def rest(self, offset: int) -> tuple[int, int]:
        """Return how many records of this batch are at or after `offset`, and the first such record's timestamp."""
        if offset <= self.start or not self.size:
            return self.size, self.first_ms
        if self.records is None:
            return min(self.size, self.end - offset), self.first_ms
        times = [ms for record_offset, ms in self.records if record_offset >= offset]
        return len(times), times[0] if times else self.first_ms

    def split(self, offsets: Sequence[int]) -> list[LogBatch]:
        """Cut the batch at these ascending offsets. The parts need no `records`, which can take megabytes."""
        records = self.records
        if records is None:
            return [self]
        bounds = [self.start, *(offset for offset in offsets if self.start < offset < self.end), self.end]
        parts = []
        for start, end in pairwise(bounds):
            first, stop = (bisect_left(records, offset, key=lambda record: record[0]) for offset in (start, end))
            parts.append(LogBatch(start, end, stop - first, records[first][1] if first < stop else self.first_ms))
        return parts


class LogPiece:
    """A run of consecutive record batches that was fetched from a partition, beginning at offset `start`."""

    def __init__(self, start: int, batches: Sequence[LogBatch]) -> None:
        self.start = start
        self.end = batches[-1].end if batches else start
        self.batches = batches
        self._ends = [batch.end for batch in batches]
        self._records_from = [*accumulate((batch.size for batch in reversed(batches)), initial=0)][::-1]

    def unread(self, offset: int) -> tuple[int, int | None]:
        """Return the number of records at or after `offset`, and the first such record's timestamp (None if none)."""
        index = bisect_right(self._ends, offset)
        count, first_ms = self.batches[index].rest(offset)
        if count:
            return count + self._records_from[index + 1], first_ms
        next_ms = next((batch.first_ms for batch in self.batches[index + 1 :] if batch.size), None)
        return self._records_from[index + 1], next_ms


class KnownLog(NamedTuple):
    """What is known of a partition's log.

    pieces     the known parts of the log, in the order of their offsets
    newest_ms  the log's largest timestamp, if it was requested
    """

    start: int
    end: int
    pieces: Sequence[LogPiece] = ()
    newest_ms: int = 0

    def piece(self, offset: int) -> LogPiece | None:
        """Return the fetched run of batches that contains `offset`, or None if that offset was not fetched."""
        index = bisect_right(self.pieces, offset, key=lambda piece: piece.start) - 1
        return self.pieces[index] if index >= 0 and offset < self.pieces[index].end else None


class UnreadRecords(NamedTuple):
    """How many records a group has not read, and since when.

    exact     whether all records were counted; otherwise offsets were counted after the part that was read
    since_ms  the timestamp of the oldest unread record; None: it is unknown, or there is none
    """

    records: int
    exact: bool = True
    since_ms: int | None = None


def count_unread(log: KnownLog, committed: int) -> UnreadRecords:
    """The unread records after a committed offset. Records that were deleted do not count."""
    offset = max(committed, log.start)
    if offset >= log.end:
        return UnreadRecords(0)
    piece = log.piece(offset)
    if piece is None:
        return UnreadRecords(log.end - offset, exact=False)
    count, since_ms = piece.unread(offset)
    is_exact = piece.end >= log.end
    # The piece may contain records that were written after the end was requested.
    count = min(count + max(0, log.end - piece.end), log.end - offset)
    return UnreadRecords(count, is_exact, since_ms if since_ms is not None and since_ms >= 0 else None)
