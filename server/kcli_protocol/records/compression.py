"""Compresses and decompresses the records of a batch. The decompressed size is limited, to bound memory use.

The formats are those that Java's clients can read. Snappy: blocks in xerial's frame (librdkafka writes a single block,
which can be read as well). LZ4: frames of independent 64 KB blocks, as Java rejects linked blocks.
Gzip and zstd: plain streams. The libraries are imported at first use, as most commands do not need them.
Source: KIP-110 (zstd), KIP-390 (levels), the LZ4 frame format 1.6, snappy-java's SnappyOutputStream.
"""

import struct
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import Any

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records.batch import GZIP, LZ4, NONE, SNAPPY, ZSTD

MAX_DECOMPRESSED_BYTES = 256 << 20
_XERIAL = b"\x82SNAPPY\x00"
_XERIAL_HEADER = _XERIAL + struct.pack(">ii", 1, 1)  # version, and the oldest version that can read it
_XERIAL_BLOCK = 32 << 10
LZ4_HEADER = bytes.fromhex("04224d18604082")  # magic; version 1, independent blocks; 64 KB; checksum of these two
_LZ4_BLOCK = 64 << 10
_LZ4_STORED = 1 << 31
_LZ4_END = bytes(4)
_LZ4_MIN_HC_LEVEL = 3  # below it, the library may use the fast compressor
# Kafka's defaults. Its gzip level -1 means zlib's 6.
_GZIP_LEVEL = 6
_LZ4_LEVEL = 9
_ZSTD_LEVEL = 3
# Records hardly ever contain these bytes. No byte repeats, so two occurrences cannot overlap.
SEPARATOR = bytes.fromhex("c1f58e3b9d07e4a662d9b0fa")
# With fewer or larger parts, copying them would cost more than the calls.
_MIN_JOINED_PARTS = 8
_SMALL_PART_BYTES = 4096
_SMALL_GZIP_BYTES = 1024  # below this size, zlib is faster than cramjam, which takes longer to set up
_GZIP_FORMAT = 16 + zlib.MAX_WBITS

_int = struct.Struct(">i")
_word = struct.Struct("<I")


# Buffers to decompress into, as copying the result costs less than allocating new memory. A thread takes a buffer out
# of the list while it uses it.
_buffers: list[bytearray] = []
_INITIAL_BUFFER_BYTES = 1 << 18
_MAX_POOLED_BUFFER_BYTES = 16 << 20


class CorruptData(Rejected):
    """The data cannot be decompressed. `why` is the library's message."""

    def __init__(self, why: str) -> None:
        super().__init__(ErrorCode.CORRUPT_MESSAGE, f"The record batch is corrupt: {why}.")
        self.args = (why,)  # so that it can be pickled
        self.why = why


class TooLarge(Rejected):
    """The decompressed data is larger than the limit. It may be valid."""

    def __init__(self, limit: int) -> None:
        message = f"The record batch is corrupt: it holds more than {limit} bytes."
        super().__init__(ErrorCode.CORRUPT_MESSAGE, message)


def decompress(codec: int, data: Buffer, limit: int = MAX_DECOMPRESSED_BYTES) -> bytes:
    """Decompress `data`. Raises CorruptData, or TooLarge if the result exceeds `limit` bytes."""
    if codec == NONE:
        return bytes(data)
    if codec == SNAPPY:
        return _unsnappy(data, limit)
    import cramjam

    library = {GZIP: cramjam.gzip, LZ4: cramjam.lz4, ZSTD: cramjam.zstd}.get(codec)
    if library is None:
        raise CorruptData(f"unknown compression type id {codec}")
    try:
        buffer = _buffers.pop()
    except IndexError:
        buffer = bytearray(_INITIAL_BUFFER_BYTES)
    try:
        while True:
            out = memoryview(buffer)[:limit]
            try:
                return bytes(out[: library.decompress_into(data, out)])
            except cramjam.DecompressionError as error:
                if "write whole buffer" not in str(error):  # the only sign that the buffer is too small
                    raise CorruptData(str(error)) from error
                if len(out) == limit:
                    raise TooLarge(limit) from error
            buffer = bytearray(4 * len(buffer))
    finally:
        if len(buffer) <= _MAX_POOLED_BUFFER_BYTES:
            _buffers.append(buffer)


def decompress_all(codec: int, parts: Sequence[Buffer], limit: int) -> Iterator[bytes]:
    """Decompress each part. Raises CorruptData, or TooLarge if the results exceed `limit` bytes together.

    Setting up LZ4 or zstd takes much longer than decompressing a few records. Both read a series of frames in one
    call, so small parts are joined with a frame that contains SEPARATOR, at which the result is split. The first part
    shows whether they are small.
    """
    decompress_part: Callable[[Buffer, int], bytes] = partial(decompress, codec)
    if codec == GZIP:
        decompress_part = _gunzip
    elif codec == SNAPPY:
        decompress_part = _unsnappy
    for index, part in enumerate(parts):
        result = decompress_part(part, limit)
        limit -= len(result)
        yield result
        if index == 0 and codec in (LZ4, ZSTD) and len(parts) >= _MIN_JOINED_PARTS and len(result) < _SMALL_PART_BYTES:
            with suppress(Rejected):  # the loop finds the cause
                results = decompress(codec, _separator_frame(codec).join(parts[1:]), limit).split(SEPARATOR)
                if len(results) == len(parts) - 1:
                    yield from results
                    return


def _gunzip(data: Buffer, limit: int) -> bytes:
    if len(data) < _SMALL_GZIP_BYTES:
        decompressor = zlib.decompressobj(_GZIP_FORMAT)
        with suppress(zlib.error):  # `decompress` reports it
            result = decompressor.decompress(data)
            if decompressor.eof and not decompressor.unused_data and len(result) <= limit:
                return result
    return decompress(GZIP, data, limit)


@cache
def _separator_frame(codec: int) -> bytes:
    return compress(codec, SEPARATOR)


def compress(codec: int, data: Buffer, level: int | None = None) -> bytes:
    """Compress data. The level None or -1 is Kafka's default. Raises Rejected(UNSUPPORTED_COMPRESSION_TYPE)."""
    if codec == NONE:
        return bytes(data)
    import cramjam

    chosen_level = None if level == -1 and codec == GZIP else level
    if codec == GZIP:
        return bytes(cramjam.gzip.compress(data, level=_GZIP_LEVEL if chosen_level is None else chosen_level))
    if codec == SNAPPY:
        return _snappy(cramjam.snappy, data)
    if codec == LZ4:
        return _lz4(cramjam.lz4, data, _LZ4_LEVEL if chosen_level is None else chosen_level)
    if codec == ZSTD:
        return bytes(cramjam.zstd.compress(data, level=_ZSTD_LEVEL if chosen_level is None else chosen_level))
    raise Rejected(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, f"Unknown compression type id: {codec}")


def _snappy(library: Any, data: Buffer) -> bytes:
    view = memoryview(data)
    out = bytearray(_XERIAL_HEADER)
    for at in range(0, len(view), _XERIAL_BLOCK):
        block = bytes(library.compress_raw(view[at : at + _XERIAL_BLOCK]))
        out += _int.pack(len(block))
        out += block
    return bytes(out)


def _unsnappy(compressed: Buffer, limit: int) -> bytes:
    data = bytes(compressed)
    if not data.startswith(_XERIAL):
        return _unsnappy_block(data, limit)
    blocks = []
    at = len(_XERIAL_HEADER)
    while at < len(data):
        if at + 4 > len(data):
            raise CorruptData("a snappy block's length is cut off")
        (size,) = _int.unpack_from(data, at)
        at += 4
        if not 0 <= size <= len(data) - at:
            raise CorruptData(f"a snappy block of {size} bytes does not fit")
        blocks.append(_unsnappy_block(data[at : at + size], limit))
        limit -= len(blocks[-1])
        at += size
    return b"".join(blocks)


def _unsnappy_block(block: bytes, limit: int) -> bytes:
    import cramjam

    try:
        if cramjam.snappy.decompress_raw_len(block) > limit:
            raise TooLarge(limit)
        return bytes(cramjam.snappy.decompress_raw(block))
    except cramjam.DecompressionError as error:
        raise CorruptData(str(error)) from error


def _lz4(library: Any, data: Buffer, level: int) -> bytes:
    """Compress with LZ4. As in Kafka, the default level selects the fast compressor, and other levels LZ4 HC."""
    if level != _LZ4_LEVEL:
        # In some releases of cramjam, `compress_block` ignores the level.
        compressor = library.Compressor(max(level, _LZ4_MIN_HC_LEVEL), content_checksum=False, block_linked=False)
        compressor.compress(bytes(data))
        return bytes(compressor.finish())
    view = memoryview(data)
    out = bytearray(LZ4_HEADER)
    for at in range(0, len(view), _LZ4_BLOCK):
        plain = view[at : at + _LZ4_BLOCK]
        block = bytes(library.compress_block(plain, store_size=False))
        if len(block) < len(plain):
            out += _word.pack(len(block)) + block
        else:
            out += _word.pack(len(plain) | _LZ4_STORED)
            out += plain
    return bytes(out + _LZ4_END)
