"""Finds the matches with the highest timestamps in partitions that are read backwards, and decides what to read. Pure.

Timestamps can be out of order. So a partition is read until a whole look-ahead has no record that is newer than the
worst of the matches that are needed. That look-ahead is short, unless the broker finds a newer record further back.
"""

import heapq
import math
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby, takewhile
from operator import attrgetter
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.records.ranges.merge import GROWTH, Match, piece_bytes
from kcli.records.ranges.offset_range import LATE_MS, OffsetRange, merged

# A look at a few records must be quick on a narrow link, so this is less than the look-ahead behind a time range.
LOOK_AHEAD_BYTES = 500_000  # of all partitions together
MIN_PARTITION_BYTES = 4_000
MIN_RECORDS = 2  # so that one large record is never a whole look-ahead
MAX_TIME_MS = 2**63 - 1
SPARE = 1.1  # a piece is larger by this factor than its estimate requires, which saves a round


class Block(NamedTuple):
    """Adjacent records that have been read, matching or not."""

    newest_ms: int
    size: int
    records: int


class Landmark(NamedTuple):
    """A record that is known without reading it."""

    offset: int
    time_ms: int


class _Partition:
    """The progress of the search in one partition.

    ranges      the offsets to search, in ascending order. Earlier pages have returned the matches between them
    unread      the offsets from the start of `ranges` up to the last piece
    newer       a record further back that the broker has found to be newer than some matches
    taken       the offsets of the matches that have been returned
    """

    def __init__(self, ranges: Sequence[OffsetRange], step: int) -> None:
        self.ranges = ranges
        self.unread = ranges[0]._replace(end=ranges[-1].end)
        self.step = step  # the offsets of the last piece, or of the first
        self.newer: Landmark | None = None
        self.taken: list[int] = []
        self.blocks = deque[Block]()  # at most a look-ahead; the block that was read last comes first
        self.is_window_full = False
        self.last_piece: Block | None = None

    def includes(self, offset: int) -> bool:
        index = bisect_right(self.ranges, offset, key=attrgetter("start")) - 1
        return index >= 0 and offset < self.ranges[index].end

    def horizon_ms(self) -> float:
        """Return the highest timestamp that is expected among the unread records."""
        if self.unread.length <= 0:
            return -math.inf
        return max(block.newest_ms for block in self.blocks) if self.is_window_full else math.inf

    def untaken_parts(self, span: OffsetRange) -> Iterator[OffsetRange]:
        """Yield the parts of `span` that belong to the search, without the matches that have been returned."""
        taken = sorted(self.taken)
        for part in self.ranges:
            start = max(part.start, span.start)
            end = min(part.end, span.end)
            if start < end:
                for offset in taken[bisect_left(taken, start) : bisect_left(taken, end)]:
                    yield part._replace(start=start, end=offset)
                    start = offset + 1
                yield part._replace(start=start, end=end)


class _Candidate[Item](NamedTuple):
    """A match. Of equal timestamps, the one in the lower partition ranks higher, and then the later record."""

    time_ms: int
    negative_partition: int
    offset: int
    piece: OffsetRange
    item: Item


class Ranking[Item]:
    """Keeps the `limit` newest matches in ranges of one topic. A partition can have several ranges.

    disorder_bytes  the look-ahead of a partition that is known to have a newer record further back
    """

    def __init__(
        self, ranges: Sequence[OffsetRange], limit: int, disorder_bytes: int = 0, *, read_to_end: bool = False
    ) -> None:
        by_partition = {number: [*parts] for number, parts in groupby(merged(ranges), attrgetter("partition"))}
        count = max(1, len(by_partition))
        step = max(MIN_RECORDS, 2 * limit // count)
        self._partitions = {number: _Partition(parts, step) for number, parts in by_partition.items()}
        self._share = max(MIN_PARTITION_BYTES, LOOK_AHEAD_BYTES // count)
        self._disorder_bytes = max(self._share, disorder_bytes)
        self._read_to_end = read_to_end
        self._needed = limit
        self._best: list[_Candidate[Item]] = []  # a heap, with the worst match first
        self._passed_ends: dict[OffsetRange, int] = {}  # for each piece, the end of its matches that were not kept
        self._passed_ms = -math.inf  # the highest timestamp of these matches

    def next_pieces(self) -> list[OffsetRange]:
        """Return the offset ranges to read next; none if the newest matches are known."""
        if not self._needed:
            return []
        worst_ms = self._worst_ms()
        return [
            self._next_piece(partition, worst_ms)
            for partition in self._partitions.values()
            if partition.horizon_ms() > worst_ms
        ]

    def first_offset(self, piece: OffsetRange) -> int:
        """Return the offset down to which a piece may be extended, so that it has all of its first batch."""
        return self._partitions[piece.partition].unread.start

    def offer(self, piece: OffsetRange, matches: Iterable[Match[Item]]) -> None:
        """Add matches that were found in a piece."""
        partition = self._partitions[piece.partition]
        has_gaps = len(partition.ranges) > 1
        for offset, time_ms, item in matches:
            if has_gaps and not partition.includes(offset):
                continue
            candidate = _Candidate(time_ms, -piece.partition, offset, piece, item)
            if len(self._best) < self._needed:
                heapq.heappush(self._best, candidate)
            else:
                passed = heapq.heappushpop(self._best, candidate)
                self._passed_ends[passed.piece] = max(self._passed_ends.get(passed.piece, 0), passed.offset + 1)
                self._passed_ms = max(self._passed_ms, passed.time_ms)

    def add(self, piece: OffsetRange, blocks: Sequence[Block]) -> None:
        """Mark a piece as read. `blocks` are in offset order."""
        partition = self._partitions[piece.partition]
        ends = [min(part.end, piece.start) for part in partition.ranges if part.start < piece.start]
        partition.unread = partition.unread._replace(end=max(ends, default=partition.unread.start))
        partition.step = piece.length
        newest_ms = max((block.newest_ms for block in blocks), default=-1)
        partition.last_piece = Block(
            newest_ms, sum(block.size for block in blocks), sum(block.records for block in blocks)
        )
        window = deque[Block]()
        size = 0
        records = 0
        for block in (*blocks, *partition.blocks):
            window.append(block)
            size += block.size
            records += block.records
            partition.is_window_full = size >= self._look_ahead_bytes(partition) and records >= MIN_RECORDS
            if partition.is_window_full:
                break
        partition.blocks = window

    def doubts(self) -> dict[TopicPartition, int]:
        """Return the times to look up before `take`: an unread record at such a time would beat one of its matches."""
        horizon_ms = self._horizon_ms()
        times_ms = [candidate.time_ms for candidate in self._best if candidate.time_ms >= horizon_ms]
        if not times_ms:
            return {}
        time_ms = min(max(0, min(times_ms) + LATE_MS + 1), MAX_TIME_MS)
        return {
            partition.unread.topic_partition: time_ms
            for partition in self._partitions.values()
            if partition.unread.length > 0 and not self._is_out_of_order(partition)
        }

    def add_landmarks(self, first_records: Mapping[int, Landmark]) -> None:
        """Take the answers to `doubts`, by partition. An unread record among them lengthens its look-ahead."""
        for number, record in first_records.items():
            partition = self._partitions[number]
            partition.newer = record
            if self._is_out_of_order(partition):
                partition.is_window_full = False

    def take(self) -> list[Item]:
        """Remove and return the matches that no unread record is expected to beat, the newest first."""
        horizon_ms = self._horizon_ms()
        self._best.sort()
        first = bisect_left(self._best, horizon_ms, key=attrgetter("time_ms"))
        taken = self._best[first:]
        del self._best[first:]
        self._needed -= len(taken)
        for candidate in taken:
            self._partitions[candidate.piece.partition].taken.append(candidate.offset)
        return [candidate.item for candidate in reversed(taken)]

    @property
    def has_read_everything(self) -> bool:
        return all(partition.unread.length <= 0 for partition in self._partitions.values())

    def remaining(self) -> list[OffsetRange]:
        """Return the offset ranges with which to resume the search: unread offsets, and matches not yet returned."""
        ends = dict(self._passed_ends)
        for candidate in self._best:
            ends[candidate.piece] = max(ends.get(candidate.piece, 0), candidate.offset + 1)
        spans = [partition.unread for partition in self._partitions.values()]
        # The matches of a piece that is being read are still among the unread offsets.
        spans += [
            piece._replace(end=end)
            for piece, end in ends.items()
            if piece.start >= self._partitions[piece.partition].unread.end
        ]
        return [*merged(part for span in spans for part in self._partitions[span.partition].untaken_parts(span))]

    def reached_ms(self) -> int | None:
        """Return the timestamp after which all matches have been returned; None if it is unknown, or all have been."""
        reached_ms = max(self._horizon_ms(), self._passed_ms, *(candidate.time_ms for candidate in self._best))
        return int(reached_ms) if math.isfinite(reached_ms) else None

    def _horizon_ms(self) -> float:
        return max((partition.horizon_ms() for partition in self._partitions.values()), default=-math.inf)

    def _worst_ms(self) -> float:
        """Return the timestamp that an unread record must exceed to be needed."""
        may_stop = self._best and len(self._best) == self._needed and not self._read_to_end
        return self._best[0].time_ms if may_stop else -math.inf

    def _is_out_of_order(self, partition: _Partition) -> bool:
        newer = partition.newer
        return bool(newer and 0 <= newer.offset < partition.unread.end and newer.time_ms > self._worst_ms() + LATE_MS)

    def _look_ahead_bytes(self, partition: _Partition) -> int:
        return self._disorder_bytes if self._is_out_of_order(partition) else self._share

    def _next_piece(self, partition: _Partition, worst_ms: float) -> OffsetRange:
        last = partition.last_piece
        step = GROWTH * partition.step if last else partition.step
        if last and last.size:
            offsets_per_byte = partition.step / last.size
            if math.isfinite(worst_ms):
                older = takewhile(lambda block: block.newest_ms <= worst_ms, partition.blocks)
                missing_bytes = self._look_ahead_bytes(partition) - sum(block.size for block in older)
                missing = math.ceil(SPARE * missing_bytes * offsets_per_byte)
                step = missing if last.newest_ms <= worst_ms else max(step, missing)
            step = min(step, int(piece_bytes(len(self._partitions)) * offsets_per_byte))
        unread = partition.unread
        return unread._replace(start=max(unread.start, unread.end - max(1, step)))
