"""Printed text that is not written yet, and the records that it belongs to. Pure."""

from collections import deque
from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition


class PrintedRecords(NamedTuple):
    """The text of some records of a partition.

    next_offset  the offset after them
    split        returns them one by one, if there are several
    """

    key: TopicPartition
    text: bytes
    next_offset: int
    count: int  # type: ignore[assignment]  # a field, where tuples have a method
    split: Callable[[], Sequence["PrintedRecords"]] | None = None


class OutputQueue:
    """A record counts as printed when its last byte is written."""

    def __init__(self) -> None:
        self._rows: deque[PrintedRecords] = deque()
        self._written = 0  # bytes of the first row
        self.size = 0  # bytes that are not written yet

    def __bool__(self) -> bool:
        return bool(self._rows)

    def add(self, printed: PrintedRecords) -> None:
        self._rows.append(printed)
        self.size += len(printed.text)

    def text(self) -> bytes:
        """All text that is not written yet."""
        text = b"".join(row.text for row in self._rows)
        return text[self._written :] if self._written else text

    @property
    def partial_record(self) -> bytes:
        """The rest of a record of which a part is written."""
        return self._rows[0].text[self._written :] if self._written else b""

    @property
    def partial_keys(self) -> frozenset[TopicPartition]:
        """The partition of that record."""
        return frozenset({self._rows[0].key} if self._written else ())

    def mark_written(self, size: int) -> dict[TopicPartition, int]:
        """Count `size` more bytes as written. Returns the next offsets of partitions with newly printed records."""
        next_offsets: dict[TopicPartition, int] = {}
        self._written += size
        self.size -= size
        while self._rows:
            row = self._rows[0]
            if self._written >= len(row.text):
                self._rows.popleft()
                self._written -= len(row.text)
                next_offsets[row.key] = row.next_offset
            elif self._written and row.split:
                self._rows.popleft()
                self._rows.extendleft(reversed(row.split()))
            else:
                break
        return next_offsets

    def drop(self, keys: Collection[TopicPartition] | None = None) -> int:
        """Drop records of these partitions, or all, except for a partly written one. Returns their number."""
        partial = [self._rows.popleft()] if self._written else []
        dropped = [row for row in self._rows if keys is None or row.key in keys]
        self._rows = deque([*partial, *(row for row in self._rows if keys is not None and row.key not in keys)])
        self.size -= sum(len(row.text) for row in dropped)
        return sum(row.count for row in dropped)
