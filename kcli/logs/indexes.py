"""The files next to a segment: offset index, time index and transaction index; and producer snapshots.

Apache Kafka preallocates the indexes of the active segment: an entry of zeros after the first entry marks the end.
Source: KIP-33 (time index), KIP-98 (transaction index, producer snapshots).
"""

import struct
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kcli.errors import Failure
from kcli.logs.internal_records import tolerant_reader
from kcli_protocol.records.batch import crc32c

_OFFSET, _TIME, _TXN = struct.Struct(">ii"), struct.Struct(">qi"), struct.Struct(">hqqqq")
_SNAPSHOT, _PRODUCER = struct.Struct(">hIi"), struct.Struct(">qhiqiqiq")
_FIELDS = (
    "crc uint32, producer_entries []{producer_id int64, epoch int16, last_sequence int32, last_offset int64, "
    "offset_delta int32, timestamp int64, coordinator_epoch int32, current_txn_first_offset int64}"
)
_CRC_FROM = 6
OFFSET_BYTES, TIME_BYTES, TXN_BYTES = _OFFSET.size, _TIME.size, _TXN.size


class OffsetEntry(NamedTuple):
    """An offset index entry: the last offset of the batch at `position`."""

    offset: int
    position: int


class TimeEntry(NamedTuple):
    """A time index entry: the largest timestamp so far, and the last offset of the batch that has it."""

    timestamp_ms: int
    offset: int


class AbortedTxn(NamedTuple):
    version: int
    producer_id: int
    first_offset: int
    last_offset: int
    last_stable_offset: int


class ProducerEntry(NamedTuple):
    """An entry of a producer snapshot.

    A field is -1 if there is no batch (last_sequence, last_offset), or no open transaction.
    """

    producer_id: int
    epoch: int
    last_sequence: int
    last_offset: int
    offset_delta: int
    timestamp_ms: int
    coordinator_epoch: int
    txn_first_offset: int


class CorruptIndex(Exception):
    """An index or producer snapshot is corrupt. The message is Kafka's."""


def read_offset_index(data: bytes, base: int) -> list[OffsetEntry]:
    """Parse an `.index` file, including preallocated space; an incomplete last entry is omitted."""
    complete_bytes = len(data) // OFFSET_BYTES * OFFSET_BYTES
    return [OffsetEntry(base + relative, position) for relative, position in _OFFSET.iter_unpack(data[:complete_bytes])]


def read_time_index(data: bytes, base: int) -> list[TimeEntry]:
    """Parse a `.timeindex` file, including preallocated space; an incomplete last entry is omitted."""
    complete_bytes = len(data) // TIME_BYTES * TIME_BYTES
    return [TimeEntry(time_ms, base + relative) for time_ms, relative in _TIME.iter_unpack(data[:complete_bytes])]


def used_entries[Entry: (OffsetEntry, TimeEntry)](entries: Sequence[Entry], base: int) -> Iterator[Entry]:
    """Yield the index entries before the preallocated space."""
    for index, entry in enumerate(entries):
        if index and entry.offset == base:
            return
        yield entry


def position_before(entries: Sequence[OffsetEntry], offset: int) -> int:
    """Return the file position of the last index entry at or before `offset`, or 0 if there is none."""
    index = bisect_right(entries, offset, key=lambda entry: entry.offset)
    return entries[index - 1].position if index else 0


def read_aborted_transactions(data: bytes) -> Iterator[AbortedTxn]:
    """The entries of a `.txnindex` file. Raises CorruptIndex: an unknown version, or an incomplete entry."""
    for position in range(0, len(data), TXN_BYTES):
        if len(data) - position < TXN_BYTES:
            raise CorruptIndex(f"the last entry has {len(data) - position} of {TXN_BYTES} bytes")
        entry = AbortedTxn(*_TXN.unpack_from(data, position))
        if entry.version > 0:
            raise CorruptIndex(f"Unexpected aborted transaction version {entry.version}")
        yield entry


def read_producer_snapshot(data: bytes) -> list[ProducerEntry]:
    """The entries of a producer `.snapshot`. Raises CorruptIndex."""
    version = int.from_bytes(data[:2], "big", signed=True)
    try:
        if len(data) >= 2 and version != 1:
            raise Failure(f"Snapshot contained an unknown file version {version}")
        tolerant_reader.read_struct("ProducerSnapshot", _FIELDS, data, 2)
    except Failure as failure:
        raise CorruptIndex(f"Snapshot failed schema validation: {failure.message}") from failure
    _, crc, count = _SNAPSHOT.unpack_from(data)
    computed = crc32c(memoryview(data)[_CRC_FROM:])
    if computed != crc:
        raise CorruptIndex(f"Snapshot is corrupt (CRC is no longer valid). Stored crc: {crc}. Computed crc: {computed}")
    end = _SNAPSHOT.size + count * _PRODUCER.size
    return [ProducerEntry(*fields) for fields in _PRODUCER.iter_unpack(data[_SNAPSHOT.size : end])]
