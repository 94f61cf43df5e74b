"""Validation of the batches that clients and coordinators append, and their conversion to the topic's configs.

Every record from a client is inspected. If a batch would take more than a few milliseconds, the result is a job that a
worker process must run first.
Source: KIP-110 and KIP-390 (compression).
"""

from functools import lru_cache

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, batch_validation, build, compression, record_validation
from kcli_protocol.records.batch import APPEND_TIME, CODEC_MASK, Header
from kcli_protocol.records.record_validation import ANY_TIME, TimeRange
from kcli_server.log.batch_examination import BatchRequirements, ExamineBatch, ExaminedBatch, decompressed
from kcli_server.model.log_configs import ARRAY_MAX, LogConfig

MAX_RECORDS = 10_000  # of a batch that is inspected on the event loop; librdkafka's default batch.num.messages
MAX_BYTES = 4 << 20  # the same, in decompressed bytes
MAX_RECODED_BYTES = 128 << 10  # larger batches are recompressed in a worker process


class BatchValidator:
    """Validates record batches against one topic's configs."""

    def __init__(self, config: LogConfig) -> None:
        self._segment_bytes = config.segment_bytes
        self.append_time = config.message_timestamp_type == "LogAppendTime"
        self.compacted = "compact" in config.cleanup_policy
        compression = {"uncompressed": "none"}.get(config.compression_type, config.compression_type)
        # None: keep the producer's codec
        self._codec = batch.CODECS.index(compression) if compression in batch.CODECS else None
        self._level = {
            "gzip": config.compression_gzip_level,
            "lz4": config.compression_lz4_level,
            "zstd": config.compression_zstd_level,
        }.get(compression)
        limit = config.max_decompressed_message_bytes
        self._max_record_bytes = limit if limit < ARRAY_MAX else None
        self._max_message_bytes = config.max_message_bytes
        # The largest batch that is stored as it is; 0: the topic may change all batches.
        self._max_unchanged_bytes = 0 if self.append_time or self._codec is not None else config.segment_bytes
        self.max_plain_bytes = min(self._max_unchanged_bytes, config.max_message_bytes)
        self.before_max_ms = config.message_timestamp_before_max_ms
        self.after_max_ms = config.message_timestamp_after_max_ms

    def validate_client_batch(
        self, data: Buffer, timestamp_ms: int, zstd: bool, examined: ExaminedBatch | None
    ) -> tuple[Buffer, Header] | ExamineBatch:
        """Check one batch with all its records; return it as the topic's configs require. Raises Rejected.

        If that would take too long, return the job for a worker process, whose result is `examined` in the next call.
        """
        head = batch_validation.check_batch(data, self._max_message_bytes, zstd)
        attributes = head.attributes
        size = len(data)
        if self.append_time:
            if attributes & APPEND_TIME:
                raise record_validation.append_time_rejection(head)
            times = ANY_TIME
        else:
            times = timestamp_ms - self.before_max_ms, timestamp_ms + self.after_max_ms
        try:
            if examined is not None and examined.demands == self._requirements(head):
                max_timestamp = examined.max_timestamp
                if examined.data is not None:
                    data = examined.data
                    head = batch.header(data)
                    self._check_size(head.size)
            elif head.count > MAX_RECORDS or (size > MAX_RECODED_BYTES and self._needs_recompression(head)):
                return self._examination(data, head, times)
            elif attributes & CODEC_MASK:
                max_timestamp = self._check_compressed_records(data, head, times)
            else:
                max_timestamp = record_validation.check_records(data, head, self.compacted, times)
            # Lookups by time and retention rely on the header, where some clients leave this field unset.
            if max_timestamp != head.max_timestamp or attributes & APPEND_TIME:
                data = writable(data)
                build.restamp_create_time(data, max_timestamp)
                head = batch.header(data)
            if size <= self._max_unchanged_bytes:
                return data, head
            return self._as_stored(data, head, timestamp_ms, MAX_RECODED_BYTES)
        except compression.TooLarge:
            return self._examination(data, head, times)

    def _check_compressed_records(self, data: Buffer, head: Header, times: TimeRange) -> int:
        """Validate the records of a compressed batch; return their largest timestamp.

        Raises Rejected, or TooLarge if the check would take too long.
        """
        plain = decompressed(data, head, MAX_BYTES)
        max_timestamp = record_validation.check_records(plain, head, self.compacted, times)
        if self._max_record_bytes is not None:
            record_validation.check_record_sizes(plain, head.count, self._max_record_bytes)
        return max_timestamp

    def validate_coordinator_batch(self, data: Buffer, timestamp_ms: int) -> tuple[Buffer, Header]:
        """Validate a coordinator's batch without checking its records; return it as the topic's configs require."""
        head = batch.verify(data)
        if head.size != len(data):
            raise Rejected(ErrorCode.INVALID_RECORD, "There must be exactly one record batch.")
        if not head.is_control:
            self._check_size(head.size)
        return self._as_stored(data, head, timestamp_ms, compression.MAX_DECOMPRESSED_BYTES)

    def _needs_recompression(self, head: Header) -> bool:
        return self._codec is not None and self._codec != head.codec and not head.is_control

    def _requirements(self, head: Header) -> BatchRequirements:
        codec, level = (self._codec, self._level) if self._needs_recompression(head) else (None, None)
        # As in Apache Kafka, only compressed batches have a limit for their records.
        return BatchRequirements(self.compacted, self._max_record_bytes if head.codec else None, codec, level)

    def _examination(self, data: Buffer, head: Header, times: TimeRange) -> ExamineBatch:
        return ExamineBatch(bytes(data), self._requirements(head), times)

    def _check_size(self, size: int) -> None:
        limit = self._max_message_bytes
        if size > limit:
            raise Rejected(
                ErrorCode.MESSAGE_TOO_LARGE,
                f"The record batch has {size} bytes, which exceeds the maximum configured value of {limit}.",
            )

    def _as_stored(self, data: Buffer, head: Header, timestamp_ms: int, max_bytes: int) -> tuple[Buffer, Header]:
        """Convert a batch to the topic's compression codec and timestamp type.

        Raises Rejected; TooLarge if more than `max_bytes` would have to be compressed.
        """
        if self._codec is not None and self._needs_recompression(head):
            data = build.recompress(data, self._codec, self._level, max_bytes)
            self._check_size(len(data))
            head = batch.header(data)
        if self.append_time:
            data = bytearray(data)  # a copy: a batch that is not staged may be validated again
            build.restamp_append_time(data, timestamp_ms)
            head = batch.header(data)
        if len(data) > self._segment_bytes:
            raise Rejected(
                ErrorCode.RECORD_LIST_TOO_LARGE,
                f"The batch has {len(data)} bytes, more than the segment size of {self._segment_bytes}.",
            )
        return data, head


@lru_cache(maxsize=256)
def validator_for(config: LogConfig) -> BatchValidator:
    """The validator for all logs with these configs."""
    return BatchValidator(config)


def writable(data: Buffer) -> bytearray | memoryview:
    """Return `data` if it is writable, or else a writable copy."""
    if type(data) is memoryview:
        return bytearray(data) if data.readonly else data
    if isinstance(data, bytearray):
        return data
    return bytearray(data)
