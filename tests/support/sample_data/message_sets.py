"""Records in the formats before Kafka 0.11."""

import struct
from zlib import crc32

from kafka.record.legacy_records import LegacyRecordBatchBuilder

from kcli_protocol.records.compression import compress

NOW = 1_500_000_000_000
RECORDS = [(b"k", b"v", 5), (None, b"x" * 90, 3), (b"", None, 5), (None, b"\xff", 9)]
NONE, GZIP, SNAPPY, LZ4 = range(4)


def messages(magic: int, codec: int, first: int = 0, *, gap: int = 0) -> bytes:
    """Build a legacy message set of four records from offset `first`; `gap` offsets are skipped before the last."""
    # The builder has no library for other codecs.
    builder = LegacyRecordBatchBuilder(magic, codec if codec == GZIP else NONE, 1 << 20)
    relative = magic == 1 and codec != NONE
    offsets = [(0 if relative else first) + at + (gap if at == 3 else 0) for at in range(4)]
    for offset, (key, value, later) in zip(offsets, RECORDS, strict=True):
        builder.append(offset, NOW + later, key, value)
    data = bytearray(builder.build())
    if codec in (SNAPPY, LZ4):
        data = outer(magic, codec, data)
    if codec:  # a broker gives the wrapper message the offset of the last inner message
        struct.pack_into(">q", data, 0, first + 3 + gap)
    return bytes(data)


def outer(magic: int, codec: int, data: bytearray) -> bytearray:
    """Build a compressed wrapper message around the message set `data`."""
    packed = bytearray(compress(codec, data))
    if codec == LZ4 and magic == 0:
        packed[6] = 0x1A  # KIP-57: the incorrect frame descriptor checksum that clients of this format computed
    builder = LegacyRecordBatchBuilder(magic, NONE, 1 << 20)
    builder.append(0, NOW, None, bytes(packed))
    data = bytearray(builder.build())
    data[17] |= codec
    return sealed(data, len(data))


def sealed(data: bytearray, size: int) -> bytearray:
    """Write the correct CRC into the first message, which has `size` bytes, and return `data`."""
    struct.pack_into(">I", data, 12, crc32(data[16:size]))
    return data
