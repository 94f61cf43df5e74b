"""Reads messages from before Kafka 0.11 (formats 0 and 1), for consumers and for the tools that read log files.

A message has: offset, length, CRC, format, attributes, a timestamp in format 1, key, value. A compressed message has
inner messages in its value, and the offset of the last inner message. Inner messages have absolute offsets in format 0,
and offsets that start from 0 in format 1.
Source: KIP-31 (inner offsets), KIP-32 (timestamps), KIP-57 (the checksum of an LZ4 frame in format 0).
"""

import struct
from collections.abc import Callable, Iterator
from typing import NamedTuple
from zlib import crc32

from kcli.client.pipeline.decoding import MAGIC_AT
from kcli_protocol.buffers import Buffer
from kcli_protocol.records.batch import APPEND_TIME, CODEC_MASK, LENGTH_END, LZ4, NO_TIMESTAMP
from kcli_protocol.records.compression import LZ4_HEADER

_FRONT = struct.Struct(">qiIbb")
_TIME, _SIZE = struct.Struct(">q"), struct.Struct(">i")
# The size of a message of format 0 without key and value.
_MIN_SIZE = 26
# Takes a codec and the compressed bytes.
Decompress = Callable[[int, bytes], bytes]


class UnreadableMessage(Exception):
    """The bytes are not a valid message. The error message is Kafka's, where Kafka has an equivalent."""


class OldMessage(NamedTuple):
    """A message of format 0 or 1. `data` is the whole message, with its offset and length."""

    data: bytes
    offset: int
    crc: int
    magic: int
    attributes: int
    timestamp_ms: int

    @property
    def is_valid(self) -> bool:
        return crc32(memoryview(self.data)[MAGIC_AT:]) == self.crc

    @property
    def codec(self) -> int:
        return self.attributes & CODEC_MASK

    @property
    def has_append_time(self) -> bool:
        return bool(self.magic and self.attributes & APPEND_TIME)

    @property
    def time_type(self) -> str:
        if not self.magic:
            return "NoTimestampType"
        return "LogAppendTime" if self.has_append_time else "CreateTime"

    def key_and_value(self) -> tuple[bytes | None, bytes | None]:
        key, position = _field(self.data, _FRONT.size + (_TIME.size if self.magic else 0))
        return key, _field(self.data, position)[0]


def frames(data: Buffer) -> Iterator[memoryview]:
    """Yield each complete message or batch; brokers may truncate the last.

    Raises UnreadableMessage for a bad length.
    """
    view, position = memoryview(data), 0
    while position + MAGIC_AT < len(view):
        size = LENGTH_END + _SIZE.unpack_from(view, position + LENGTH_END - _SIZE.size)[0]
        if size < _MIN_SIZE:
            raise UnreadableMessage(f"Record size is less than the minimum record overhead ({_MIN_SIZE - LENGTH_END})")
        if position + size > len(view):
            return
        yield view[position : position + size]
        position += size


def read_message(frame: Buffer) -> OldMessage:
    """Parse the header of a format 0 or 1 message, without checking the CRC. Raises UnreadableMessage."""
    if len(frame) < _MIN_SIZE:
        raise UnreadableMessage(f"A message of {len(frame)} bytes is too short")
    offset, _, crc, magic, attributes = _FRONT.unpack_from(frame)
    if magic < 0:
        raise UnreadableMessage(f"Invalid magic used in LegacyRecord: {magic}")
    timestamp_ms = _TIME.unpack_from(frame, _FRONT.size)[0] if magic else NO_TIMESTAMP
    return OldMessage(bytes(frame), offset, crc, magic, attributes, timestamp_ms)


def unwrapped(outer: OldMessage, decompress: Decompress) -> list[OldMessage]:
    """Return a compressed message's inner messages, with their log offsets and timestamps.

    An uncompressed message is itself returned. Raises UnreadableMessage, and what `decompress` raises.
    """
    if not outer.codec:
        return [outer]
    _, value = outer.key_and_value()
    if value is None:
        raise UnreadableMessage(f"Found invalid compressed record set with null value (magic = {outer.magic})")
    data = decompress(outer.codec, _with_correct_checksum(value) if outer.codec == LZ4 else value)
    inner = [read_message(frame) for frame in frames(data)]
    first_offset = outer.offset - inner[-1].offset if outer.magic and outer.offset and inner else 0
    return [
        message._replace(
            offset=first_offset + message.offset,
            timestamp_ms=outer.timestamp_ms if outer.has_append_time else message.timestamp_ms,
        )
        for message in inner
    ]


def _field(data: bytes, position: int) -> tuple[bytes | None, int]:
    if position + _SIZE.size > len(data):
        raise UnreadableMessage("A message is shorter than its fields")
    (size,) = _SIZE.unpack_from(data, position)
    position += _SIZE.size
    if size < 0:
        return None, position
    if position + size > len(data):
        raise UnreadableMessage(f"newLimit > capacity: ({size} > {len(data) - position})")
    return data[position : position + size], position + size


def _with_correct_checksum(frame: bytes) -> bytes:
    """Fix the descriptor checksum of an LZ4 frame, which clients of format 0 computed over too many bytes."""
    return LZ4_HEADER + frame[len(LZ4_HEADER) :] if frame.startswith(LZ4_HEADER[:-1]) else frame
