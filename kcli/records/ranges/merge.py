"""Merges the matching records of partitions by time, the oldest first, and decides what to read next. Pure.

Each partition is read piece by piece from its start. A match is released once no partition can still have an earlier
match, assuming that timestamps ascend within each partition.
"""

import heapq
import math
from collections import deque
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kcli.records.ranges.offset_range import OffsetRange

GROWTH = 4  # the factor by which a partition's pieces grow
ROUND_BYTES = 32 << 20  # the total size of the pieces that are read together
MIN_PIECE_BYTES = 1 << 20


def piece_bytes(partitions: int) -> int:
    """Return the largest size of a piece, if this many partitions are searched."""
    return max(MIN_PIECE_BYTES, ROUND_BYTES // partitions)


class Match[Item](NamedTuple):
    offset: int
    time_ms: int
    item: Item


class _Partition[Item]:
    """The progress of a record search in one partition.

    unread      the offset range that has not been searched yet
    reached_ms  the timestamp of the last record searched
    """

    def __init__(self, unread: OffsetRange, step: int) -> None:
        self.unread = unread
        self.step = step
        self.matches: deque[Match[Item]] = deque()
        self.reached_ms: int | None = None


class Merge[Item]:
    """Merges the records that match a search in several partitions into timestamp order.

    `limit` is the number of matching records needed, and sizes the first offset ranges to read.
    """

    def __init__(self, ranges: Sequence[OffsetRange], limit: int) -> None:
        step = max(1, 2 * limit // max(1, len(ranges)))
        self._partitions = {part.partition: _Partition[Item](part, step) for part in ranges}

    def next_pieces(self) -> list[OffsetRange]:
        """Return the offset ranges that must be read before the next match in time order is known."""
        first = self._first_with_match()
        blocking = self._blocking(first.matches[0].time_ms if first else None)
        return [
            partition.unread._replace(end=min(partition.unread.end, partition.unread.start + partition.step))
            for partition in blocking
        ]

    def add(self, piece: OffsetRange, matches: Iterable[Match[Item]], reached_ms: int | None, size: int) -> None:
        """Add the matching records found in the offset range `piece`, and mark that range as searched.

        `piece` is a range from `next_pieces`, or its first part.

        matches     in offset order
        reached_ms  the timestamp that the search reached; None if the piece has no records
        size        the piece's size in bytes, which limits the next piece
        """
        partition = self._partitions[piece.partition]
        partition.unread = partition.unread._replace(start=piece.end)
        partition.matches.extend(matches)
        partition.reached_ms = partition.reached_ms if reached_ms is None else reached_ms
        allowed_bytes = piece_bytes(len(self._partitions))
        partition.step = max(1, min(GROWTH * partition.step, piece.length * allowed_bytes // max(1, size)))

    def take(self, count: int) -> list[Item]:
        """Remove and return up to `count` matches whose place in time order is final."""
        items: list[Item] = []
        partitions = [*self._partitions.values()]
        # The first match of each partition. With equal times, the earlier partition comes first.
        heads = [
            (partition.matches[0].time_ms, index) for index, partition in enumerate(partitions) if partition.matches
        ]
        heapq.heapify(heads)
        horizon = min(map(self._horizon, partitions), default=math.inf)
        while len(items) < count and heads and heads[0][0] <= horizon:
            _, index = heapq.heappop(heads)
            matches = partitions[index].matches
            items.append(matches.popleft().item)
            if matches:
                heapq.heappush(heads, (matches[0].time_ms, index))
            else:
                horizon = min(horizon, self._horizon(partitions[index]))
        return items

    def remaining(self) -> list[OffsetRange]:
        """Return the offset ranges with which to resume the search: unread offsets, and matches not yet returned."""
        ranges = [self._remaining(partition) for partition in self._partitions.values()]
        return [part for part in ranges if part.length > 0]

    def reached_ms(self) -> int | None:
        """Return the timestamp up to which all partitions have been searched.

        Return None if the timestamp is unknown or the search is complete.
        """
        times = [
            partition.matches[0].time_ms if partition.matches else partition.reached_ms
            for partition in self._partitions.values()
            if partition.matches or partition.unread.length > 0
        ]
        known = [time for time in times if time is not None]
        return min(known) if known and len(known) == len(times) else None

    def _remaining(self, partition: _Partition[Item]) -> OffsetRange:
        if not partition.matches:
            return partition.unread
        return partition.unread._replace(start=partition.matches[0].offset)

    def _first_with_match(self) -> _Partition[Item] | None:
        candidates = (partition for partition in self._partitions.values() if partition.matches)
        return min(candidates, key=lambda partition: partition.matches[0].time_ms, default=None)

    def _blocking(self, time_ms: int | None) -> list[_Partition[Item]]:
        """Return the partitions that must be read further before a match at `time_ms` can be returned in time order.

        With None, return every partition that has unread offsets and no buffered match.
        """
        limit_ms = math.inf if time_ms is None else time_ms
        return [partition for partition in self._partitions.values() if self._horizon(partition) < limit_ms]

    def _horizon(self, partition: _Partition[Item]) -> float:
        """Return the time beyond which no match can be returned until this partition has been read further."""
        if partition.matches or partition.unread.length <= 0:
            return math.inf
        return -math.inf if partition.reached_ms is None else partition.reached_ms
