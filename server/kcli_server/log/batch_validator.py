"""Validation of the batches that clients and coordinators append, and their conversion to the topic's settings.

Every record of a client is inspected. If a batch would take more than a few milliseconds, NeedsExamination says what a
worker process has to do first.
Source: KIP-110 and KIP-390 (compression).
"""

from functools import lru_cache

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, batch_validation, build, compression, record_validation
from kcli_protocol.records.batch import APPEND_TIME, HEADER_SIZE, NONE, ZSTD, Header
from kcli_server.log.batch_examination import (
    BatchRequirements,
    ExamineBatch,
    ExaminedBatch,
    NeedsExamination,
    as_invalid,
)
from kcli_server.log.producer_state_manager import AppendOrigin
from kcli_server.model.log_settings import ARRAY_MAX, LogSettings

MAX_RECORDS = 10_000  # of a batch that is inspected on the event loop; librdkafka's default batch.num.messages
MAX_BYTES = 4 << 20  # the same, in decompressed bytes
MAX_RECODED_BYTES = 128 << 10  # larger batches are recompressed in a worker process


class BatchValidator:
    """The checks for one topic's settings."""

    def __init__(self, settings: LogSettings) -> None:
        self._settings = settings
        self.append_time = settings.message_timestamp_type == "LogAppendTime"
        self._compacted = "compact" in settings.cleanup_policy
        compression = {"uncompressed": "none"}.get(settings.compression_type, settings.compression_type)
        # None: keep the producer's codec
        self._codec = batch.CODECS.index(compression) if compression in batch.CODECS else None
        self._level = {
            "gzip": settings.compression_gzip_level,
            "lz4": settings.compression_lz4_level,
            "zstd": settings.compression_zstd_level,
        }.get(compression)
        changes = self.append_time or self._compacted or self._codec is not None
        # The largest batch that is appended unchanged; 0: there is none.
        self.plain_bytes = 0 if changes else min(settings.max_message_bytes, settings.segment_bytes)
        limit = settings.max_decompressed_message_bytes
        self._max_record_bytes = limit if limit < ARRAY_MAX else None
        self.last_plain_codec = ZSTD if self._max_record_bytes is None else NONE  # the same for codecs, by number
        self.before_max_ms = settings.message_timestamp_before_max_ms
        self.after_max_ms = settings.message_timestamp_after_max_ms

    def validate(
        self, data: Buffer, origin: AppendOrigin, timestamp_ms: int, zstd: bool, examined: ExaminedBatch | None = None
    ) -> tuple[Buffer, Header]:
        """Check one batch from a client or a coordinator; return it as the topic's settings require.

        examined  the result of NeedsExamination
        raises    Rejected, NeedsExamination
        """
        settings = self._settings
        if origin is AppendOrigin.CLIENT:
            times = None if self.append_time else (timestamp_ms - self.before_max_ms, timestamp_ms + self.after_max_ms)
            head = batch_validation.check_batch(data, settings.max_message_bytes, zstd=zstd, times=times)
            if examined is None or examined.demands != self._requirements(head):
                self._inspect_client_batch(data, head)
            elif examined.data is not None:
                data, head = examined.data, batch.header(examined.data)
                self._check_size(head.size)
        else:
            head = batch.verify(data)
            if head.size != len(data):
                raise Rejected(ErrorCode.INVALID_RECORD, "There must be exactly one record batch.")
            if not head.is_control:
                self._check_size(head.size)
        if self._needs_recompression(head) or self.append_time or head.attributes & APPEND_TIME:
            max_bytes = MAX_RECODED_BYTES if origin is AppendOrigin.CLIENT else compression.MAX_DECOMPRESSED_BYTES
            data, head = self._transform(data, head, timestamp_ms, max_bytes)
        if len(data) > settings.segment_bytes:
            raise Rejected(
                ErrorCode.RECORD_LIST_TOO_LARGE,
                f"The batch has {len(data)} bytes, more than the segment size of {settings.segment_bytes}.",
            )
        return data, head

    def has_valid_records(self, data: Buffer) -> bool:
        """Whether a batch with a valid header is small enough to be inspected here, and all its records are valid."""
        try:
            return self._inspect(data, batch.header(data))
        except Rejected:
            return False

    def _needs_recompression(self, head: Header) -> bool:
        return self._codec is not None and self._codec != head.codec and not head.is_control

    def _record_limit(self, head: Header) -> int | None:
        """The size of the largest record that this batch may have, if there is a limit.

        As in Apache Kafka, only compressed batches have one.
        """
        return self._max_record_bytes if head.codec else None

    def _requirements(self, head: Header) -> BatchRequirements:
        codec, level = (self._codec, self._level) if self._needs_recompression(head) else (None, None)
        return BatchRequirements(self._compacted, self._record_limit(head), codec, level)

    def _needs_examination(self, data: Buffer, head: Header) -> NeedsExamination:
        return NeedsExamination(ExamineBatch(bytes(data), self._requirements(head)))

    def _inspect_client_batch(self, data: Buffer, head: Header) -> None:
        """Check all records, or leave that to a worker process. Raises Rejected(INVALID_RECORD), NeedsExamination."""
        is_slow_to_recompress = head.size > MAX_RECODED_BYTES and self._needs_recompression(head)
        if is_slow_to_recompress or not self._inspect(data, head):
            raise self._needs_examination(data, head)

    def _inspect(self, data: Buffer, head: Header) -> bool:
        """Check all records of a batch; return False if that would take too long. Raises Rejected(INVALID_RECORD)."""
        if head.count > MAX_RECORDS:
            return False
        records: Buffer = memoryview(data)[HEADER_SIZE:]
        try:
            if head.codec:
                records = compression.decompress(head.codec, records, MAX_BYTES)
            record_validation.check_records(records, head, keyed=self._compacted)
        except compression.TooLarge:
            return False
        except Rejected as e:
            raise as_invalid(e) from e
        if (max_record_bytes := self._record_limit(head)) is not None:
            record_validation.check_record_sizes(records, max_record_bytes)
        return True

    def _check_size(self, size: int) -> None:
        limit = self._settings.max_message_bytes
        if size > limit:
            raise Rejected(
                ErrorCode.MESSAGE_TOO_LARGE,
                f"The record batch has {size} bytes, which exceeds the maximum configured value of {limit}.",
            )

    def _transform(self, data: Buffer, head: Header, timestamp_ms: int, max_bytes: int) -> tuple[Buffer, Header]:
        """Give a batch the topic's compression and timestamp type.

        max_bytes  more than this is not compressed here: raises NeedsExamination
        """
        if self._codec is not None and self._needs_recompression(head):
            try:
                data = build.recompress(data, self._codec, self._level, max_bytes)
            except compression.TooLarge:
                raise self._needs_examination(data, head) from None
            self._check_size(len(data))
        changed = writable(data)
        if self.append_time:
            build.restamp_append_time(changed, timestamp_ms)
        elif head.attributes & APPEND_TIME:
            build.restamp_create_time(changed)
        return changed, batch.header(changed)


@lru_cache(maxsize=256)
def validator_for(settings: LogSettings) -> BatchValidator:
    """The validator for all logs with these settings."""
    return BatchValidator(settings)


def writable(data: Buffer) -> bytearray | memoryview:
    """The same buffer if it is writable, else a copy."""
    if type(data) is memoryview:
        return bytearray(data) if data.readonly else data
    if isinstance(data, bytearray):
        return data
    return bytearray(data)
