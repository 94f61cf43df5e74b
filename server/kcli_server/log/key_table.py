"""For compaction: a hash table that has a number for each of millions of keys, in 16 bytes a key.

A key is identified by 95 bits of two hashes. The first is Python's own, SipHash with a per-process secret, so that a
client cannot choose keys that collide; the second, the check, is a CRC-32. A cell is two words: the first hash, which
is never 0, and an entry, which has the number above the check. A cell is addressed by the index of its first word. On a
collision, probing continues in steps of an odd number of cells, which the check determines, so it can reach every cell.

`NumpyKeyTable` is the same table, and is faster.
"""

from array import array
from collections.abc import Iterable, Iterator, Sequence
from itertools import compress
from zlib import crc32

CHECK_BITS = 32
CHECK_MASK = (1 << CHECK_BITS) - 1


def words_for(keys: int, load_factor: float) -> int:
    """Return the size in words of the smallest table that holds `keys` keys within `load_factor`."""
    size = 2
    while size // 2 * load_factor < keys:
        size *= 2
    return size


class KeyTable:
    def __init__(self, load_factor: float) -> None:
        """Create an empty table, which doubles in size when its load would exceed `load_factor` (below 1)."""
        self._load_factor = load_factor
        self._words = array("q", [0, 0])
        self._keys = 0

    def __len__(self) -> int:
        return self._keys

    def put(self, keys: Sequence[bytes], numbers: Sequence[int]) -> None:
        """Store for each record key the index of its latest record; a higher index replaces a lower one.

        `numbers` has the records' indexes, which must be distinct.
        """
        self._make_room(self._keys + len(keys))
        entries = [number << CHECK_BITS | check for number, check in zip(numbers, map(crc32, keys), strict=True)]
        self._keys += self._store(zip([hash(key) | 1 for key in keys], entries, strict=True))

    def lacks(self, keys: Sequence[bytes]) -> bytes:
        """Return one byte per key: 0 if the key is in the table, else 1."""
        words, last_cell, lacking = self._words, len(self._words) - 2, bytearray()
        for key in keys:
            key_hash, check = hash(key) | 1, crc32(key)
            cell = key_hash & last_cell
            while (stored_hash := words[cell]) and (stored_hash != key_hash or words[cell + 1] & CHECK_MASK != check):
                cell = cell + (check | 1) * 2 & last_cell
            lacking.append(not stored_hash)
        return bytes(lacking)

    def only_numbered(self, values: bytearray) -> bytearray:
        """Return a copy of `values`, one byte per record, with 0 for each record that is not its key's latest."""
        numbered_values = bytearray(len(values))
        for _, entry in _contents(self._words):
            number = entry >> CHECK_BITS
            numbered_values[number] = values[number]
        return numbered_values

    def _make_room(self, keys: int) -> None:
        previous, size = self._words, words_for(keys, self._load_factor)
        if size > len(previous):
            self._words = array("q", [0]) * size
            self._store(_contents(previous))

    def _store(self, cells: Iterable[tuple[int, int]]) -> int:
        """Write each hash and entry to the cell of its key, and return how many keys are new."""
        words, last_cell, new_keys = self._words, len(self._words) - 2, 0
        for key_hash, entry in cells:
            cell = key_hash & last_cell
            while stored_hash := words[cell]:
                if stored_hash == key_hash and not (words[cell + 1] ^ entry) & CHECK_MASK:
                    words[cell + 1] = max(entry, words[cell + 1])
                    break
                cell = cell + (entry & CHECK_MASK | 1) * 2 & last_cell
            else:
                words[cell], words[cell + 1] = key_hash, entry
                new_keys += 1
        return new_keys


def _contents(words: array[int]) -> Iterator[tuple[int, int]]:
    """Yield (hash, entry) for each occupied cell."""
    hashes, entries = memoryview(words)[::2], memoryview(words)[1::2]
    return zip(filter(None, hashes), compress(entries, hashes), strict=True)
