"""For compaction: which records of a log are the latest of their keys, in a limited amount of memory.

The records of the dirty part are numbered as they are read. A table has the number of the latest record of each key,
and the other records are marked by their numbers, so that their batches need not be searched a second time. A mark
takes one byte, and there is room for as many as an eighth of the table's bytes.

As long as the keys themselves fit into memory, they are kept, and the records that the table does not name are marked
at the end. After that each key becomes a cell of 16 bytes, by 95 bits of two hashes: 63 find the cell, 32 are stored in
it beside the number. Then a record is marked when its key comes again. Two keys with the same 63 bits replace one
another, and all records of the replaced key stay until a later round: nothing is lost by it. The first hash is Python's
own, SipHash with a secret of this process, so that nobody can choose keys that collide.

Millions of records are processed here, so whole lists are passed from one built-in function to the next.
"""

from collections import deque
from collections.abc import Collection, Iterable, Sequence
from itertools import islice, repeat
from operator import getitem, is_, lshift, or_, setitem
from typing import Any
from zlib import crc32

SUPERSEDED, STAYS, TOMBSTONE = range(3)  # what is known of a record; a tombstone stays, too
CELL_BYTES = 16
LEAST_CELLS = 64
KEPT_BYTES = 160  # memory for a key that is kept, besides its own bytes, while its dictionary grows
AT_ONCE = 1024  # keys: their entries stay in the processor's cache
_FULL = 3 / 5  # of the cells; above that, the library doubles the table
_CHECK_BITS = 32
_CHECK = (1 << _CHECK_BITS) - 1
_MOST_RECORDS = 1 << (63 - _CHECK_BITS)  # that a cell can number


class LatestRecords:
    def __init__(self, buffer_bytes: int) -> None:
        self.marks = bytearray()  # of each record that was added, by its number; valid after `update_marks`
        self._buffer_bytes = buffer_bytes
        self._kept: dict[Any, int] = {}
        self._kept_bytes = 0
        self._size = 1 << max(buffer_bytes // CELL_BYTES, LEAST_CELLS).bit_length() - 1
        self._room = int(self._size * _FULL) - 2
        self._most_records = min(max(buffer_bytes // 8, LEAST_CELLS), _MOST_RECORDS)
        self._cells: Any = None
        self._waiting: list[bytes | None] = []  # the keys of the last records, which are looked up many at once

    def has_room_for(self, records: int) -> bool:
        """Whether so many more records certainly fit; the first ones always do."""
        if not self.marks:
            return True
        if len(self.marks) + records > self._most_records:
            return False
        if self._filled + len(self._waiting) + records > self._room:
            self._put_waiting()
        return self._filled + len(self._waiting) + records <= self._room

    @property
    def _filled(self) -> int:
        return len(self._kept if self._cells is None else self._cells)

    def skip(self, records: int) -> None:
        """Number records that are dropped, whatever their keys."""
        self._put_waiting()
        self.marks += bytes(records)

    def add(self, keys: Sequence[bytes | None], marks: bytes) -> None:
        """Add the next records: their keys, and STAYS or TOMBSTONE for each. Records without a key are dropped."""
        self.marks += marks
        self._waiting += keys
        if len(self._waiting) >= AT_ONCE:
            self._put_waiting()

    def update_marks(self) -> None:
        """Update the marks of all records added so far. It visits every key that is kept."""
        self._put_waiting()
        if self._cells is None:
            self._supersede_all_but_kept()

    def _put_waiting(self) -> None:
        keys, self._waiting = self._waiting, []
        first, end = len(self.marks) - len(keys), len(self.marks)
        if self._cells is None:
            self._keep(keys, range(first, end))
        elif None in keys:
            self._supersede(number for number, key in enumerate(keys, first) if key is None)
            numbers = [number for number, key in enumerate(keys, first) if key is not None]
            self._supersede(self._put_cells([key for key in keys if key is not None], _shifted(numbers)))
        else:
            cells = range(first << _CHECK_BITS, end << _CHECK_BITS, 1 << _CHECK_BITS)
            self._supersede(self._put_cells(keys, cells))  # type: ignore[arg-type]

    def _supersede(self, numbers: Iterable[int]) -> None:
        deque(map(setitem, repeat(self.marks), numbers, repeat(SUPERSEDED)), 0)

    def _keep(self, keys: Sequence[Any], numbers: range) -> None:
        """Store the latest number of each key, which may be None."""
        numbers_by_key, former_size = self._kept, len(self._kept)
        numbers_by_key.update(zip(keys, numbers, strict=True))
        numbers_by_key.pop(None, None)
        new = len(numbers_by_key) - former_size
        self._kept_bytes += new * KEPT_BYTES + sum(map(len, islice(reversed(numbers_by_key), new)))
        if self._kept_bytes > self._buffer_bytes:
            self._supersede_all_but_kept()
            self._begin_cells()

    def _supersede_all_but_kept(self) -> None:
        marks, self.marks = self.marks, bytearray([SUPERSEDED]) * len(self.marks)
        for number in self._kept.values():
            self.marks[number] = marks[number]

    def _begin_cells(self) -> None:
        from preshed.maps import PreshMap

        keys, numbers = list(self._kept), list(self._kept.values())
        self._kept.clear()
        self._cells = PreshMap(self._size)
        while keys:  # each part is freed before the next one is read: the cells need the memory
            self._put_cells(keys[-AT_ONCE:], _shifted(numbers[-AT_ONCE:]))
            del keys[-AT_ONCE:], numbers[-AT_ONCE:]

    def _put_cells(self, keys: Collection[bytes], shifted: Iterable[int]) -> list[int]:
        """Store the number of each key, which may be repeated; return the numbers of the records that are superseded.

        shifted: the numbers, with room for the check
        """
        hashes = list(map(abs, map(hash, keys)))
        cells = list(map(or_, shifted, map(crc32, keys)))
        # Each cell is read and written before the next one: it is far away in memory, and then in the cache.
        before, written = map(getitem, repeat(self._cells), hashes), map(setitem, repeat(self._cells), hashes, cells)
        return [
            old >> _CHECK_BITS
            for old, new, _ in zip(before, cells, written, strict=True)
            if old is not None and not (old ^ new) & _CHECK
        ]

    def lacks(self, keys: Iterable[bytes]) -> bytes:
        """For each key 0 if a record that was added is known to have it, else 1."""
        if self._cells is None:
            return bytes(map(is_, map(self._kept.get, keys), repeat(None)))
        keys = list(keys)
        cells = list(map(getitem, repeat(self._cells), map(abs, map(hash, keys))))
        if cells.count(None) == len(cells):
            return b"\1" * len(cells)
        return bytes([cell is None or (cell ^ crc32(key)) & _CHECK != 0 for cell, key in zip(cells, keys, strict=True)])


def _shifted(numbers: Iterable[int]) -> Iterable[int]:
    return map(lshift, numbers, repeat(_CHECK_BITS))
