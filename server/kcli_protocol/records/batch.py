"""Record batches (magic 2) as bytes: the 61-byte header, and the size of the batch.

`batch_validation` checks batches of clients, and `verify` those that a broker has written. `stamp` sets the base offset
and the partition leader epoch, which the CRC does not cover.
`record_validation` checks the records inside the batches of clients.

Offsets are inclusive (`last_`) or exclusive (`next_`); positions are bytes in the given buffer.
Source: KIP-98 (format), KIP-534 (delete horizon).
"""

import struct
from collections.abc import Callable, Iterator
from functools import partial
from typing import Final, NamedTuple

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected

HEADER_SIZE: Final = 61
MAGIC: Final = 2
LENGTH_END: Final = 12  # batch_length is the number of bytes after itself
CRC_FROM: Final = 21  # the CRC covers everything from `attributes` on
ATTRIBUTES_AT: Final = 22  # the low byte of the attributes, which has all flags
MIN_BATCH_LENGTH: Final = HEADER_SIZE - LENGTH_END

# The bits of the attributes.
CODEC_MASK: Final = 0x07
APPEND_TIME: Final = 0x08
TRANSACTIONAL: Final = 0x10
CONTROL: Final = 0x20
DELETE_HORIZON: Final = 0x40

NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
NO_TIMESTAMP: Final = -1
NO_PRODUCER_ID: Final = -1
MAX_SEQUENCE: Final = 0x7FFFFFFF

_HEADER = struct.Struct(">qiibIhiqqqhii")
header_fields = _HEADER.unpack_from
_BASE_AND_LENGTH = struct.Struct(">qi").unpack_from
_put_base = struct.Struct(">q").pack_into
_put_epoch = struct.Struct(">i").pack_into


class Header(NamedTuple):
    """The fields of a batch header, in their order on disk."""

    base_offset: int
    batch_length: int
    partition_leader_epoch: int
    magic: int
    crc: int
    attributes: int
    last_offset_delta: int
    base_timestamp: int
    max_timestamp: int
    producer_id: int
    producer_epoch: int
    base_sequence: int
    count: int  # type: ignore[assignment]  # hides the method of tuples

    @property
    def size(self) -> int:
        return LENGTH_END + self.batch_length

    @property
    def last_offset(self) -> int:
        return self.base_offset + self.last_offset_delta

    @property
    def next_offset(self) -> int:
        return self.base_offset + self.last_offset_delta + 1

    @property
    def codec(self) -> int:
        return self.attributes & CODEC_MASK

    @property
    def timestamp_type(self) -> int:
        """0: CreateTime, 1: LogAppendTime."""
        return 1 if self.attributes & APPEND_TIME else 0

    @property
    def has_append_time(self) -> bool:
        """Return whether the batch uses LogAppendTime, so that `max_timestamp` is the timestamp of all its records."""
        return bool(self.attributes & APPEND_TIME)

    @property
    def is_transactional(self) -> bool:
        return bool(self.attributes & TRANSACTIONAL)

    @property
    def is_control(self) -> bool:
        return bool(self.attributes & CONTROL)

    @property
    def has_delete_horizon(self) -> bool:
        """Whether base_timestamp is the time from which compaction may remove the tombstones of this batch."""
        return bool(self.attributes & DELETE_HORIZON)

    @property
    def last_sequence(self) -> int:
        """Return the last record's sequence number, or -1 if the batch has none.

        It wraps to 0 after the int32 maximum.
        """
        if self.base_sequence < 0:
            return -1
        return (self.base_sequence + self.last_offset_delta) & MAX_SEQUENCE


header_of = partial(tuple.__new__, Header)  # faster than Header._make, which checks the length


class Record(NamedTuple):
    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = ()


class RecordsRejected(Rejected):
    """The error for a produced batch that contains invalid records.

    `record_errors` has (index in the batch, message) for each invalid record, as Produce v8 and later report them.
    """

    def __init__(self, code: ErrorCode, message: str, record_errors: tuple[tuple[int, str], ...]) -> None:
        super().__init__(code, message)
        self.args = code, message, record_errors  # so that it can be pickled
        self.record_errors = record_errors


def header(buf: Buffer, at: int = 0) -> Header:
    """Decode the header at `at`. The caller must make sure that there are 61 bytes."""
    return header_of(header_fields(buf, at))


def headers(buf: Buffer, at: int = 0, end: int | None = None) -> Iterator[tuple[int, Header]]:
    """Yield (position, header) of every complete batch in buf[at:end].

    Does not check the CRC. Raises Rejected(CORRUPT_MESSAGE) for an invalid length, as the next batch cannot be found
    then.
    """
    stop = len(buf) if end is None else end
    while at + HEADER_SIZE <= stop:
        head = header_of(header_fields(buf, at))
        if head.batch_length < MIN_BATCH_LENGTH:
            raise Rejected(
                ErrorCode.CORRUPT_MESSAGE,
                f"Batch length {head.batch_length} at position {at} is below the minimum of {MIN_BATCH_LENGTH}.",
            )
        if at + head.size > stop:
            return
        yield at, head
        at += head.size


def frames(buf: Buffer, at: int = 0, end: int | None = None) -> Iterator[tuple[int, int, int]]:
    """Yield (position, size, base offset) of every complete batch. Faster than `headers`."""
    stop = len(buf) if end is None else end
    while at + HEADER_SIZE <= stop:
        base, length = _BASE_AND_LENGTH(buf, at)
        if length < MIN_BATCH_LENGTH:
            raise Rejected(
                ErrorCode.CORRUPT_MESSAGE,
                f"Batch length {length} at position {at} is below the minimum of {MIN_BATCH_LENGTH}.",
            )
        if at + LENGTH_END + length > stop:
            return
        yield at, LENGTH_END + length, base
        at += LENGTH_END + length


def verify(buf: Buffer, at: int = 0, end: int | None = None) -> Header:
    """Check a batch that a broker has written: from disk, a leader or a coordinator.

    It may have gaps between offsets, or no records at all, because of compaction.
    Raises Rejected(CORRUPT_MESSAGE): it is incomplete, or has a wrong length, magic, CRC or count;
    UNSUPPORTED_FOR_MESSAGE_FORMAT for the formats before Kafka 0.11 (magic 0 and 1), which Kafka 4 does not write.
    """
    available = (len(buf) if end is None else end) - at
    if available < HEADER_SIZE:
        raise Rejected(
            ErrorCode.CORRUPT_MESSAGE, f"A record batch has at least {HEADER_SIZE} bytes; {available} are left."
        )
    fields = header_fields(buf, at)
    _, length, _, magic, crc, _, last_offset_delta, _, _, _, _, _, count = fields
    if magic in (0, 1):
        raise Rejected(ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT, f"Message format version {magic} is not supported.")
    if magic != MAGIC or not MIN_BATCH_LENGTH <= length <= available - LENGTH_END:
        raise Rejected(
            ErrorCode.CORRUPT_MESSAGE,
            f"No record batch at position {at}: magic {magic}, length {length}.",
        )
    if _crc32c(memoryview(buf)[at + CRC_FROM : at + LENGTH_END + length]) != crc:
        raise Rejected(
            ErrorCode.CORRUPT_MESSAGE,
            f"The record batch at position {at} is corrupt: its CRC-32C does not match its bytes.",
        )
    if last_offset_delta < 0 or not 0 <= count <= last_offset_delta + 1:
        raise Rejected(
            ErrorCode.CORRUPT_MESSAGE,
            f"{count} records cannot have a last offset delta of {last_offset_delta}.",
        )
    return header_of(fields)


def stamp(buf: bytearray | memoryview, at: int, base_offset: int, leader_epoch: int) -> None:
    """Set the base offset and leader epoch of a batch. The CRC does not cover them."""
    _put_base(buf, at, base_offset)
    _put_epoch(buf, at + LENGTH_END, leader_epoch)


def crc32c(data: Buffer, before: int = 0) -> int:
    """Return the CRC-32C of `data`, continuing from `before`, the checksum of the preceding bytes."""
    return _crc32c(data, before)


def bound_crc32c() -> Callable[[Buffer, int], int]:
    """Return the library's own CRC-32C function, for hot paths where the overhead of the `crc32c` wrapper matters."""
    crc32c(b"")
    return _crc32c


def _bind(data: Buffer, before: int = 0) -> int:
    """Import the crc32c library on first use, as most commands do not need it, and return the checksum."""
    global _crc32c
    _crc32c = _library()
    return _crc32c(data, before)


def _library() -> Callable[..., int]:
    """Load the CRC-32C extension without the crc32c package's command line, which takes 40 ms to import."""
    from importlib.machinery import PathFinder
    from importlib.util import module_from_spec

    package = PathFinder.find_spec("crc32c")
    extension = package and PathFinder.find_spec("crc32c._crc32c", package.submodule_search_locations)
    if not extension or not extension.loader:
        from crc32c import crc32c as bound

        return bound
    module = module_from_spec(extension)
    extension.loader.exec_module(module)
    function: Callable[..., int] = module.crc32c
    return function


_crc32c: Callable[..., int] = _bind
