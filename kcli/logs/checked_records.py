"""Reads the records of a batch one by one, and reports the first invalid record with Kafka's error message.

Source: KIP-98; the messages are those of Apache Kafka 4.4.0.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kcli.client.pipeline import decoding
from kcli.errors import Failure
from kcli.logs.batches import SegmentBatch, sequence
from kcli.logs.corruption import UnreadableBatch
from kcli_protocol.records.batch import SNAPPY, Header

STRUCTURE = "Found invalid record structure"
TORN = "Incorrect declared batch size, premature EOF reached"


class DumpedRecord(NamedTuple):
    """A record from a log segment, with the fields that `kcli dump-log` prints.

    crc, is_valid  of a format 0 or 1 message; None and True for format 2 records, which have no separate CRC
    """

    offset: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[bytes, bytes | None], ...] = ()
    sequence: int = -1
    crc: int | None = None
    is_valid: bool = True


class _EndOfData(Exception):
    """The data ends too early: Java's BufferUnderflowException, which has no message."""


class _InvalidNumber(UnreadableBatch):
    """An impossible number: Java's IllegalArgumentException."""


class _Reader:
    def __init__(self, data: bytes, at: int, end: int) -> None:
        self.data, self.at, self.end = data, at, end

    def byte(self) -> int:
        if self.at >= self.end:
            raise _EndOfData
        self.at += 1
        return self.data[self.at - 1]

    def number(self, bits: int = 32) -> int:
        value = 0
        for shift in range(0, bits // 7 * 7 + 7, 7):
            byte = self.byte()
            value |= (byte & 127) << shift
            if byte < 128:
                value &= (1 << bits) - 1
                return value >> 1 ^ -(value & 1)
        raise _InvalidNumber(_too_long(value, bits))

    def field(self) -> bytes | None:
        length = self.number()
        if length < 0:
            return None
        if length > self.end - self.at:
            raise _InvalidNumber(f"newLimit > capacity: ({length} > {self.end - self.at})")
        self.at += length
        return self.data[self.at - length : self.at]


def _too_long(value: int, bits: int) -> str:
    converted = f"{value & (1 << bits) - 1:x}"
    if bits == 32:
        return f"Varint is too long, the most significant bit in the 5th byte is set, converted value: {converted}"
    return f"Varlong is too long, most significant bit in the 10th byte is set, converted value: {converted}"


def decompressed_records(batch: SegmentBatch, head: Header) -> bytes:
    """The records of a batch, decompressed. Raises UnreadableBatch."""
    if not head.count:  # compaction has removed all records
        return b""
    return decompress_with_kafka_errors(head.codec, batch.body, "Failed to decompress record stream\n")


def decompress_with_kafka_errors(codec: int, data: memoryview, prefix: str) -> bytes:
    """Decompress the records of a batch.

    Raises UnreadableBatch with Kafka's message, if it has one, after `prefix`.
    """
    try:
        return decoding.decompress_records(codec, data)
    except Failure as failure:
        if codec == SNAPPY:
            raise UnreadableBatch("FAILED_TO_UNCOMPRESS(5)") from failure
        words = "Corrupt GZIP trailer" if "checksum" in failure.message else failure.message
        raise UnreadableBatch(f"{prefix}{words}") from failure


def read_records(data: bytes, head: Header) -> Iterator[DumpedRecord]:
    """Yield each record; `data` comes from `decompressed_records`. Raises UnreadableBatch."""
    if head.count < 0:
        raise UnreadableBatch(f"Found invalid record count {head.count} in magic v{head.magic} batch")
    reader = _Reader(data, 0, len(data))
    compressed = bool(head.codec)
    for remaining in reversed(range(head.count)):
        try:
            size = reader.number()
        except _EndOfData:
            raise UnreadableBatch(TORN) from None
        record = _record(reader, size, head, compressed)
        if not remaining and reader.at < reader.end:
            raise UnreadableBatch("Incorrect declared batch size, records still remaining in file")
        yield record


def _record(reader: _Reader, size: int, head: Header, compressed: bool) -> DumpedRecord:
    remaining = reader.end - reader.at
    if size > remaining:
        explanation = (
            "the record payload reached EOF"
            if compressed
            else f"instead the buffer has only {remaining} remaining bytes"
        )
        raise UnreadableBatch(f"Invalid record size: expected {size} bytes in record payload, but {explanation}.")
    record_start = reader.at
    inner = _Reader(reader.data, record_start, record_start + size if compressed else reader.end)
    try:
        record = _fields(inner, head)
    except _EndOfData:
        raise UnreadableBatch(STRUCTURE) from None
    except _InvalidNumber as error:
        raise UnreadableBatch(f"{STRUCTURE}\n{error}") from None
    if inner.at - record_start != size:
        actual = f"but instead read {inner.at - record_start}"
        raise UnreadableBatch(f"Invalid record size: expected to read {size} bytes in record payload, {actual}")
    reader.at = inner.at
    return record


def _fields(reader: _Reader, head: Header) -> DumpedRecord:
    reader.byte()  # attributes
    timestamp_ms = head.base_timestamp + reader.number(64)
    offset_delta = reader.number()
    key, value, count = reader.field(), reader.field(), reader.number()
    if count < 0:
        raise UnreadableBatch(f"Found invalid number of record headers {count}")
    if count > reader.end - reader.at:
        raise UnreadableBatch(
            f"Found invalid number of record headers. {count} is larger than the remaining size of the buffer"
        )
    headers = []
    for _ in range(count):
        name_size = reader.number()
        if name_size < 0:
            raise UnreadableBatch(f"Invalid negative header key size {name_size}")
        if name_size > reader.end - reader.at:
            raise _InvalidNumber(f"newLimit > capacity: ({name_size} > {reader.end - reader.at})")
        name = reader.data[reader.at : reader.at + name_size]
        reader.at += name_size
        headers.append((name, reader.field()))
    timestamp_ms = head.max_timestamp if head.has_append_time else timestamp_ms
    return DumpedRecord(
        head.base_offset + offset_delta, timestamp_ms, key, value, tuple(headers), sequence(head, offset_delta)
    )
