"""Messages from before Kafka 0.11 (formats 0 and 1): each is a batch of its own, or contains others, compressed.

Source: KIP-31 (inner offsets), KIP-32 (timestamps), KIP-57 (the checksum of an LZ4 frame in format 0).
"""

import struct
from collections.abc import Iterator
from typing import NamedTuple
from zlib import crc32

from kcli.client.consumer import message_sets
from kcli.logs.batches import MAGIC_AT
from kcli.logs.checked_records import DumpedRecord, decompress_in_kafkas_words
from kcli.logs.damage import UnreadableBatch
from kcli_protocol.records.batch import APPEND_TIME, CODEC_MASK, LENGTH_END, LZ4

_FRONT = struct.Struct(">qiIbb")
_TIME, _SIZE = struct.Struct(">q"), struct.Struct(">i")
NO_TIME = -1
MIN_SIZE = 26  # of a message without key and value


class OldMessage(NamedTuple):
    """A message in format 0 or 1. In `data`, its offset and length precede it."""

    data: bytes
    offset: int
    crc: int
    magic: int
    attributes: int

    @property
    def is_valid(self) -> bool:
        return crc32(memoryview(self.data)[MAGIC_AT:]) == self.crc

    @property
    def time_type(self) -> str:
        if not self.magic:
            return "NoTimestampType"
        return "LogAppendTime" if self.attributes & APPEND_TIME else "CreateTime"

    @property
    def timestamp_ms(self) -> int:
        if not self.magic:
            return NO_TIME
        time_ms: int = _TIME.unpack_from(self.data, _FRONT.size)[0]
        return time_ms


def read_message(data: bytes) -> OldMessage:
    """Read the header of a message in format 0 or 1. Raises UnreadableBatch."""
    if len(data) < _FRONT.size:
        raise UnreadableBatch(f"A message of {len(data)} bytes is too short")
    offset, _, crc, magic, attributes = _FRONT.unpack_from(data)
    if magic < 0:
        raise UnreadableBatch(f"Invalid magic used in LegacyRecord: {magic}")
    return OldMessage(data, offset, crc, magic, attributes)


def message_records(outer: OldMessage) -> Iterator[DumpedRecord]:
    """The record of a message, or of the messages inside it. Raises UnreadableBatch."""
    try:
        if not outer.attributes & CODEC_MASK:
            yield _record(outer, outer.offset, outer.timestamp_ms)
            return
        _, value = _fields(outer)
        inner = list(_within(outer, value))
        # In format 1 inner offsets start from 0, and the outer message has the last offset.
        first_offset = outer.offset - inner[-1].offset if outer.magic and inner else 0
        for inner_message in inner:
            time_ms = (
                outer.timestamp_ms if outer.attributes & APPEND_TIME and outer.magic else inner_message.timestamp_ms
            )
            yield _record(inner_message, first_offset + inner_message.offset, time_ms)
    except struct.error as error:
        raise UnreadableBatch("A message is shorter than its fields") from error


def _within(outer: OldMessage, value: bytes | None) -> Iterator[OldMessage]:
    if value is None:
        raise UnreadableBatch(f"Found invalid compressed record set with null value (magic = {outer.magic})")
    codec = outer.attributes & CODEC_MASK
    compressed = message_sets.with_correct_checksum(value) if codec == LZ4 else value
    position, data = 0, decompress_in_kafkas_words(codec, memoryview(compressed), "")
    while position + MAGIC_AT < len(data):
        size = LENGTH_END + _SIZE.unpack_from(data, position + 8)[0]
        if size < MIN_SIZE:
            raise UnreadableBatch(f"Record size is less than the minimum record overhead ({MIN_SIZE - LENGTH_END})")
        if position + size > len(data):
            return
        yield read_message(data[position : position + size])
        position += size


def _record(message: OldMessage, offset: int, time_ms: int) -> DumpedRecord:
    key, value = _fields(message)
    return DumpedRecord(offset, time_ms, key, value, crc=message.crc, is_valid=message.is_valid)


def _fields(message: OldMessage) -> tuple[bytes | None, bytes | None]:
    key, position = _field(message.data, _FRONT.size + (_TIME.size if message.magic else 0))
    return key, _field(message.data, position)[0]


def _field(data: bytes, position: int) -> tuple[bytes | None, int]:
    (size,) = _SIZE.unpack_from(data, position)
    position += _SIZE.size
    if size < 0:
        return None, position
    if position + size > len(data):
        raise UnreadableBatch(f"newLimit > capacity: ({size} > {len(data) - position})")
    return data[position : position + size], position + size
