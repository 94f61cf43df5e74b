"""A queue of formatted text that is not written yet, and the records that it belongs to. Does no I/O."""

from collections import deque
from collections.abc import Callable, Collection, Sequence
from itertools import islice
from typing import NamedTuple

from kcli.client.model import TopicPartition


class PrintedRecords(NamedTuple):
    """The formatted output of one or more records from the same partition.

    next_offset  the offset after these records
    split        returns parts that have at most one record each
    """

    topic_partition: TopicPartition
    text: bytes
    next_offset: int
    count: int  # type: ignore[assignment]  # a field, where tuples have a method
    split: Callable[[], Sequence[PrintedRecords]] | None = None


class OutputQueue:
    """A queue of formatted records that await writing. A record counts as printed once its last byte is written.

    A record is partly written if some of its bytes are written or in flight. Only the latter can apply to several.
    """

    def __init__(self) -> None:
        self._entries: deque[PrintedRecords] = deque()
        self._written = 0  # bytes of the first entry
        self._partial_count = 0  # how many entries are partly written
        self.size = 0  # bytes that are not written yet

    def __bool__(self) -> bool:
        return bool(self._entries)

    @property
    def record_count(self) -> int:
        return sum(entry.count for entry in self._entries)

    def add(self, printed: PrintedRecords) -> None:
        self._entries.append(printed)
        self.size += len(printed.text)

    def text(self) -> bytes:
        """All text that is not written yet."""
        text = b"".join(entry.text for entry in self._entries)
        return text[self._written :] if self._written else text

    @property
    def partial_record(self) -> bytes:
        """The unwritten rest of the partly written records, or b""."""
        return b"".join(entry.text for entry in islice(self._entries, self._partial_count))[self._written :]

    @property
    def partial_keys(self) -> frozenset[TopicPartition]:
        """The partitions of the partly written records."""
        return frozenset(entry.topic_partition for entry in islice(self._entries, self._partial_count))

    def mark_written(self, size: int, in_flight_bytes: int = 0) -> dict[TopicPartition, int]:
        """Count `size` more bytes as written. Returns the next offsets of partitions with newly printed records."""
        next_offsets: dict[TopicPartition, int] = {}
        self._written += size
        self.size -= size
        while self._entries:
            entry = self._entries[0]
            if self._written >= len(entry.text):
                self._entries.popleft()
                self._written -= len(entry.text)
                next_offsets[entry.topic_partition] = entry.next_offset
            elif entry.split:  # even if nothing is written, it may begin with batches that have no match
                self._entries.popleft()
                self._entries.extendleft(reversed(entry.split()))
            else:
                break
        self._partial_count = self._split_at(self._written + in_flight_bytes)
        return next_offsets

    def _split_at(self, position: int) -> int:
        """Split the entry that spans a position of the text, and return how many entries begin before it."""
        before: list[PrintedRecords] = []
        while position > 0 and self._entries:
            entry = self._entries.popleft()
            if position < len(entry.text) and entry.split:
                self._entries.extendleft(reversed(entry.split()))
            else:
                before.append(entry)
                position -= len(entry.text)
        self._entries.extendleft(reversed(before))
        return len(before)

    def drop(self, partitions: Collection[TopicPartition] | None = None) -> int:
        """Drop the queued records of these partitions (None: all), except the partly written ones. Return how many."""
        partial = [self._entries.popleft() for _ in range(self._partial_count)]
        dropped = [entry for entry in self._entries if partitions is None or entry.topic_partition in partitions]
        self._entries = deque(
            [
                *partial,
                *(
                    entry
                    for entry in self._entries
                    if partitions is not None and entry.topic_partition not in partitions
                ),
            ]
        )
        self.size -= sum(len(entry.text) for entry in dropped)
        return sum(entry.count for entry in dropped)
