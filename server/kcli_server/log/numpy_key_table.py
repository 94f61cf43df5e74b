"""The hash table of `key_table` on NumPy, which the extra `compaction` installs.

Nearly every cell access misses the CPU cache. So each probing step is done for many keys at once, which lets the cache
misses overlap.
"""

from collections.abc import Iterator, Sequence
from zlib import crc32

import numpy as np
from numpy.typing import NDArray

from kcli_server.log.key_table import CHECK_BITS, CHECK_MASK, words_for

Words = NDArray[np.int64]

_SLICE_WORDS = 1 << 16  # slice size for scans of the whole table: larger copies would not fit in the CPU cache


class NumpyKeyTable:
    def __init__(self, load_factor: float) -> None:
        """Create an empty table, which doubles in size when its load would exceed `load_factor` (below 1)."""
        self._load_factor = load_factor
        self._words: Words = np.zeros(2, np.int64)
        self._keys = 0

    def __len__(self) -> int:
        return self._keys

    def put(self, keys: Sequence[bytes], numbers: Sequence[int]) -> None:
        """Store for each record key the index of its latest record; a higher index replaces a lower one.

        `numbers` has the records' indexes, which must be distinct.
        """
        self._make_room(self._keys + len(keys))
        hashes, checks = _hashed(keys)
        self._keys += self._store(hashes, _array(numbers) << CHECK_BITS | checks)

    def lacks(self, keys: Sequence[bytes]) -> bytes:
        """Return one byte per key: 0 if the key is in the table, else 1."""
        hashes, checks = _hashed(keys)
        lacking, indexes, cells = np.ones(len(keys), np.bool_), np.arange(len(keys)), self._first_cells(hashes)
        while len(cells):
            is_found = self._are_in(cells, hashes, checks)
            lacking[indexes] = ~is_found
            searching = np.flatnonzero(~is_found & (self._words[cells] != 0))
            indexes, hashes, checks = indexes[searching], hashes[searching], checks[searching]
            cells = self._next_cells(cells[searching], checks)
        return lacking.tobytes()

    def only_numbered(self, values: bytearray) -> bytearray:
        """Return a copy of `values`, one byte per record, with 0 for each record that is not its key's latest."""
        numbered_values = bytearray(len(values))
        source, target = np.frombuffer(values, np.uint8), np.frombuffer(numbered_values, np.uint8)
        for _, entries in _contents(self._words):
            numbers = entries >> CHECK_BITS
            target[numbers] = source[numbers]
        return numbered_values

    def _make_room(self, keys: int) -> None:
        previous, size = self._words, words_for(keys, self._load_factor)
        if size > len(previous):
            self._words = np.zeros(size, np.int64)
            for hashes, entries in _contents(previous):
                self._store(hashes, entries)

    def _store(self, hashes: Words, entries: Words) -> int:
        """Write each entry to the cell of its key, and return how many keys are new."""
        words, cells, new_keys = self._words, self._first_cells(hashes), 0
        while len(cells):
            # Several keys may reach one free cell. All write their entry, and the one whose entry stays owns the cell.
            at_free = np.flatnonzero(words[cells] == 0)
            words[cells[at_free] + 1] = entries[at_free]
            owners = at_free[words[cells[at_free] + 1] == entries[at_free]]
            words[cells[owners]] = hashes[owners]
            new_keys += len(owners)
            is_found = self._are_in(cells, hashes, entries)
            in_place, searching = np.flatnonzero(is_found), np.flatnonzero(~is_found)
            np.maximum.at(words, cells[in_place] + 1, entries[in_place])
            hashes, entries = hashes[searching], entries[searching]
            cells = self._next_cells(cells[searching], entries)
        return new_keys

    def _are_in(self, cells: Words, hashes: Words, entries: Words) -> NDArray[np.bool_]:
        """Return whether each cell holds the corresponding key, comparing the hash and the entry's check bits."""
        differences = (self._words[cells] ^ hashes) | ((self._words[cells + 1] ^ entries) & CHECK_MASK)
        return ~differences.astype(np.bool_)

    def _first_cells(self, hashes: Words) -> Words:
        """Return the first cell to probe for each hash, as the index of the cell's first word."""
        return hashes & (len(self._words) - 2)

    def _next_cells(self, cells: Words, entries: Words) -> Words:
        """Return the next cells to probe. The stride is an odd number of cells, so probing can reach every cell."""
        return self._first_cells(cells + (entries & CHECK_MASK | 1) * 2)


def _hashed(keys: Sequence[bytes]) -> tuple[Words, Words]:
    """Return each key's primary hash, and its CRC-32 as check bits."""
    return np.fromiter(map(hash, keys), np.int64, len(keys)) | 1, np.fromiter(map(crc32, keys), np.int64, len(keys))


def _array(numbers: Sequence[int]) -> Words:
    if isinstance(numbers, range):
        return np.arange(numbers.start, numbers.stop, numbers.step, dtype=np.int64)
    return np.array(numbers, np.int64)


def _contents(words: Words) -> Iterator[tuple[Words, Words]]:
    """Yield the hashes and entries of all occupied cells, one slice of the table at a time."""
    for start in range(0, len(words), _SLICE_WORDS):
        part = words[start : start + _SLICE_WORDS]
        cells = np.flatnonzero(part[::2] != 0) * 2
        yield part[cells], part[cells + 1]
