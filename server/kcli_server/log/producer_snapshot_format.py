"""The format of a `.snapshot` file: the producer state of a log below the offset in the file's name.

int16 version 1, uint32 CRC-32C of everything after it, int32 count, and 46 bytes for each producer.
Source: KIP-98; the record ProducerSnapshot of Apache Kafka 4.3.
"""

from collections.abc import Iterable
from struct import Struct, error
from typing import NamedTuple

from kcli_protocol.records.batch import crc32c

VERSION = 1
_HEAD = Struct(">hIi")
_ENTRY = Struct(">qhiqiqiq")
_CRC_FROM = 6


class SnapshotEntry(NamedTuple):
    """One producer's entry in a producer snapshot.

    A field is -1 if it has no batch (last_sequence, last_offset), no coordinator epoch, or no open transaction.
    """

    producer_id: int
    epoch: int
    last_sequence: int
    last_offset: int
    offset_delta: int
    timestamp: int
    coordinator_epoch: int
    txn_first_offset: int


def format(entries: Iterable[SnapshotEntry]) -> bytes:
    body = [_ENTRY.pack(*entry) for entry in entries]
    data = bytearray(_HEAD.pack(VERSION, 0, len(body)) + b"".join(body))
    data[2:_CRC_FROM] = crc32c(memoryview(data)[_CRC_FROM:]).to_bytes(4, "big")
    return bytes(data)


def parse(data: bytes) -> list[SnapshotEntry]:
    """Parse a producer snapshot. Raises ValueError for an unknown version, a torn file or a CRC mismatch."""
    try:
        version, crc, count = _HEAD.unpack_from(data)
    except error as torn:
        raise ValueError(f"a producer snapshot of {len(data)} bytes") from torn
    if version != VERSION:
        raise ValueError(f"producer snapshot of version {version}")
    if crc32c(memoryview(data)[_CRC_FROM:]) != crc:
        raise ValueError("the producer snapshot's CRC does not match its bytes")
    if len(data) != _HEAD.size + count * _ENTRY.size:
        raise ValueError(f"a producer snapshot of {len(data)} bytes says that it has {count} producers")
    return [SnapshotEntry(*fields) for fields in _ENTRY.iter_unpack(memoryview(data)[_HEAD.size :])]
