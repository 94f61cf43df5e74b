"""How far the application of a group member has read: this decides which offsets may be committed.

A record counts as read when the application has printed or processed it. A partition is read up to the first returned
record that has not been processed; without one, up to the fetcher's position, which is known even if no record came.
"""

from collections import deque
from collections.abc import Iterable, Mapping

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch
from kcli_protocol.records.batch import Record

NO_END = 1 << 63


class ReadPositions:
    def __init__(self) -> None:
        self._chunks: deque[FetchedChunk] = deque()  # fetched, not returned yet
        self._batches: deque[FetchedBatch] = deque()  # of a chunk that was returned in part
        self._records: deque[tuple[TopicPartition, Record]] = deque()  # of a batch that was returned in part
        # The offset of the first record that has not been processed, for each partition that has one.
        self._firsts: dict[TopicPartition, int] = {}
        # The offset after the last returned record, for the same partitions.
        self._ends: dict[TopicPartition, int] = {}

    def add(self, chunks: Iterable[FetchedChunk]) -> None:
        """Add chunks from the fetcher, in order."""
        for chunk in chunks:
            key = chunk.key
            self._firsts.setdefault(key, chunk.start)
            self._ends[key] = chunk.end
            self._chunks.append(chunk)

    def next_chunk(self) -> FetchedChunk | None:
        """The next chunk for the application."""
        return self._chunks.popleft() if self._chunks else None

    def next_records(self, most: int) -> list[tuple[TopicPartition, Record]]:
        """The next records for the application: at most as many as one poll of Kafka's consumer returns."""
        while (self._batches or self._chunks) and len(self._records) < most:
            if not self._batches:
                self._batches.extend(self._chunks.popleft().batches())
            block = self._batches.popleft()
            key = block.key
            records = block.records()
            self._records.extend((key, record) for record in records)
            if not records:  # compaction has removed all its records
                self.mark_read({key: block.end})
        return [self._records.popleft() for _ in range(min(most, len(self._records)))]

    def mark_read(self, offsets: Mapping[TopicPartition, int]) -> None:
        """All records before these offsets have been processed."""
        for key, offset in offsets.items():
            if offset >= self._ends.get(key, NO_END):
                del self._firsts[key], self._ends[key]
            elif key in self._firsts:
                self._firsts[key] = offset

    def position(self, key: TopicPartition, fetched: int) -> int:
        """The offset up to which a partition is read. `fetched` is the fetcher's position, negative if unknown."""
        return self._firsts.get(key, fetched)

    def stop_partition(self, key: TopicPartition, fetched: int) -> None:
        """Return no further records of a partition. Those already returned may still be processed."""
        self._firsts.setdefault(key, fetched)
        self._ends[key] = NO_END
        self._discard({key})

    def forget(self, keys: Iterable[TopicPartition]) -> None:
        """The partitions have been assigned to other members, or are read again from another offset."""
        partitions = set(keys)
        self._discard(partitions)
        for key in partitions:
            self._firsts.pop(key, None)
            self._ends.pop(key, None)

    def _discard(self, keys: set[TopicPartition]) -> None:
        if any(chunk.key in keys for chunk in self._chunks):
            self._chunks = deque(chunk for chunk in self._chunks if chunk.key not in keys)
        if self._batches:
            self._batches = deque(block for block in self._batches if block.key not in keys)
        if self._records:
            self._records = deque(row for row in self._records if row[0] not in keys)
