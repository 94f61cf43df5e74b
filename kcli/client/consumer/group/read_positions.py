"""How far the application of a group member has read: this decides which offsets may be committed.

A record counts as read when the application has printed or processed it. A partition is read up to the first returned
record that has not been processed. If there is no such record, it is read up to the fetcher's position, which is known
even if no record was fetched. While records wait, the fetcher may move on to a truncated log or a recreated topic, so
the origin of such a position is kept here too.
"""

from collections import deque
from collections.abc import Callable, Iterable, Mapping

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.consumer.read_log import OffsetOrigin, ReadLog
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch
from kcli_protocol.records.batch import Record

NO_END = 1 << 63


class ReadPositions:
    """`read_log` returns the log that the fetcher is reading in a partition."""

    def __init__(self, read_log: Callable[[TopicPartition], ReadLog] = lambda partition: ReadLog()) -> None:
        self._read_log = read_log
        self._chunks: deque[FetchedChunk] = deque()  # fetched, not returned yet
        self._batches: deque[FetchedBatch] = deque()  # of a chunk that was returned in part
        self._records: deque[tuple[TopicPartition, Record]] = deque()  # of a batch that was returned in part
        # The offset of the first record that has not been processed, for each partition that has one.
        self._firsts: dict[TopicPartition, int] = {}
        # The offset after the last returned record, for the same partitions.
        self._ends: dict[TopicPartition, int] = {}
        # The log of the last returned record, and that of the first unprocessed one, for the same partitions.
        self._last_logs: dict[TopicPartition, ReadLog] = {}
        self._first_logs: dict[TopicPartition, ReadLog] = {}

    def add(self, chunks: Iterable[FetchedChunk]) -> None:
        """Add chunks from the fetcher, in order."""
        for chunk in chunks:
            partition = chunk.topic_partition
            self._firsts.setdefault(partition, chunk.start)
            self._ends[partition] = chunk.end
            self._last_logs[partition] = log = self._read_log(partition)
            self._first_logs.setdefault(partition, log)
            self._chunks.append(chunk)

    def next_chunk(self) -> FetchedChunk | None:
        return self._chunks.popleft() if self._chunks else None

    def next_records(self, max_records: int) -> list[tuple[TopicPartition, Record]]:
        """The next records for the application: at most as many as one poll of Kafka's consumer returns."""
        while (self._batches or self._chunks) and len(self._records) < max_records:
            if not self._batches:
                self._batches.extend(self._chunks.popleft().batches())
            batch = self._batches.popleft()
            partition = batch.topic_partition
            records = batch.records()
            self._records.extend((partition, record) for record in records)
            # A batch that compaction has emptied counts as read, unless an earlier record still has to be processed.
            if not records and self.position(partition, batch.start) >= batch.start:
                self.mark_read({partition: batch.end})
        return [self._records.popleft() for _ in range(min(max_records, len(self._records)))]

    def mark_read(self, offsets: Mapping[TopicPartition, int]) -> None:
        """Mark all records before these offsets as processed."""
        for partition, offset in offsets.items():
            if offset >= self._ends.get(partition, NO_END):
                self._remove_position(partition)
            elif partition in self._firsts:
                self._firsts[partition] = offset
                self._first_logs[partition] = self._last_logs[partition]

    def position(self, partition: TopicPartition, fetched: int) -> int:
        """Return the offset of the partition's first unprocessed record.

        If no record is pending, return the fetcher's position `fetched`.
        """
        return self._firsts.get(partition, fetched)

    def is_pending(self, partition: TopicPartition) -> bool:
        """Return whether the partition's position is that of an unprocessed record, or it has been stopped."""
        return partition in self._firsts

    def origin(self, partition: TopicPartition, position: int) -> OffsetOrigin:
        """Return the origin of the partition's current `position`."""
        return (self._first_logs.get(partition) or self._read_log(partition)).origin(position)

    def stop_partition(self, partition: TopicPartition, fetched: int) -> None:
        """Return no further records of a partition. Records already returned may still be processed."""
        if partition not in self._firsts:
            self._firsts[partition] = fetched
            self._first_logs[partition] = self._last_logs[partition] = self._read_log(partition)
        self._ends[partition] = NO_END
        self._discard({partition})

    def forget(self, partitions: Iterable[TopicPartition]) -> None:
        """Discard the state of partitions that were assigned to other members, or will be read from another offset."""
        partitions = set(partitions)
        self._discard(partitions)
        for partition in partitions:
            if partition in self._firsts:
                self._remove_position(partition)

    def _remove_position(self, partition: TopicPartition) -> None:
        del self._firsts[partition], self._ends[partition], self._first_logs[partition], self._last_logs[partition]

    def _discard(self, partitions: set[TopicPartition]) -> None:
        if any(chunk.topic_partition in partitions for chunk in self._chunks):
            self._chunks = deque(chunk for chunk in self._chunks if chunk.topic_partition not in partitions)
        if self._batches:
            self._batches = deque(batch for batch in self._batches if batch.topic_partition not in partitions)
        if self._records:
            self._records = deque(entry for entry in self._records if entry[0] not in partitions)
