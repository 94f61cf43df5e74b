"""Records in the formats before Kafka 0.11."""

import struct
from zlib import crc32

from kafka.record.legacy_records import LegacyRecordBatchBuilder

from kcli_protocol.records.compression import compress

NOW = 1_500_000_000_000
GIVEN = [(b"k", b"v", 5), (None, b"x" * 90, 3), (b"", None, 5), (None, b"\xff", 9)]
NONE, GZIP, SNAPPY, LZ4 = range(4)


def messages(magic: int, codec: int, first: int = 0, *, gap: int = 0) -> bytes:
    """Four records in a log from offset `first` on; gap: how many compaction removed before the last one."""
    builder = LegacyRecordBatchBuilder(magic, codec if codec == GZIP else NONE, 1 << 20)  # it has no library for others
    relative = magic == 1 and codec != NONE
    offsets = [(0 if relative else first) + at + (gap if at == 3 else 0) for at in range(4)]
    for offset, (key, value, later) in zip(offsets, GIVEN, strict=True):
        builder.append(offset, NOW + later, key, value)
    data = bytearray(builder.build())
    if codec in (SNAPPY, LZ4):
        data = outer(magic, codec, data)
    if codec:  # a broker gives the outer message the offset of the last one within
        struct.pack_into(">q", data, 0, first + 3 + gap)
    return bytes(data)


def outer(magic: int, codec: int, data: bytearray) -> bytearray:
    """A message that holds these."""
    packed = bytearray(compress(codec, data))
    if codec == LZ4 and magic == 0:
        packed[6] = 0x1A  # KIP-57: the checksum that clients of this format made of the frame's descriptor
    builder = LegacyRecordBatchBuilder(magic, NONE, 1 << 20)
    builder.append(0, NOW, None, bytes(packed))
    data = bytearray(builder.build())
    data[17] |= codec
    return sealed(data, len(data))


def sealed(data: bytearray, size: int) -> bytearray:
    """With the right CRC in the first message."""
    struct.pack_into(">I", data, 12, crc32(data[16:size]))
    return data
