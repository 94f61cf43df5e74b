"""A queue of formatted text that is not written yet, and the records that it belongs to. Does no I/O."""

from collections import deque
from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition


class PrintedRecords(NamedTuple):
    """The formatted output of one or more records from the same partition.

    next_offset  the offset after these records
    split        returns one PrintedRecords per record, if there are several
    """

    topic_partition: TopicPartition
    text: bytes
    next_offset: int
    count: int  # type: ignore[assignment]  # a field, where tuples have a method
    split: Callable[[], Sequence["PrintedRecords"]] | None = None


class OutputQueue:
    """A queue of formatted records that await writing. A record counts as printed once its last byte is written."""

    def __init__(self) -> None:
        self._entries: deque[PrintedRecords] = deque()
        self._written = 0  # bytes of the first entry
        self.size = 0  # bytes that are not written yet

    def __bool__(self) -> bool:
        return bool(self._entries)

    def add(self, printed: PrintedRecords) -> None:
        self._entries.append(printed)
        self.size += len(printed.text)

    def text(self) -> bytes:
        """All text that is not written yet."""
        text = b"".join(entry.text for entry in self._entries)
        return text[self._written :] if self._written else text

    @property
    def partial_record(self) -> bytes:
        """The unwritten rest of a partly written record, or b""."""
        return self._entries[0].text[self._written :] if self._written else b""

    @property
    def partial_keys(self) -> frozenset[TopicPartition]:
        """Return a set with the partition whose record is only partly written to the output, or an empty set."""
        return frozenset({self._entries[0].topic_partition} if self._written else ())

    def mark_written(self, size: int) -> dict[TopicPartition, int]:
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
            elif self._written and entry.split:
                self._entries.popleft()
                self._entries.extendleft(reversed(entry.split()))
            else:
                break
        return next_offsets

    def drop(self, partitions: Collection[TopicPartition] | None = None) -> int:
        """Drop the queued records of these partitions (None: all), except a partly written record. Return how many."""
        partial = [self._entries.popleft()] if self._written else []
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
