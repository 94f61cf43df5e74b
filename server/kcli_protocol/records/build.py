"""Builds record batches: from records, or from another batch with other records, compression or timestamps.

`build` numbers its records from `base_offset` on and ignores their own offsets. `rebuild` keeps their offsets, as
compaction needs it.
Source: KIP-98, KIP-534 (the delete horizon is in base_timestamp, and the timestamp deltas are relative to it).
"""

import struct
from collections.abc import Iterable, Sequence

from kcli_protocol.buffers import Buffer
from kcli_protocol.records import batch, compression
from kcli_protocol.records.batch import (
    APPEND_TIME,
    CODEC_MASK,
    CONTROL,
    CRC_FROM,
    DELETE_HORIZON,
    HEADER_SIZE,
    LENGTH_END,
    MAGIC,
    TRANSACTIONAL,
    Header,
    Record,
)
from kcli_protocol.records.record_kernel import header_list, put_record, record_content

_HEADER = struct.Struct(">qiibIhiqqqhii")
_CRC_AT = 17
_ATTRIBUTES_AT = 21
_MAX_TIMESTAMP_AT = 35
MAX_OFFSET_DELTA = 0x7FFFFFFF


def build(
    records: Sequence[Record],
    *,
    base_offset: int = 0,
    leader_epoch: int = -1,
    codec: int = batch.NONE,
    level: int | None = None,
    timestamp_type: int = 0,
    producer_id: int = -1,
    producer_epoch: int = -1,
    base_sequence: int = -1,
    transactional: bool = False,
    control: bool = False,
    delete_horizon_ms: int | None = None,
) -> bytes:
    """Build a batch of at least one record. The records get the offsets from `base_offset` on."""
    assert records, "a batch is built of at least one record"
    base_timestamp = records[0].timestamp if delete_horizon_ms is None else delete_horizon_ms
    attributes = codec | (timestamp_type and APPEND_TIME) | (transactional and TRANSACTIONAL) | (control and CONTROL)
    if delete_horizon_ms is not None:
        attributes |= DELETE_HORIZON
    data = bytearray()
    latest = records[0].timestamp
    for delta, (_, timestamp, key, value, headers) in enumerate(records):
        put_record(data, delta, timestamp, base_timestamp, record_content(key, value, header_list(headers)))
        if timestamp > latest:
            latest = timestamp
    head = Header(
        base_offset,
        0,
        leader_epoch,
        MAGIC,
        0,
        attributes,
        len(records) - 1,
        base_timestamp,
        latest,
        producer_id,
        producer_epoch,
        base_sequence,
        len(records),
    )
    return assemble(head, compression.compress(codec, data, level))


def rebuild(
    head: Header, records: Iterable[Record], *, level: int | None = None, delete_horizon_ms: int | None = None
) -> bytes:
    """Build a batch like the one with the header `head`, but with these records, which keep their offsets.

    Base and last offset, compression, leader epoch and producer do not change. If no record remains, the result is that
    of `without_records`.

    delete_horizon_ms  None: the batch keeps its delete horizon, if it has one
    """
    remaining = list(records)
    if not remaining:
        return without_records(head)
    base_timestamp = head.base_timestamp
    attributes = head.attributes
    if delete_horizon_ms is not None:
        base_timestamp = delete_horizon_ms
        attributes |= DELETE_HORIZON
    data = bytearray()
    for offset, timestamp, key, value, headers in remaining:
        # With LogAppendTime every record has the batch's time, and its own delta is not known any more.
        own_timestamp = base_timestamp if attributes & APPEND_TIME else timestamp
        content = record_content(key, value, header_list(headers))
        put_record(data, offset - head.base_offset, own_timestamp, base_timestamp, content)
    largest = max(record.timestamp for record in remaining)
    changed = head._replace(
        attributes=attributes, base_timestamp=base_timestamp, max_timestamp=largest, count=len(remaining)
    )
    return assemble(changed, compression.compress(head.codec, data, level))


def without_records(head: Header) -> bytes:
    """Return the header-only batch that preserves the offsets and producer sequence once all records are removed.

    As in Apache Kafka, it has no codec, base timestamp or delete horizon. librdkafka aborts on a compressed empty body.
    """
    attributes = head.attributes & (APPEND_TIME | TRANSACTIONAL | CONTROL)
    return assemble(head._replace(attributes=attributes, base_timestamp=batch.NO_TIMESTAMP, count=0), b"")


def cut(head: Header, records: Iterable[Record], start: int, end: int) -> bytes:
    """Build the part of a batch that covers the offsets from `start` up to `end` (exclusive), with `records`."""
    sequence = head.base_sequence
    if sequence >= 0:
        sequence = (sequence + start - head.base_offset) & batch.MAX_SEQUENCE
    part = head._replace(base_offset=start, last_offset_delta=end - 1 - start, base_sequence=sequence)
    return rebuild(part, records)


def empty(start: int, end: int, leader_epoch: int) -> bytes:
    """A batch without records and timestamps that takes up the offsets from `start` up to `end` (exclusive)."""
    no_time = (batch.NO_TIMESTAMP,) * 2
    no_producer = (batch.NO_PRODUCER_ID, -1, -1)
    return assemble(Header(start, 0, leader_epoch, MAGIC, 0, 0, end - 1 - start, *no_time, *no_producer, 0), b"")


def without_transaction(buf: Buffer) -> bytearray:
    """Return a copy of a batch with the transactional flag cleared, so that it needs no transaction marker."""
    copy = bytearray(buf)
    struct.pack_into(">h", copy, _ATTRIBUTES_AT, batch.header(copy).attributes & ~TRANSACTIONAL)
    struct.pack_into(">I", copy, _CRC_AT, batch.crc32c(memoryview(copy)[CRC_FROM:]))
    return copy


def recompress(
    buf: Buffer, codec: int, level: int | None = None, limit: int = compression.MAX_DECOMPRESSED_BYTES
) -> bytes:
    """Return the first batch of `buf`, recompressed with `codec`.

    Raises Rejected(CORRUPT_MESSAGE), or TooLarge if the uncompressed records exceed `limit` bytes.
    """
    head = batch.header(buf)
    plain = compression.decompress(head.codec, memoryview(buf)[HEADER_SIZE : head.size], limit)
    if len(plain) > limit:
        raise compression.TooLarge(limit)
    return assemble(
        head._replace(attributes=head.attributes & ~CODEC_MASK | codec), compression.compress(codec, plain, level)
    )


def restamp_append_time(buf: bytearray | memoryview, timestamp_ms: int, at: int = 0) -> None:
    """Change a batch to LogAppendTime in place: timestamp type, largest timestamp and CRC, but not the records."""
    head = batch.header(buf, at)
    struct.pack_into(">h", buf, at + _ATTRIBUTES_AT, head.attributes | APPEND_TIME)
    struct.pack_into(">q", buf, at + _MAX_TIMESTAMP_AT, timestamp_ms)
    struct.pack_into(">I", buf, at + _CRC_AT, batch.crc32c(memoryview(buf)[at + CRC_FROM : at + head.size]))


def restamp_create_time(buf: bytearray | memoryview, max_timestamp: int) -> None:
    """Change a batch to CreateTime in place, and set its maximum timestamp."""
    struct.pack_into(">h", buf, _ATTRIBUTES_AT, batch.header(buf).attributes & ~APPEND_TIME)
    struct.pack_into(">q", buf, _MAX_TIMESTAMP_AT, max_timestamp)
    struct.pack_into(">I", buf, _CRC_AT, batch.crc32c(memoryview(buf)[CRC_FROM:]))


def assemble(head: Header, data: bytes) -> bytes:
    """Join a header and compressed records. Computes the length and the CRC."""
    out = bytearray(HEADER_SIZE) + data
    base_offset, _, leader_epoch, magic, _, *rest = head
    _HEADER.pack_into(out, 0, base_offset, len(out) - LENGTH_END, leader_epoch, magic, 0, *rest)
    struct.pack_into(">I", out, _CRC_AT, batch.crc32c(memoryview(out)[CRC_FROM:]))
    return bytes(out)
