"""Finding the offset of the last N records of a partition.

Offsets alone do not show it: transaction markers have offsets, and so had records that were removed by compaction. So
batches are counted backwards from the end, in growing windows, until there are enough records; the records themselves
are not decoded.
"""

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.model import TopicPartition

GROWTH = 4  # of a window, in offsets, compared to the one after it


class _Window:
    """The batches that are being counted, from offset `start` up to `end`, and the later ones.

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
    """Counts back from the ends of partitions, by reading them with a fetcher."""

    def __init__(self, requested: int) -> None:
        self._requested = requested
        self._windows: dict[TopicPartition, _Window] = {}
        # How many records at the start of the first printed batch are too old.
        self._to_skip: dict[TopicPartition, int] = {}

    @property
    def counting(self) -> set[TopicPartition]:
        return set(self._windows)

    def start(self, key: TopicPartition, first: int, end: int) -> int:
        """Start counting the records of a partition from `first` up to `end`; return the offset to read from."""
        if self._requested and first < end:
            window = self._windows[key] = _Window(first, end, self._requested, [])
            return window.start
        return end

    def take(self, chunk: FetchedChunk) -> bool:
        """Count a chunk, or remove the old records from the first one to print. Returns whether to print it."""
        key = chunk.key
        window = self._windows.get(key)
        if window is None:
            if to_skip := self._to_skip.pop(key, 0):
                chunk.start = next(chunk.batches()).records()[to_skip].offset
            return True
        for batch in chunk.batches():
            if batch.head.base_offset < window.end:
                batch.start = max(batch.head.base_offset, window.first)
                batch.end = min(batch.end, window.end)
                window.batches.append((batch.start, batch.count))
        return False

    def advance(self, fetcher: Fetcher) -> None:
        """For partitions whose windows have been read: count an earlier window, or start to read the records."""
        for key, window in list(self._windows.items()):
            if fetcher.position(key) < window.end:
                continue
            batches = window.batches + window.later_batches
            records = 0
            index = len(batches)
            while index and records < self._requested:
                index -= 1
                records += batches[index][1]
            if records < self._requested and window.start > window.first:
                end = min(window.start, batches[0][0]) if batches else window.start
                self._windows[key] = _Window(window.first, end, GROWTH * window.size, batches)
                fetcher.assign({key: self._windows[key].start})
                continue
            del self._windows[key]
            self._to_skip[key] = max(records - self._requested, 0)
            fetcher.assign({key: batches[index][0] if batches else window.end})
