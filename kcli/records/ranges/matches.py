"""Reads the offset ranges that a `Merge` requests, and passes it the matching records."""

import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from kcli.client.consumer.fetched_chunks import FetchedChunk, Source
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.records.ranges.merge import ROUND_BYTES, Match, Merge
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli_protocol.records.batch import Record

MIN_FETCH_BYTES = 1 << 14  # per partition
PAUSE_INTERVAL_S = 0.25


class FoundRecord(NamedTuple):
    """A matching record without its batch, which would keep a whole response in memory."""

    partition: int
    has_append_time: bool
    record: Record


class MatchSearch:
    """Finds the first or, `backwards`, the last matches in ranges of one topic, in the order of their timestamps.

    limit              the number of matches that are needed
    matching           returns the matching records of a batch
    matching_of_chunk  returns those of a chunk, or None to leave its batches to `matching`
    """

    def __init__(
        self,
        source: RangeSource,
        ranges: Sequence[OffsetRange],
        limit: int,
        matching: Callable[[FetchedBatch], Sequence[Record]],
        *,
        backwards: bool,
        matching_of_chunk: Callable[[FetchedChunk], Sequence[Record] | None] = lambda chunk: None,
    ) -> None:
        self._source = source
        self._needed = limit
        self._matching = matching
        self._matching_of_chunk = matching_of_chunk
        self._backwards = backwards
        self._not_read_to_end = {part.topic_partition: part for part in ranges if part.length}
        self.merge = Merge[FoundRecord](ranges, limit, backwards=backwards)
        source.limit_fetches(max(MIN_FETCH_BYTES, ROUND_BYTES // max(1, len(ranges))))

    @property
    def has_read_everything(self) -> bool:
        return not self._not_read_to_end

    def rounds(self) -> Iterator[list[FoundRecord] | None]:
        """Yield the matches whose order is final after each round of reading.

        During a long round, yield None at intervals.
        """
        while self._needed and (pieces := self.merge.next_pieces()):
            yield from self._read_pieces(pieces)
            for piece in filter(self._reaches_far_end, pieces):
                del self._not_read_to_end[piece.topic_partition]
            matches = self.merge.take(self._needed)
            self._needed -= len(matches)
            yield matches

    def _reaches_far_end(self, piece: OffsetRange) -> bool:
        whole = self._not_read_to_end.get(piece.topic_partition)
        return whole is not None and (piece.start <= whole.start if self._backwards else piece.end >= whole.end)

    def _read_pieces(self, pieces: Sequence[OffsetRange]) -> Iterator[None]:
        unfinished = {piece.topic_partition: _Piece(piece, self._needed, backwards=self._backwards) for piece in pieces}
        reader = self._source.read(pieces)
        due_s = time.monotonic() + PAUSE_INTERVAL_S
        while unfinished:
            for chunk in reader.poll_chunks(1000 * PAUSE_INTERVAL_S):
                piece = unfinished[chunk.topic_partition]
                if (matching := self._matching_of_chunk(chunk)) is not None:
                    piece.add(chunk, matching)
                else:
                    for batch in chunk.batches():
                        piece.add(batch, self._matching(batch))
            for partition in reader.just_finished:
                unfinished.pop(partition).hand_over(self.merge)
            if time.monotonic() >= due_s:
                yield None
                due_s = time.monotonic() + PAUSE_INTERVAL_S


class _Piece:
    """Collects the matches of a search in one offset range of a partition.

    It keeps at most `needed` matches: the oldest ones, or the newest if the search runs backwards. Once it is full, the
    rest of the range counts as unread, so that the next page of results begins there.
    """

    def __init__(self, offsets: OffsetRange, needed: int, *, backwards: bool) -> None:
        self.offsets = offsets
        self._needed = needed
        self._backwards = backwards
        self.matches: deque[FoundRecord] = deque(maxlen=needed)
        self._reached_ms: int | None = None
        self.size = 0

    def add(self, source: Source, matching: Sequence[Record]) -> None:
        if source.is_whole:
            self.size += source.size
        else:
            self.size += sum(batch.size * batch.count // batch.head.count for batch in source.batches())
        if not self._backwards:
            matching = matching[: self._needed - len(self.matches)]
            last = source.batch_with(source.end)
            self._reached_ms = last.head.max_timestamp if last.is_whole else last.records()[-1].timestamp
        elif self._reached_ms is None:
            self._reached_ms = next(source.batches()).records()[0].timestamp
        self.matches.extend(FoundRecord(source.partition, source.has_append_time, record) for record in matching)

    def hand_over(self, merge: Merge[FoundRecord]) -> None:
        covered, reached_ms = self._covered()
        matches = [Match(match.record.offset, match.record.timestamp, match) for match in self.matches]
        merge.add(covered, matches, reached_ms, self.size)

    def _covered(self) -> tuple[OffsetRange, int | None]:
        """Return the offset range that counts as searched, and the last record timestamp in that range.

        If the search found as many matching records as needed, the range ends at the last match that was kept.
        """
        if len(self.matches) < self._needed:
            return self.offsets, self._reached_ms
        last = self.matches[0 if self._backwards else -1].record
        part = (
            self.offsets._replace(start=last.offset) if self._backwards else self.offsets._replace(end=last.offset + 1)
        )
        return part, last.timestamp
