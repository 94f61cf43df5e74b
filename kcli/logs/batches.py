"""Reads a segment batch by batch, as Kafka's tool does: an incomplete last batch is ignored.

Files are read in chunks: large segments need little memory, and a segment that shrinks meanwhile causes no error.
Source: KIP-98 (the header).
"""

import struct
from collections.abc import Callable, Iterator
from typing import NamedTuple
from zlib import crc32

from kcli.logs.corruption import CorruptFile, UnreadableBatch
from kcli_protocol.records.batch import (
    CODEC_MASK,
    CODECS,
    CRC_FROM,
    HEADER_SIZE,
    LENGTH_END,
    MAGIC,
    MAX_SEQUENCE,
    Header,
    crc32c,
    header,
)

CHUNK_BYTES = 1 << 20
MAGIC_AT = 16
MIN_LENGTH = 14  # the length of a message of format 0 without key and value
NO_SEQUENCE = -1
_OFFSET = struct.Struct(">q").unpack_from
_CRC = struct.Struct(">I").unpack_from
_LENGTH = struct.Struct(">i").unpack_from

Read = Callable[[int, int], bytes]  # (position, size) -> bytes; fewer only at the end of the file


class SegmentBatch(NamedTuple):
    """A record batch (or a format 0 or 1 message) that was read from a log segment file.

    Its `size` bytes start at index `at` of the buffer `chunk`, and at byte `position` of the file.
    """

    chunk: bytes
    at: int
    size: int
    position: int

    @property
    def magic(self) -> int:
        """The magic byte as a signed int8, since corrupt bytes may be negative."""
        magic = self.chunk[self.at + MAGIC_AT]
        return magic - 256 if magic > 127 else magic

    @property
    def body(self) -> memoryview:
        """The bytes after the header of a batch of format 2: its records, possibly compressed."""
        return memoryview(self.chunk)[self.at + HEADER_SIZE : self.at + self.size]

    @property
    def whole(self) -> memoryview:
        return memoryview(self.chunk)[self.at : self.at + self.size]

    @property
    def is_sound(self) -> bool:
        """Whether the CRC is correct. Raises UnreadableBatch."""
        if self.magic < MAGIC:
            crc: int = _CRC(self.chunk, self.at + LENGTH_END)[0]
            return crc32(self.whole[MAGIC_AT:]) == crc
        return self.size >= HEADER_SIZE and crc32c(self.whole[CRC_FROM:]) == self.head().crc

    @property
    def last_offset(self) -> int:
        """The offset of the last record, in any message format. Raises UnreadableBatch."""
        if self.magic >= MAGIC:
            return self.head().last_offset
        offset: int = _OFFSET(self.chunk, self.at)[0]
        return offset

    def head(self) -> Header:
        """The header of the batch. Raises UnreadableBatch if the file ends within it."""
        if len(self.chunk) - self.at < HEADER_SIZE:
            raise UnreadableBatch(f"Expected to read {HEADER_SIZE} bytes, but reached end of file")
        return header(self.chunk, self.at)


def time_type(head: Header) -> str:
    return "LogAppendTime" if head.has_append_time else "CreateTime"


def sequence(head: Header, delta: int) -> int:
    """The sequence number of the record with this offset delta."""
    return NO_SEQUENCE if head.base_sequence < 0 else _sequence(head.base_sequence, delta)


def last_sequence(head: Header) -> int:
    return NO_SEQUENCE if head.base_sequence == NO_SEQUENCE else _sequence(head.base_sequence, head.last_offset_delta)


def _sequence(base: int, delta: int) -> int:
    """Return `base` + `delta` as a sequence number, which wraps to 0. Corrupt values overflow as in Java."""
    if delta >= 0 and base + delta <= MAX_SEQUENCE:
        return base + delta
    wraps = base > _int(MAX_SEQUENCE - delta)
    return _int(base + delta - MAX_SEQUENCE - 1 if wraps else base + delta)


def _int(number: int) -> int:
    """The number as a signed 32-bit integer."""
    return (number + 2**31) % 2**32 - 2**31


def codec_name(attributes: int) -> str:
    """The name of the compression in the attributes of a batch. Raises UnreadableBatch."""
    codec = attributes & CODEC_MASK
    if codec >= len(CODECS):
        raise UnreadableBatch(f"Unknown compression type id: {codec}")
    return CODECS[codec]


def read_batches(
    read: Read, end: int, path: str, start: int = 0, chunk_bytes: int = CHUNK_BYTES
) -> Iterator[SegmentBatch]:
    """Yield the complete batches of a segment between two positions. Raises CorruptFile: an impossible length.

    chunk_bytes  how much to read at a time: little, if only the first batch is needed
    """
    position, chunk_start, chunk = start, start, b""
    while end - position > MAGIC_AT + 1:
        chunk_position = position - chunk_start
        if len(chunk) - chunk_position < HEADER_SIZE:
            chunk_start, chunk_position, chunk = position, 0, read(position, chunk_bytes)
            if len(chunk) <= MAGIC_AT + 1:
                return  # the file has become shorter since it was opened
        (length,) = _LENGTH(chunk, chunk_position + 8)
        if length < MIN_LENGTH:
            words = f"Found record size {length} smaller than minimum record overhead ({MIN_LENGTH}) in file {path}."
            raise CorruptFile(words, path, position)
        size = LENGTH_END + length
        if position + size > end:
            return
        if chunk_position + size > len(chunk):
            chunk_start, chunk_position, chunk = position, 0, read(position, max(size, chunk_bytes))
            if size > len(chunk):
                return
        yield SegmentBatch(chunk, chunk_position, size, position)
        position += size
