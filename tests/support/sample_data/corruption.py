"""Record batches with wrong contents but correct length and CRC, as a faulty client may send them."""

import struct
from collections.abc import Mapping
from typing import Any

import cramjam

from kcli_protocol.records import batch, build

HEADER = struct.Struct(">qiibIhiqqqhii")


def corrupt(
    data: bytes,
    put: Mapping[int, int] | None = None,
    *,
    cut: int = 0,
    more: bytes = b"",
    codec: int = batch.NONE,
    **header: Any,
) -> bytes:
    """Return a corrupt copy of a batch, with a valid length and CRC.

    `put` overwrites bytes of the records by position, `cut` removes bytes from the end, and `more` is appended. The
    result is then compressed with `codec`.

    header  header fields to change
    """
    records = bytearray(data[batch.HEADER_SIZE :])
    for at, byte in (put or {}).items():
        records[at] = byte
    records = records[: len(records) - cut] + more
    batch_data = _assembled(batch.header(data)._replace(**header), records)
    return build.recompress(batch_data, codec) if codec else batch_data


def with_linked_lz4_blocks(data: bytes | bytearray) -> bytes:
    """Compress an uncompressed batch with linked LZ4 blocks, as Python's `lz4.frame` does by default."""
    compressor = cramjam.lz4.Compressor(content_checksum=False, block_linked=True)
    compressor.compress(bytes(data[batch.HEADER_SIZE :]))
    head = batch.header(data)
    return _assembled(head._replace(attributes=head.attributes | batch.LZ4), bytes(compressor.finish()))


def _assembled(head: batch.Header, records: bytes) -> bytes:
    size = batch.HEADER_SIZE - batch.LENGTH_END + len(records)
    out = bytearray(HEADER.pack(*head._replace(batch_length=size, crc=0))) + records
    struct.pack_into(">I", out, batch.CRC_FROM - 4, batch.crc32c(memoryview(out)[batch.CRC_FROM :]))
    return bytes(out)
