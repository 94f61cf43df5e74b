"""Checks the records inside a batch of a client.

A malformed record would stop every consumer of the partition for ever, so it must not be stored. Kafka does not check
the offsets of uncompressed records; here they must be consecutive in every batch.
Source: KIP-98 (format), KIP-467 (errors of single records).
"""

from collections.abc import Iterable

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import body, fast_reader
from kcli_protocol.records.batch import Header, RecordsRejected
from kcli_protocol.records.fast_reader import FastRecord

SHOWN = 3
MAX_ERRORS = 1_000  # of individual records in a response
KEYLESS = "Compacted topic cannot accept message without key"  # Kafka adds the partition


def check_records(data: Buffer, head: Header, *, keyed: bool = False) -> None:
    """Check all records of a batch. Raises RecordsRejected(INVALID_RECORD).

    data    the uncompressed bytes after the header
    keyed   whether each record must have a key, as in compacted topics
    """
    if _are_valid(data, head, keyed):
        return
    errors, total = _errors(bytes(data), head, keyed)
    if not total:  # offsets beyond 64 bits wrap around in the compiled reader; the log replaces the base offset anyway
        return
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


def _are_valid(data: Buffer, head: Header, keyed: bool) -> bool:
    """Whether `_errors` would find nothing, in a tenth of its time."""

    def follow_the_rules(records: Iterable[FastRecord]) -> bool:
        for offset, record in enumerate(records, head.base_offset):
            if record.offset != offset or (keyed and record.key is None):
                return False
        return True

    try:
        return fast_reader.summarize(fast_reader.uncompressed_batch(data, head), follow_the_rules)
    except Rejected:
        return False


def _errors(data: bytes, head: Header, keyed: bool) -> tuple[list[tuple[int, str]], int]:
    """The first errors, as (index in the batch, message), and the number of all."""
    errors: list[tuple[int, str]] = []
    index, total = -1, 0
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
