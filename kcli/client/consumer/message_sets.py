"""Converts messages from before Kafka 0.11 (formats 0 and 1, also compressed) into record batches.

Brokers no longer write them since Kafka 4 (KIP-724), but return those that exist. A message has: offset, length, CRC,
format, attributes, a timestamp in format 1, key, value. A compressed message has others in its value, and the offset of
the last one: inner messages have their own offsets in format 0, and offsets that start from 0 in format 1.
Source: KIP-31 (inner offsets), KIP-32 (timestamps).
"""

import struct
from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import NamedTuple
from zlib import crc32

from kcli.client.pipeline.decoding import MAGIC_AT, Corrupt, decompress_records
from kcli_protocol.buffers import Buffer
from kcli_protocol.records import build
from kcli_protocol.records.batch import APPEND_TIME, CODEC_MASK, LENGTH_END, LZ4, MAGIC, Header
from kcli_protocol.records.body import put_record
from kcli_protocol.records.compression import LZ4_HEADER

_FRONT = struct.Struct(">qiIbb")
_TIME, _LENGTH = struct.Struct(">q"), struct.Struct(">i")
NO_TIME = -1
# Clients of format 0 included too many bytes in the checksum of an LZ4 frame's descriptor (KIP-57).
_LZ4_CHECKSUM_AT = len(LZ4_HEADER) - 1


class Message(NamedTuple):
    offset: int
    append_time: bool
    timestamp_ms: int
    key: bytes | None
    value: bytes | None


def batches_of(data: memoryview, named: str) -> memoryview:
    """The same records in batches of format 2; the data may already contain some of those.

    named   the partition, for error messages
    raises  Corrupt
    """
    out, pending = bytearray(), list[Message]()
    for at, size, magic in _frames(data):
        if magic < MAGIC:
            pending += _messages(data, at, size, named)
            continue
        out += _batches(pending) + data[at : at + size]
        pending.clear()
    return memoryview(out + _batches(pending))


def _frames(data: memoryview) -> Iterator[tuple[int, int, int]]:
    """Position, size and format of each complete message or batch; brokers may cut the last one off."""
    position, end = 0, len(data)
    while position + MAGIC_AT < end:
        size = LENGTH_END + _LENGTH.unpack_from(data, position + 8)[0]
        if size <= MAGIC_AT:
            raise Corrupt(f"A message has an impossible length, {size - LENGTH_END}")
        if position + size > end:
            return
        yield position, size, data[position + MAGIC_AT]
        position += size


def _messages(data: memoryview, at: int, size: int, named: str, *, inside: bool = False) -> list[Message]:
    """A message, or the messages inside it. `inside`: those must not contain others."""
    try:
        offset, _, crc, magic, attributes = _FRONT.unpack_from(data, at)
        if crc32(data[at + MAGIC_AT : at + size]) != crc:
            raise Corrupt(f"The message at offset {offset} of {named} is corrupt: its CRC does not match its bytes")
        field_start, time_ms = at + _FRONT.size, NO_TIME
        if magic:
            (time_ms,), field_start = _TIME.unpack_from(data, field_start), field_start + _TIME.size
        key, field_start = _field(data, field_start)
        value, field_start = _field(data, field_start)
    except struct.error as error:
        raise Corrupt(f"A message of {named} cannot be read") from error
    codec, append_time = attributes & CODEC_MASK, bool(magic and attributes & APPEND_TIME)
    if not codec:
        return [Message(offset, append_time, time_ms, key, value)]
    if value is None or inside:
        raise Corrupt(f"The compressed message at offset {offset} of {named} cannot be read")
    inner_data = memoryview(decompress_records(codec, with_correct_checksum(value) if codec == LZ4 else value))
    inner = [
        message
        for at, size, _ in _frames(inner_data)
        for message in _messages(inner_data, at, size, named, inside=True)
    ]
    first = offset - inner[-1].offset if magic and offset and inner else 0
    return [
        message._replace(
            offset=first + message.offset,
            append_time=append_time,
            timestamp_ms=time_ms if append_time else message.timestamp_ms,
        )
        for message in inner
    ]


def _field(data: memoryview, position: int) -> tuple[bytes | None, int]:
    (size,) = _LENGTH.unpack_from(data, position)
    position += _LENGTH.size
    if size < 0:
        return None, position
    if position + size > len(data):
        raise struct.error
    return bytes(data[position : position + size]), position + size


def with_correct_checksum(frame: bytes) -> Buffer:
    """An LZ4 frame with the checksum that its descriptor should have."""
    return LZ4_HEADER + frame[len(LZ4_HEADER) :] if frame.startswith(LZ4_HEADER[:_LZ4_CHECKSUM_AT]) else frame


def _batches(messages: Iterable[Message]) -> bytes:
    """Batches for these messages. With LogAppendTime, all records of a batch have the same timestamp."""
    groups = groupby(messages, lambda message: (message.append_time, message.append_time and message.timestamp_ms))
    return b"".join(_batch(list(rows), append_time=append_time) for (append_time, _), rows in groups)


def _batch(messages: list[Message], *, append_time: bool) -> bytes:
    first, last, body = messages[0], messages[-1], bytearray()
    for offset, _, time_ms, key, value in messages:
        put_record(body, offset - first.offset, time_ms - first.timestamp_ms, key, value, ())
    attributes, max_time_ms = append_time and APPEND_TIME, max(message.timestamp_ms for message in messages)
    header_rest = last.offset - first.offset, first.timestamp_ms, max_time_ms, -1, -1, -1, len(messages)
    return build.assemble(Header(first.offset, 0, -1, MAGIC, 0, attributes, *header_rest), bytes(body))
