"""The transaction index of a segment: the aborted transactions whose markers it holds.

A reader of committed data needs the aborted transactions that overlap what it reads. The `.txnindex` file has 34 bytes
for each, and is missing where there are none.
Source: KIP-98.
"""

from bisect import bisect_left
from collections.abc import Sequence
from operator import attrgetter
from struct import Struct
from typing import NamedTuple

VERSION = 0
_ENTRY = Struct(">hqqqq")
ENTRY_BYTES = _ENTRY.size
_last_offset = attrgetter("last_offset")


class AbortedTxn(NamedTuple):
    """An aborted transaction, from its first record's offset to its marker's, inclusive.

    `lso` is the last stable offset just after the abort.
    """

    producer_id: int
    first_offset: int
    last_offset: int
    lso: int


class TxnIndex:
    __slots__ = ("entries", "saved")

    def __init__(self) -> None:
        self.entries: list[AbortedTxn] = []  # in the order of their markers
        self.saved = 0

    def add(self, entry: AbortedTxn) -> None:
        self.entries.append(entry)

    def truncate(self, offset: int) -> None:
        """Remove the transactions whose markers are at or after `offset`."""
        keep = bisect_left(self.entries, offset, key=_last_offset)
        del self.entries[keep:]
        self.saved = min(self.saved, keep)

    def unsaved(self) -> bytes:
        return b"".join(_ENTRY.pack(VERSION, *entry) for entry in self.entries[self.saved :])


def overlapping(entries: Sequence[AbortedTxn], start: int, end: int) -> tuple[list[AbortedTxn], bool]:
    """Return the aborted transactions that overlap [start, end), and whether later indexes can be skipped.

    entries: in the order of their markers, as an index has them
    """
    transactions = []
    for at in range(bisect_left(entries, start, key=_last_offset), len(entries)):
        entry = entries[at]
        if entry.first_offset < end:
            transactions.append(entry)
        if entry.lso >= end:
            return transactions, True
    return transactions, False


def parse(data: bytes) -> TxnIndex:
    """Read a `.txnindex` file. Raises ValueError."""
    if len(data) % ENTRY_BYTES:
        raise ValueError(f"a transaction index of {len(data)} bytes has a torn entry")
    index = TxnIndex()
    for version, *entry in _ENTRY.iter_unpack(data):
        if version != VERSION:
            raise ValueError(f"a transaction index has an entry of version {version}")
        index.entries.append(AbortedTxn(*entry))
    index.saved = len(index.entries)
    return index
