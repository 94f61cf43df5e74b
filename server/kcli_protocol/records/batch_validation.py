"""The rules for record batches of clients, and their check.

A new rule needs a member of `Rule`, a line in `check_batch`, and an example of its violation in
tests/unit/server/log/test_batch_rules.py. That test also requires the fast path `stage_plain` to obey it.

These rules concern the header and the CRC. `record_validation` checks the records.
Source: KIP-98 (format), KIP-110 (zstd).
"""

from enum import Enum

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch
from kcli_protocol.records.batch import (
    CODEC_MASK,
    CONTROL,
    CRC_FROM,
    HEADER_SIZE,
    LENGTH_END,
    LZ4,
    MAGIC,
    MIN_BATCH_LENGTH,
    TRANSACTIONAL,
    ZSTD,
    Header,
)

_LZ4_FLAGS_AT = HEADER_SIZE + 4  # after the magic number of the frame
_LZ4_INDEPENDENT_BLOCKS = 0x20


class Rule(Enum):
    """A validation rule for produced record batches, with the error code and message for its violation."""

    THERE = (
        ErrorCode.INVALID_RECORD,
        "There must be exactly one record batch for each partition, and there is none.",
    )
    WHOLE_HEADER = ErrorCode.CORRUPT_MESSAGE, f"A record batch has at least {HEADER_SIZE} bytes; {{size}} came."
    MAGIC_2 = (
        ErrorCode.INVALID_RECORD,
        f"Only record batches with magic version {MAGIC} are allowed; this one has {{head.magic}}.",
    )
    WHOLE = ErrorCode.CORRUPT_MESSAGE, "The record batch says that it has {head.size} bytes; {size} were received."
    ALONE = (
        ErrorCode.INVALID_RECORD,
        "There must be exactly one record batch for each partition, but more were received.",
    )
    BASE_OFFSET_0 = (
        ErrorCode.INVALID_RECORD,
        "The base offset of a produced record batch should be 0, but it is {head.base_offset}.",
    )
    NOT_TOO_LARGE = (
        ErrorCode.MESSAGE_TOO_LARGE,
        "The record batch has {size} bytes, which exceeds the maximum configured value of {largest}.",
    )
    RIGHT_CRC = ErrorCode.CORRUPT_MESSAGE, "The record batch is corrupt: its CRC-32C does not match its bytes."
    AN_OFFSET_FOR_EACH_RECORD = (
        ErrorCode.INVALID_RECORD,
        "Base offset {head.base_offset}, last offset delta {head.last_offset_delta} and count {head.count} do not make"
        " a produced record batch.",
    )
    KNOWN_COMPRESSION = ErrorCode.INVALID_RECORD, "Unknown compression type id: {head.codec}"
    ZSTD_SINCE_VERSION_7 = (
        ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
        "Produce requests of this version may not hold ZStandard compression.",
    )
    INDEPENDENT_LZ4_BLOCKS = (
        ErrorCode.INVALID_RECORD,
        "The LZ4 frame has linked blocks, which Java's consumer cannot read.",
    )
    NO_CONTROL_RECORDS = ErrorCode.INVALID_RECORD, "Clients are not allowed to write control records."
    TRANSACTIONS_HAVE_A_PRODUCER = (
        ErrorCode.INVALID_RECORD,
        "A transactional record batch must have a producer id.",
    )
    PRODUCERS_HAVE_AN_EPOCH = (
        ErrorCode.INVALID_PRODUCER_EPOCH,
        "Producer id {head.producer_id} has the invalid epoch {head.producer_epoch}.",
    )
    PRODUCERS_COUNT = (
        ErrorCode.INVALID_RECORD,
        "Invalid sequence number {head.base_sequence} in record batch with producer id {head.producer_id}.",
    )

    def violation(self, **facts: object) -> Rejected:
        """Return the exception for a batch that violates this rule, with `facts` filled into the message template."""
        code, text = self.value
        return Rejected(code, text.format(**facts))


def check_batch(data: Buffer, largest: int, zstd: bool = True) -> Header:
    """Check the data that a client wants to append, which must be one valid batch. Raises Rejected.

    largest  max.message.bytes
    zstd     whether the request's version allows zstd (Produce from version 7 on)
    """
    size = len(data)
    if size < HEADER_SIZE:
        raise Rule.WHOLE_HEADER.violation(size=size) if size else Rule.THERE.violation()
    fields = batch.header_fields(data)
    head = batch.header_of(fields)
    base_offset, length, _, magic, crc, attributes, delta, _, _, producer_id, epoch, sequence, count = fields
    if magic != MAGIC:
        raise Rule.MAGIC_2.violation(head=head)
    if length != size - LENGTH_END:
        has_more = MIN_BATCH_LENGTH <= length < size - LENGTH_END
        raise Rule.ALONE.violation() if has_more else Rule.WHOLE.violation(head=head, size=size)
    if base_offset:
        raise Rule.BASE_OFFSET_0.violation(head=head)
    if size > largest:
        raise Rule.NOT_TOO_LARGE.violation(size=size, largest=largest)
    if batch.crc32c(data[CRC_FROM:]) != crc:
        raise Rule.RIGHT_CRC.violation()
    if not 0 < count == delta + 1:
        raise Rule.AN_OFFSET_FOR_EACH_RECORD.violation(head=head)
    if attributes:
        _check_attributes(data, head, zstd)
    if producer_id >= 0 and (epoch < 0 or sequence < 0):
        raise (Rule.PRODUCERS_HAVE_AN_EPOCH if epoch < 0 else Rule.PRODUCERS_COUNT).violation(head=head)
    return head


def _check_attributes(data: Buffer, head: Header, zstd: bool) -> None:
    attributes = head.attributes
    if attributes & CODEC_MASK > ZSTD:
        raise Rule.KNOWN_COMPRESSION.violation(head=head)
    if attributes & CODEC_MASK == ZSTD and not zstd:
        raise Rule.ZSTD_SINCE_VERSION_7.violation()
    if (
        attributes & CODEC_MASK == LZ4
        and len(data) > _LZ4_FLAGS_AT
        and not data[_LZ4_FLAGS_AT] & _LZ4_INDEPENDENT_BLOCKS
    ):
        raise Rule.INDEPENDENT_LZ4_BLOCKS.violation()
    if attributes & CONTROL:
        raise Rule.NO_CONTROL_RECORDS.violation()
    if attributes & TRANSACTIONAL and head.producer_id < 0:
        raise Rule.TRANSACTIONS_HAVE_A_PRODUCER.violation()
