"""Checks the records inside a batch of a client.

A malformed record would stop every consumer of the partition for ever, so it must not be stored. Kafka does not check
the offsets of uncompressed records; here they must be consecutive in every batch.
Source: KIP-98 (format), KIP-467 (errors of single records).
"""

from itertools import islice

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import body, fast_reader
from kcli_protocol.records.batch import Header, RecordsRejected

SHOWN = 3
MAX_ERRORS = 1_000  # of individual records in a response
KEYLESS = "Compacted topic cannot accept message without key"  # Kafka adds the partition
MANY = 20_000  # from this number of records on, importing the compiled reader pays off


def check_records(data: Buffer, head: Header, count: int, *, keyed: bool = False) -> None:
    """Check the first `count` records of a batch. Raises RecordsRejected(INVALID_RECORD).

    data    the uncompressed bytes after the header
    keyed   whether each record must have a key, as in compacted topics
    """
    is_all = count == head.count
    if _all_valid(bytes(data), head, keyed) if is_all and count > MANY else _valid(data, count, keyed, is_all):
        return
    errors, total = _errors(bytes(data), head, count, keyed)
    shown = ", ".join(f"RecordError(batchIndex={index}, message='{message}')" for index, message in errors[:SHOWN])
    raise RecordsRejected(
        ErrorCode.INVALID_RECORD,
        f"One or more records have been rejected due to {total} record errors in total,"
        f" and only showing the first three errors at most: [{shown}]",
        tuple(errors),
    )


def check_record_sizes(data: Buffer, max_bytes: int) -> None:
    """Check records that `check_records` has accepted against max.decompressed.message.bytes.

    Raises Rejected(INVALID_RECORD).
    """
    at = 0
    while len(data) - at > max_bytes:
        size, at = body.varint(data, at)
        if size > max_bytes:
            message = f"Invalid record size: {size} exceeds the configured maximum record size of {max_bytes}."
            raise Rejected(ErrorCode.INVALID_RECORD, message)
        at += size


def _all_valid(data: bytes, head: Header, keyed: bool) -> bool:
    """The same as `_valid` for all records of a large batch, in a fraction of the time."""
    try:
        for offset, record in enumerate(fast_reader.records(data, head), head.base_offset):
            if record.offset != offset or (keyed and record.key is None):
                return False
    except Rejected:
        return False
    return True


def _valid(data: Buffer, count: int, keyed: bool, is_all: bool) -> bool:
    """Whether the records are valid. Takes a third of the time of decoding them, as no objects are created.

    Every number is a zigzag varint. Those of one byte, and lengths of two bytes, are read inline.
    """
    at = 0
    try:
        for index in range(count):
            byte, more = data[at], data[at + 1]
            if byte < 0x80:
                size, at = byte, at + 1
            elif more < 0x80:
                size, at = byte & 0x7F | more << 7, at + 2
            else:
                size, at = body.number(data, at)
            end = at + (size >> 1)
            byte = data[at + 1]  # after the attributes, which are unused
            at = at + 2 if byte < 0x80 else body.number(data, at + 1)[1]
            byte = data[at]
            delta, at = (byte, at + 1) if byte < 0x80 else body.number(data, at)
            byte = data[at]
            key, at = (byte, at + 1) if byte < 0x80 else body.number(data, at)
            if size & 1 or delta != index << 1 or (keyed and key & 1):
                return False
            at += 0 if key & 1 else key >> 1
            byte = data[at]
            value, at = (byte, at + 1) if byte < 0x80 else body.number(data, at)
            at += 0 if value & 1 else value >> 1
            at = _skip_headers(data, at) if data[at] else at + 1
            if at != end:
                return False
    except (IndexError, Rejected):
        return False
    return at == len(data) or not is_all


def _skip_headers(data: Buffer, at: int) -> int:
    """The position after the headers. Raises IndexError, Rejected."""
    count, at = body.varint(data, at)
    if not 0 <= count <= len(data) - at:
        raise Rejected(ErrorCode.INVALID_RECORD)
    for _ in range(count):
        size, at = body.varint(data, at)
        if size < 0:
            raise Rejected(ErrorCode.INVALID_RECORD)
        size, at = body.varint(data, at + size)
        at += max(size, 0)
    return at


def _errors(data: bytes, head: Header, count: int, keyed: bool) -> tuple[list[tuple[int, str]], int]:
    """The first errors, as (index in the batch, message), and the number of all."""
    errors: list[tuple[int, str]] = []
    index, total = -1, 0
    try:
        records = body.records(data, head)
        for index, record in enumerate(records if count == head.count else islice(records, count)):
            if record.offset != head.base_offset + index:
                error = "Its offset does not follow that of the record before."
            elif keyed and record.key is None:
                error = KEYLESS
            else:
                continue
            total += 1
            if total <= MAX_ERRORS:
                errors.append((index, error))
    except Rejected as e:
        total += 1
        errors.append((min(index + 1, head.count - 1), e.message or e.code.name))
    return errors, total
