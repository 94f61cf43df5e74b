"""Encodes and decodes the records inside a batch, uncompressed.

A record consists of length, attributes (unused), timestamp delta, offset delta, key, value and headers. Every number is
a zigzag varint, and a length below 0 means null. Header names that are not UTF-8 are preserved (surrogateescape).
Source: KIP-98, KIP-82 (headers); zigzag varints as in Protocol Buffers.
"""

from collections.abc import Iterable, Iterator, Sequence

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import compression
from kcli_protocol.records.batch import (
    APPEND_TIME,
    HEADER_SIZE,
    LENGTH_END,
    MAGIC,
    MIN_BATCH_LENGTH,
    Header,
    Record,
    header,
)

RECORD_MIN_BYTES = 6  # one each for attributes, two deltas, two lengths and the number of headers
NULL = b"\1"  # the varint of -1, in place of a length
NO_HEADERS = b"\0"  # a header count of 0
_VARINT_BITS = 70  # in ten bytes, the most that a 64-bit number needs
_MAX_NUMBERS = 1 << 16  # limit of the varint cache


def of_batch(buf: Buffer, at: int = 0) -> Iterator[Record]:
    """Iterate over the records of the batch at `at`. The CRC is not checked.

    Raises Rejected(CORRUPT_MESSAGE): when it is called, for an invalid header or invalid compression; while iterating,
    for an invalid record.
    """
    if len(buf) - at < HEADER_SIZE:
        raise Rejected(
            ErrorCode.CORRUPT_MESSAGE, f"A record batch has at least {HEADER_SIZE} bytes; {len(buf) - at} are left."
        )
    head = header(buf, at)
    if head.magic != MAGIC or not MIN_BATCH_LENGTH <= head.batch_length <= len(buf) - at - LENGTH_END:
        raise Rejected(
            ErrorCode.CORRUPT_MESSAGE,
            f"No record batch at position {at}: magic {head.magic}, length {head.batch_length}.",
        )
    data = memoryview(buf)[at + HEADER_SIZE : at + head.size]
    return records(compression.decompress(head.codec, data), head)


def records(data: bytes, head: Header) -> Iterator[Record]:
    """Decode and yield the records of an uncompressed batch body.

    Raises Rejected(CORRUPT_MESSAGE) unless `data` holds exactly `head.count` valid records.
    """
    if head.count < 0:
        raise _corrupt(f"the count is {head.count}")
    at = 0
    total = len(data)
    base_offset = head.base_offset
    base_timestamp = head.base_timestamp
    append_time = head.max_timestamp if head.attributes & APPEND_TIME else None
    for _ in range(head.count):
        try:
            size, at = varint(data, at)
            end = at + size
            if size < 0 or end > total:
                raise _corrupt(f"a record of {size} bytes does not fit")
            timestamp_delta, at = varint(data, at + 1)
            offset_delta, at = varint(data, at)
            size, at = varint(data, at)
            key = None
            if size >= 0:
                key = data[at : at + size]
                at += size
            size, at = varint(data, at)
            value = None
            if size >= 0:
                value = data[at : at + size]
                at += size
            count, at = varint(data, at)
            headers: tuple[tuple[str, bytes | None], ...] = ()
            if count:
                headers, at = _headers(data, at, end, count)
        except IndexError:
            raise _corrupt("the last record is cut off") from None
        if at != end:
            raise _corrupt("a record's length contradicts its fields")
        timestamp = base_timestamp + timestamp_delta if append_time is None else append_time
        yield Record(base_offset + offset_delta, timestamp, key, value, headers)
    if at != total:
        raise _corrupt(f"{total - at} bytes follow the last record")


def _headers(data: bytes, at: int, end: int, count: int) -> tuple[tuple[tuple[str, bytes | None], ...], int]:
    if not 0 <= count <= end - at:
        raise _corrupt(f"a record of {end - at} bytes cannot have {count} headers")
    headers: list[tuple[str, bytes | None]] = []
    for _ in range(count):
        size, at = varint(data, at)
        if not 0 <= size <= end - at:
            raise _corrupt(f"a header's name has the length {size}")
        name = data[at : at + size].decode("utf-8", "surrogateescape")
        size, at = varint(data, at + size)
        if size < 0:
            headers.append((name, None))
        else:
            headers.append((name, data[at : at + size]))
            at += size
    return tuple(headers), at


def varint(data: Buffer, at: int) -> tuple[int, int]:
    """Read a zigzag varint: (value, next position). Raises IndexError at the end, Rejected for more than ten bytes."""
    byte = data[at]
    if byte < 0x80:
        return (byte >> 1) ^ -(byte & 1), at + 1
    value = byte & 0x7F
    if (byte := data[at + 1]) < 0x80:  # as in most lengths; the loop would take twice as long
        value |= byte << 7
        return (value >> 1) ^ -(value & 1), at + 2
    for shift in range(7, _VARINT_BITS, 7):
        at += 1
        byte = data[at]
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return (value >> 1) ^ -(value & 1), at + 1
    raise _corrupt("a varint is longer than ten bytes")


def number(data: Buffer, at: int) -> tuple[int, int]:
    """Read a varint without zigzag decoding, and return (value, next position). Raises like `varint`."""
    byte = data[at + 1]
    if byte < 0x80:
        return data[at] & 0x7F | byte << 7, at + 2
    value, at = varint(data, at)
    return value << 1 if value >= 0 else ~value << 1 | 1, at


def put_varint(out: bytearray, value: int) -> None:
    rest = (value << 1) ^ (value >> 63)
    while rest > 0x7F:
        out.append(rest & 0x7F | 0x80)
        rest >>= 7
    out.append(rest)


def zigzag(value: int) -> bytes:
    """Encode a signed integer as a zigzag varint."""
    out = bytearray()
    put_varint(out, value)
    return bytes(out)


def put_record(
    out: bytearray,
    offset_delta: int,
    timestamp_delta: int,
    key: bytes | None,
    value: bytes | None,
    headers: Iterable[tuple[str, bytes | None]],
) -> None:
    """Append a record, with its length."""
    # Every number takes one byte, as in most coordinator records.
    if (
        key is not None
        and value is not None
        and not headers
        and 0 <= timestamp_delta < 64
        and 0 <= offset_delta < 64
        and len(key) < 64
        and len(value) < 64
    ):
        put_varint(out, len(key) + len(value) + RECORD_MIN_BYTES)
        out += bytes((0, timestamp_delta << 1, offset_delta << 1, len(key) << 1))
        out += key
        out.append(len(value) << 1)
        out += value
        out.append(0)
        return
    out += record(offset_delta, timestamp_delta, key, value, headers)


def record(
    offset_delta: int,
    timestamp_delta: int,
    key: bytes | None,
    value: bytes | None,
    headers: Iterable[tuple[str, bytes | None]],
) -> bytes:
    """Encode one record of a record batch, including its length prefix."""
    content = record_content(key, value, header_list(tuple(headers)))
    deltas = b"\0" + NUMBERS[timestamp_delta] + NUMBERS[offset_delta]
    return b"".join((NUMBERS[len(deltas) + len(content)], deltas, content))


def record_content(key: bytes | None, value: bytes | None, encoded_headers: bytes) -> bytes:
    """Encode a record's key, value and headers: the part that does not depend on its position in a batch."""
    key_size = NULL if key is None else NUMBERS[len(key)]
    value_size = NULL if value is None else NUMBERS[len(value)]
    return b"".join((key_size, key or b"", value_size, value or b"", encoded_headers))


def header_list(headers: Sequence[tuple[str, bytes | None]]) -> bytes:
    """Encode a record's headers, preceded by their count."""
    if not headers:
        return NO_HEADERS
    parts = [NUMBERS[len(headers)]]
    for name, value in headers:
        encoded_name = name.encode("utf-8", "surrogateescape")
        parts += (NUMBERS[len(encoded_name)], encoded_name)
        parts += (NULL,) if value is None else (NUMBERS[len(value)], value)
    return b"".join(parts)


class _Numbers(dict[int, bytes]):
    """A cache from integers to their varint encodings, since record sizes and offset deltas repeat often."""

    def __missing__(self, number: int) -> bytes:
        if len(self) > _MAX_NUMBERS:
            self.clear()
        encoded = self[number] = zigzag(number)
        return encoded


NUMBERS = _Numbers()


def _corrupt(why: str) -> Rejected:
    return Rejected(ErrorCode.CORRUPT_MESSAGE, f"The record batch is corrupt: {why}.")
