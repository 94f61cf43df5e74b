"""For compaction: which records of a log are the latest of their keys, in a limited amount of memory.

The records of the dirty part are numbered as they are read. A table has the number of the latest record of each key,
and the other records are marked by their numbers, so that their batches need not be searched a second time. A mark
takes one byte, and there is room for as many as an eighth of the table's bytes.

While there are few keys, the table is a dictionary. Then it becomes a `KeyTable`, which needs much less memory.
If NumPy is installed, it becomes a `NumpyKeyTable`, which is the fastest for many keys, but whose import takes 0.1 s.

Millions of records are processed here, so whole lists are passed from one built-in function to the next.
"""

from collections.abc import Iterable, Sequence
from itertools import compress, islice, repeat
from operator import is_, is_not, mul
from typing import TYPE_CHECKING, Any

from kcli_server.log.key_table import KeyTable

if TYPE_CHECKING:
    from kcli_server.log.numpy_key_table import NumpyKeyTable

SUPERSEDED, STAYS, TOMBSTONE = range(3)  # what is known of a record; a tombstone stays, too
CELL_BYTES = 16
LEAST_CELLS = 64
MAX_LOAD_FACTOR = 3 / 5
KEPT_BYTES = 160  # memory for a key in the dictionary, besides its own bytes, while the dictionary grows
DICTIONARY_BYTES = 16 << 20
AT_ONCE = 8192  # the number of keys that are stored or looked up together
_LISTS_AT_ONCE = 256  # of keys, which limits their memory: the reader of records makes lists of up to 64 KB
_MOST_RECORDS = 1 << 31  # the most that a cell can number

Keys = Sequence[bytes | None]


class LatestRecords:
    def __init__(self, buffer_bytes: int) -> None:
        self.marks = bytearray()  # of each record that was added, by its number; valid after `update_marks`
        self._table: _KeyDictionary | KeyTable | NumpyKeyTable = _KeyDictionary()
        self._dictionary_bytes = min(buffer_bytes, DICTIONARY_BYTES)
        cells = 1 << max(buffer_bytes // CELL_BYTES, LEAST_CELLS).bit_length() - 1
        self._max_keys = int(cells * MAX_LOAD_FACTOR)
        self._most_records = min(max(buffer_bytes // 8, LEAST_CELLS), _MOST_RECORDS)
        self._waiting: list[bytes | None] = []  # the keys of the last records, which are not in the table yet
        self._waiting_lists = 0

    def has_room_for(self, records: int) -> bool:
        """Return whether compaction's key map has room for `records` more records. Always true while it is empty."""
        if not self.marks:
            return True
        if len(self.marks) + records > self._most_records:
            return False
        if len(self._table) + len(self._waiting) + records > self._max_keys:
            self._put_waiting()
        return len(self._table) + len(self._waiting) + records <= self._max_keys

    def skip(self, records: int) -> None:
        """Mark the next `records` records as dropped by compaction, without looking at their keys."""
        for start in range(0, records, AT_ONCE):
            count = min(records - start, AT_ONCE)
            self.add([None] * count, bytes(count))

    def add(self, keys: Keys, marks: bytes) -> None:
        """Add the next records of the log to compaction's key map. Records with a null key will be dropped.

        `marks` has one byte per record: STAYS or TOMBSTONE.
        """
        self.marks += marks
        self._waiting += keys
        self._waiting_lists += 1
        if len(self._waiting) >= AT_ONCE or self._waiting_lists >= _LISTS_AT_ONCE:
            self._put_waiting()

    def update_marks(self) -> None:
        """Mark each added record that a later record with the same key supersedes, so that compaction drops it.

        This visits every key.
        """
        self._put_waiting()
        self.marks = self._table.only_numbered(self.marks)

    def marks_of_earlier(self, lists: Iterable[tuple[Keys, bytes]]) -> bytes:
        """Decide which records of the log's clean section survive: those whose key is not in the dirty section.

        Call this after `update_marks`, which completes the dirty section.

        lists    the records of the clean section, in pieces; each has their keys and their marks so far, as for `add`
        returns  their new marks: one byte for each record, which is 0 if compaction drops it
        """
        updated, marks = bytearray(), bytearray()
        keys: list[bytes | None] = []
        for count, (more_keys, more_marks) in enumerate(lists, 1):
            keys += more_keys
            marks += more_marks
            if len(keys) >= AT_ONCE or count % _LISTS_AT_ONCE == 0:
                updated += self._updated(keys, marks)
                keys, marks = [], bytearray()
        return bytes(updated + self._updated(keys, marks))

    def _updated(self, keys: Sequence[Any], marks: bytearray) -> bytes:
        if not all(keys):
            marks = bytearray(map(mul, _has_key(keys), marks, strict=False))
            keys = [key or b"" for key in keys]
        return bytes(map(mul, self._table.lacks(keys), marks, strict=False))

    def _put_waiting(self) -> None:
        keys: list[Any] = self._waiting
        self._waiting, self._waiting_lists = [], 0
        numbers: Sequence[int] = range(len(self.marks) - len(keys), len(self.marks))
        if not all(keys):
            has_key = _has_key(keys)
            keys, numbers = list(compress(keys, has_key)), list(compress(numbers, has_key))
        self._table.put(keys, numbers)
        if isinstance(self._table, _KeyDictionary) and self._table.size > self._dictionary_bytes:
            self._table = self._table.as_key_table()


class _KeyDictionary:
    """The interface of `KeyTable`, backed by a dict that stores the keys themselves."""

    def __init__(self) -> None:
        self._numbers: dict[bytes, int] = {}
        self.size = 0  # in bytes

    def __len__(self) -> int:
        return len(self._numbers)

    def put(self, keys: Sequence[bytes], numbers: Sequence[int]) -> None:
        previous_keys = len(self._numbers)
        self._numbers.update(zip(keys, numbers, strict=True))
        new_keys = len(self._numbers) - previous_keys
        self.size += new_keys * KEPT_BYTES + sum(map(len, islice(reversed(self._numbers), new_keys)))

    def lacks(self, keys: Sequence[bytes]) -> bytes:
        return bytes(map(is_, map(self._numbers.get, keys), repeat(None)))

    def only_numbered(self, values: bytearray) -> bytearray:
        numbered_values = bytearray(len(values))
        for number in self._numbers.values():
            numbered_values[number] = values[number]
        return numbered_values

    def as_key_table(self) -> KeyTable | NumpyKeyTable:
        table = new_key_table()
        table.put(list(self._numbers), list(self._numbers.values()))
        return table


def new_key_table() -> KeyTable | NumpyKeyTable:
    """Return an empty hash table for compaction's record keys, using NumPy if it is installed."""
    try:
        from kcli_server.log.numpy_key_table import NumpyKeyTable
    except ImportError:
        return KeyTable(MAX_LOAD_FACTOR)
    return NumpyKeyTable(MAX_LOAD_FACTOR)


def _has_key(keys: Keys) -> bytes:
    return bytes(map(is_not, keys, repeat(None)))
