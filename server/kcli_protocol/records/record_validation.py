"""Checks the records inside a batch of a client.

A malformed record would stop every consumer of the partition for ever, so it must not be stored. Kafka does not check
the offsets of uncompressed records; here they must be consecutive in every batch.
Source: KIP-98 (format), KIP-467 (errors of single records).
"""

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import body, fast_reader
from kcli_protocol.records.batch import HEADER_SIZE, Header, RecordsRejected

SHOWN = 3
MAX_ERRORS = 1_000  # of individual records in a response
KEYLESS = "Compacted topic cannot accept message without key"  # Kafka adds the partition


def check_records(data: Buffer, head: Header, keyed: bool = False) -> None:
    """Check all records of a batch. Raises RecordsRejected(INVALID_RECORD).

    data    the batch with its header, uncompressed
    keyed   whether each record must have a key, as in compacted topics
    """
    reader, reader_errors = fast_reader.batch_reader()
    offset = head.base_offset
    try:
        for record in reader(data):
            if record.offset != offset or (keyed and record.key is None):
                break
            offset += 1
        else:
            return
    except reader_errors:
        pass  # `_errors` takes ten times as long, and finds out what is wrong
    _reject_records(bytes(data[HEADER_SIZE:]), head, keyed)


def _reject_records(data: bytes, head: Header, keyed: bool) -> None:
    errors, total = _errors(data, head, keyed)
    # The compiled reader cannot decode header names that are not UTF-8, and its offsets wrap around beyond 64 bits.
    if not total:
        return
    shown = ", ".join(f"RecordError(batchIndex={index}, message='{message}')" for index, message in errors[:SHOWN])
    raise RecordsRejected(
        ErrorCode.INVALID_RECORD,
        f"One or more records have been rejected due to {total} record errors in total,"
        f" and only showing the first three errors at most: [{shown}]",
        tuple(errors),
    )


def check_record_sizes(data: Buffer, max_bytes: int) -> None:
    """Check a batch that `check_records` has accepted against max.decompressed.message.bytes.

    Raises Rejected(INVALID_RECORD).
    """
    at = HEADER_SIZE
    while len(data) - at > max_bytes:
        size, at = body.varint(data, at)
        if size > max_bytes:
            message = f"Invalid record size: {size} exceeds the configured maximum record size of {max_bytes}."
            raise Rejected(ErrorCode.INVALID_RECORD, message)
        at += size


def _errors(data: bytes, head: Header, keyed: bool) -> tuple[list[tuple[int, str]], int]:
    """The first errors, as (index in the batch, message), and the number of all."""
    errors: list[tuple[int, str]] = []
    index = -1
    total = 0
    try:
        for index, record in enumerate(body.records(data, head)):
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
