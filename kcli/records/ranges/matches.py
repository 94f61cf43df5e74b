"""Reads the offset ranges that a `Merge` or a `Ranking` requests, and passes it the matching records."""

import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.records.ranges.look_ahead import partition_share
from kcli.records.ranges.merge import ROUND_BYTES, Match, Merge
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.ranking import Block, Landmark, Ranking
from kcli.records.ranges.source import RangeSource, size_in_range
from kcli_protocol.records.batch import Record

MIN_FETCH_BYTES = 1 << 14  # per partition
PAUSE_INTERVAL_S = 0.25


class FoundRecord(NamedTuple):
    """A matching record without its batch, which would keep a whole response in memory."""

    partition: int
    has_append_time: bool
    record: Record


class Matcher(NamedTuple):
    """Finds the matching records in fetched data.

    of_chunk  may return None, to leave the chunk's batches to `of_batch`
    """

    of_batch: Callable[[FetchedBatch], Sequence[Record]]
    of_chunk: Callable[[FetchedChunk], Sequence[Record] | None] = lambda chunk: None

    def matches(self, chunk: FetchedChunk) -> list[Match[FoundRecord]]:
        if (records := self.of_chunk(chunk)) is None:
            records = [record for batch in chunk.batches() for record in self.of_batch(batch)]
        has_append_time = chunk.has_append_time
        return [
            Match(record.offset, record.timestamp, FoundRecord(chunk.partition, has_append_time, record))
            for record in records
        ]


class OldestSearch:
    """Finds the first `limit` matches in ranges of one topic, and merges the partitions by time."""

    def __init__(self, source: RangeSource, ranges: Sequence[OffsetRange], limit: int, matcher: Matcher) -> None:
        self._source = source
        self._needed = limit
        self._matcher = matcher
        self.progress = Merge[FoundRecord](ranges, limit)
        _limit_fetches(source, len(ranges))

    def rounds(self) -> Iterator[list[FoundRecord] | None]:
        """Yield the matches whose order is final after each round of reading, and None during a long round."""
        while self._needed and (pieces := self.progress.next_pieces()):
            collectors = {piece.topic_partition: _FirstMatches(piece, self._needed) for piece in pieces}
            for chunk in _read(self._source, pieces):
                if chunk is None:
                    yield None
                else:
                    collectors[chunk.topic_partition].add(chunk, self._matcher.matches(chunk))
            for collector in collectors.values():
                collector.hand_over(self.progress)
            matches = self.progress.take(self._needed)
            self._needed -= len(matches)
            yield matches


class NewestSearch:
    """Finds the `limit` matches with the highest timestamps in ranges of one topic, the newest first.

    read_to_end  whether to read all of the ranges, instead of stopping after a look-ahead
    """

    def __init__(
        self,
        source: RangeSource,
        ranges: Sequence[OffsetRange],
        limit: int,
        matcher: Matcher,
        *,
        read_to_end: bool = False,
    ) -> None:
        self._source = source
        self._matcher = matcher
        partitions = {part.topic_partition for part in ranges if part.length}
        self.progress = Ranking[FoundRecord](ranges, limit, partition_share(len(partitions)), read_to_end=read_to_end)
        self.untimed_matches = 0  # those without a timestamp that have been read; they rank lowest
        _limit_fetches(source, len(partitions))

    def rounds(self) -> Iterator[list[FoundRecord] | None]:
        """Yield the matches that have a look-ahead behind them after each round, and None during a long round."""
        while pieces := self.progress.next_pieces():
            yield from self._read_pieces(pieces)
            self._check_order()
            yield self.progress.take()

    def all_matches(self) -> list[FoundRecord]:
        """Return the matches at the end, when a record that was read late has also found its place among them."""
        while pieces := self.progress.next_pieces():
            for _ in self._read_pieces(pieces):
                pass
            if not self.progress.next_pieces():
                self._check_order()
        return self.progress.take()

    def _check_order(self) -> None:
        if times := self.progress.doubts():
            records = self._source.first_records(times).items()
            self.progress.add_landmarks(
                {partition.partition: Landmark(record.offset, record.timestamp) for partition, record in records}
            )

    def _read_pieces(self, requested: Sequence[OffsetRange]) -> Iterator[None]:
        pieces = {piece.topic_partition: piece for piece in requested}
        blocks = defaultdict[TopicPartition, list[Block]](list)
        for chunk in _read(self._source, requested):
            if chunk is None:
                yield None
                continue
            partition = chunk.topic_partition
            piece = pieces[partition]
            if partition not in blocks and (base_offset := next(chunk.batches()).head.base_offset) < piece.start:
                # The next piece would fetch this batch again.
                chunk.start = max(base_offset, self.progress.first_offset(piece))
                piece = pieces[partition] = piece._replace(start=chunk.start)
            blocks[partition].append(Block(chunk.summary.last_ms, size_in_range(chunk), chunk.count))
            matches = self._matcher.matches(chunk)
            self.untimed_matches += sum(match.time_ms < 0 for match in matches)
            self.progress.offer(piece, matches)
        for partition, piece in pieces.items():
            self.progress.add(piece, blocks[partition])


def _limit_fetches(source: RangeSource, partitions: int) -> None:
    source.limit_fetches(max(MIN_FETCH_BYTES, ROUND_BYTES // max(1, partitions)))


def _read(source: RangeSource, pieces: Sequence[OffsetRange]) -> Iterator[FetchedChunk | None]:
    """Yield the chunks of the pieces, and None at intervals."""
    reader = source.read(pieces)
    due_s = time.monotonic() + PAUSE_INTERVAL_S
    while not reader.is_finished:
        yield from reader.poll_chunks(1000 * PAUSE_INTERVAL_S)
        if time.monotonic() >= due_s:
            yield None
            due_s = time.monotonic() + PAUSE_INTERVAL_S


class _FirstMatches:
    """Collects the first `needed` matches in one offset range of a partition.

    Once it is full, the rest of the range counts as unread, so that the next page of results begins there.
    """

    def __init__(self, offsets: OffsetRange, needed: int) -> None:
        self._offsets = offsets
        self._needed = needed
        self._matches: list[Match[FoundRecord]] = []
        self._reached_ms: int | None = None
        self._size = 0

    def add(self, chunk: FetchedChunk, matches: Sequence[Match[FoundRecord]]) -> None:
        self._size += size_in_range(chunk)
        self._matches += matches[: self._needed - len(self._matches)]
        last = chunk.batch_with(chunk.end)
        self._reached_ms = last.head.max_timestamp if last.is_whole else last.records()[-1].timestamp

    def hand_over(self, merge: Merge[FoundRecord]) -> None:
        if len(self._matches) < self._needed:
            merge.add(self._offsets, self._matches, self._reached_ms, self._size)
        else:
            last = self._matches[-1]
            merge.add(self._offsets._replace(end=last.offset + 1), self._matches, last.time_ms, self._size)
