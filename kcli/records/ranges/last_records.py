"""Finding the offset of the last N records of a partition.

Offset arithmetic is not enough: transaction markers take up offsets, and compaction leaves gaps. So batches are counted
backwards from the end, in growing windows, until there are enough records. The records themselves are not decoded.
"""

from collections.abc import Iterable, KeysView

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.model import TopicPartition

GROWTH = 4  # the factor by which each earlier window is larger, in offsets


class _Window:
    """The offset range [start, end) being fetched while counting backward to find a partition's last N records.

    `later_batches` has the first offset and record count of each batch already counted after `end`.

    first  the first offset of the partition
    """

    def __init__(self, first: int, end: int, size: int, later_batches: list[tuple[int, int]]) -> None:
        self.first = first
        self.end = end
        self.size = size
        self.start = max(first, end - size)
        self.batches: list[tuple[int, int]] = []  # the first offset and the number of records of each
        self.later_batches = later_batches


class LastRecords:
    """Finds where each partition's last N records begin, by fetching and counting batches backwards from the end."""

    def __init__(self, requested: int) -> None:
        self._requested = requested
        self._windows: dict[TopicPartition, _Window] = {}
        # How many records to skip at the start of the first printed batch.
        self._to_skip: dict[TopicPartition, int] = {}
        self.steps = 0  # the chunks and windows that have been counted

    @property
    def counting(self) -> KeysView[TopicPartition]:
        return self._windows.keys()

    def start(self, partition: TopicPartition, first: int, end: int) -> int:
        """Start counting the records of a partition from `first` up to `end`; return the offset to read from."""
        if self._requested and first < end:
            window = self._windows[partition] = _Window(first, end, self._requested, [])
            return window.start
        return end

    def take(self, chunk: FetchedChunk) -> bool:
        """Process fetched batches, and return whether they should be printed.

        Batches fetched to count records are not printed, except with N = 1. Of the first printed batch, records before
        the last N are skipped.
        """
        partition = chunk.topic_partition
        window = self._windows.get(partition)
        if window is None:
            if to_skip := self._to_skip.pop(partition, 0):
                chunk.start = next(chunk.batches()).offset_at(to_skip)
            return True
        self.steps += 1
        for batch in chunk.batches():
            if batch.head.base_offset < window.end:
                batch.start = max(batch.head.base_offset, window.first)
                batch.end = min(batch.end, window.end)
                window.batches.append((batch.start, batch.count))
                # A longer range is fetched again even if it is complete, to keep the order of the partitions.
                if window.size == 1 and batch.count:
                    del self._windows[partition]
                    chunk.start = batch.offset_at(batch.count - 1)
                    return True
        return False

    def advance(self, fetcher: Fetcher, moved: Iterable[TopicPartition]) -> None:
        """For each moved partition whose window is read, fetch an earlier window, or seek to its last N records."""
        for partition in moved:
            window = self._windows.get(partition)
            if window is None or fetcher.position(partition) < window.end:
                continue
            self.steps += 1
            batches = window.batches + window.later_batches
            records = 0
            index = len(batches)
            while index and records < self._requested:
                index -= 1
                records += batches[index][1]
            if records < self._requested and window.start > window.first:
                end = min(window.start, batches[0][0]) if batches else window.start
                self._windows[partition] = _Window(window.first, end, GROWTH * window.size, batches)
                fetcher.assign({partition: self._windows[partition].start})
                continue
            del self._windows[partition]
            self._to_skip[partition] = max(records - self._requested, 0)
            fetcher.assign({partition: batches[index][0] if batches else window.end})
