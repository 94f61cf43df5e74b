"""Work for a worker process: validate all records of a large batch, and compress it as the topic requires.

The requirements depend on the topic's configs, which may change in the meantime: the caller compares the result's
requirements with the current requirements.
"""

from collections.abc import Iterator
from typing import NamedTuple, final

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, build, compression, fast_reader, record_validation
from kcli_protocol.records.batch import HEADER_SIZE, Header
from kcli_protocol.records.record_validation import TimeRange
from kcli_protocol.values import value_class
from kcli_server.ports import Disk


class BatchRequirements(NamedTuple):
    """The topic configs by which a produced record batch is validated and recompressed.

    keyed             each record must have a key
    max_record_bytes  the largest record, after decompression; None: any
    codec, level      the compression to apply; None: keep the batch's compression
    """

    keyed: bool
    max_record_bytes: int | None
    codec: int | None
    level: int | None


class ExaminedBatch(NamedTuple):
    """A batch that meets the requirements. `data` is the recompressed batch, or None if it was not recompressed."""

    demands: BatchRequirements
    data: bytes | None
    max_timestamp: int  # of its records


@final
@value_class
class ExamineBatch:
    """A job for the worker process: examine one batch whose header and CRC were checked."""

    data: bytes
    demands: BatchRequirements
    # The valid timestamps when the batch arrived; not a requirement, because the range moves with the clock.
    times: TimeRange

    def steps(self, disk: Disk) -> Iterator[ExaminedBatch]:
        """Decompress the batch and check all its records. Raises Rejected."""
        head = batch.header(self.data)
        (keyed, max_record_bytes, codec, level) = self.demands
        try:
            plain = decompressed(self.data, head, compression.MAX_DECOMPRESSED_BYTES)
        except compression.TooLarge as e:
            raise _as_invalid(e) from e
        max_timestamp = record_validation.check_records(plain, head, keyed, self.times)
        if max_record_bytes is not None:
            record_validation.check_record_sizes(plain, head.count, max_record_bytes)
        recompressed = None if codec is None else build.recompress(self.data, codec, level)
        yield ExaminedBatch(self.demands, recompressed, max_timestamp)


def decompressed(data: Buffer, head: Header, max_bytes: int) -> bytes:
    """A batch with decompressed records, to check them. Raises Rejected(INVALID_RECORD), TooLarge."""
    try:
        records = compression.decompress(head.codec, memoryview(data)[HEADER_SIZE:], max_bytes)
    except compression.CorruptData as e:
        raise _as_invalid(e) from e
    return fast_reader.uncompressed_batch(records, head)


def _as_invalid(error: Rejected) -> Rejected:
    """Convert an error to the non-retriable INVALID_RECORD, for records that are unreadable despite a valid CRC."""
    return Rejected(ErrorCode.INVALID_RECORD, error.message)
