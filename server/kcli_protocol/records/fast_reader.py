"""Decodes records with aiokafka's compiled reader, in a tenth of the time that `body` takes.

Its records have `offset`, `key`, `value`, `headers`, and `timestamp`, which may be None. If the reader cannot decode a
record, the `body` module decodes it or raises the error; `body` supports header names that are not UTF-8. The tests
compare both.

The reader is private to aiokafka, and the user's project chooses the aiokafka release. So when the reader is loaded, it
must decode some sample batches exactly as `body` does. Otherwise `body` decodes all records, and a notice is written to
standard error.
"""

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from itertools import chain, islice
from struct import Struct
from typing import Any, Protocol, TypeVar

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import Rejected
from kcli_protocol.lazy_packages import postpone_init
from kcli_protocol.records import body, build, compression
from kcli_protocol.records.batch import ATTRIBUTES_AT, CODEC_MASK, HEADER_SIZE, NO_TIMESTAMP, Header, Record, header

T = TypeVar("T")
# With larger lists, malloc returns the memory to the system and requests it again.
LIST_SIZE = 1024
LIST_BYTES = 64 * 1024

MAX_GROUP_BYTES = 16 << 20  # of the batches that `bodies_of` decompresses together
_pack = Struct(">qiibIhiqqqhii").pack
_ATTRIBUTES = Header._fields.index("attributes")
_AROUND_FLAGS = Struct(f"{ATTRIBUTES_AT}sB{HEADER_SIZE - ATTRIBUTES_AT - 1}s")  # a header in three parts


class FastRecord(Protocol):
    """A record as the compiled reader returns it."""

    @property
    def offset(self) -> int: ...
    @property
    def timestamp(self) -> int | None: ...
    @property
    def key(self) -> bytes | None: ...
    @property
    def value(self) -> bytes | None: ...
    @property
    def headers(self) -> Sequence[tuple[str, bytes | None]]: ...


def records(data: bytes, head: Header) -> Iterator[FastRecord]:
    """The records of a batch, from the uncompressed bytes after its header. Raises Rejected."""
    return chain.from_iterable(record_lists(data, head))


def record_lists(data: bytes, head: Header) -> Iterable[Sequence[FastRecord]]:
    """Decode uncompressed records in lists of up to LIST_SIZE records or LIST_BYTES, which is faster in bulk."""
    return _parts(uncompressed_batch(data, head), head)


def uncompressed_batch(data: Buffer, head: Header) -> bytes:
    """Join a header and uncompressed records into a batch for the compiled reader. Length and CRC are not updated."""
    fields = list(head)
    fields[_ATTRIBUTES] &= ~CODEC_MASK
    return _pack(*fields) + data


def record_lists_of_batch(data: Buffer, head: Header) -> Iterable[Sequence[FastRecord]]:
    """Decode a batch as it is stored in a log, with its header, in lists of up to LIST_SIZE records or LIST_BYTES."""
    return (
        record_lists(compression.decompress(head.codec, data[HEADER_SIZE:]), head) if head.codec else _parts(data, head)
    )


def records_of_batches(batches: Sequence[Buffer], bodies: Sequence[Buffer] = ()) -> list[FastRecord] | None:
    """The records of batches that have the same codec, each as it is in a log.

    Returns None if they are too large together, or cannot be decoded: `body` has to read them one by one then.

    bodies  the result of `bodies_of`, if the caller already has it
    """
    reader, errors = batch_reader()
    try:
        is_compressed = header(batches[0]).codec
        uncompressed = map(_with_body, batches, bodies or bodies_of(batches)) if is_compressed else batches
        return list(chain.from_iterable(map(reader, uncompressed)))
    except Rejected:
        return None
    except errors:
        return None


def bodies_of(batches: Sequence[Buffer]) -> Iterator[Buffer]:
    """The uncompressed bytes after the header of each batch. All must have the same codec.

    Raises Rejected if one cannot be decompressed, or they are too large together.
    """
    bodies = [data[HEADER_SIZE:] for data in batches]
    codec = header(batches[0]).codec
    return compression.decompress_all(codec, bodies, MAX_GROUP_BYTES) if codec else iter(bodies)


def _with_body(batch: Buffer, uncompressed: Buffer) -> bytes:
    """Like `uncompressed_batch`, but without decoding the header."""
    before, flags, after = _AROUND_FLAGS.unpack_from(batch)
    return _AROUND_FLAGS.pack(before, flags & ~CODEC_MASK, after) + uncompressed


def summarize(data: Buffer, summary: Callable[[Iterable[FastRecord]], T]) -> T:
    """Return the result of calling `summary` on an iterator over the records of an uncompressed batch.

    `data` includes the batch header. Records are decoded lazily, which is faster than building a list. If the compiled
    reader fails on a record, `summary` is called again with the records from the slower Python decoder. Raises
    Rejected.
    """
    batch, errors = batch_reader()
    try:
        return summary(batch(data))
    except errors:
        return summary(_read_with_body(data))


def summarize_all(batches: Sequence[Buffer], summary: Callable[[Iterable[FastRecord]], T]) -> T:
    """Apply `summary` to the records of several uncompressed batches, as `summarize` does for one."""
    batch, errors = batch_reader()
    try:
        return summary(chain.from_iterable(map(batch, batches)))
    except errors:
        return summary(chain.from_iterable(map(_read_with_body, batches)))


def _records_of_small_batch(data: Buffer, count: int) -> list[FastRecord] | None:
    """Decode an uncompressed batch of `count` records into a list; `data` includes the batch header.

    Return None if the batch exceeds LIST_SIZE records or LIST_BYTES, or cannot be decoded.
    """
    if count > LIST_SIZE or len(data) > LIST_BYTES:
        return None
    batch, errors = batch_reader()
    try:
        return list(batch(data))
    except errors:
        return None


def _parts(data: Buffer, head: Header) -> Iterable[Sequence[FastRecord]]:
    small = _records_of_small_batch(data, head.count)
    if small is not None:
        return [small]
    return _read(data, head, max(1, min(LIST_SIZE, LIST_BYTES * head.count // len(data))))


def _read(data: Buffer, head: Header, list_size: int) -> Iterator[Sequence[FastRecord]]:
    batch, errors = batch_reader()
    count = 0
    try:
        remaining = chain(batch(data))  # a batch can be iterated only once
        # The reader must not be called again once it is exhausted.
        while count % list_size == 0 and (part := list(islice(remaining, list_size))):
            yield part
            count += len(part)
    except errors:
        yield from ([record] for record in islice(body.records(bytes(data[HEADER_SIZE:]), head), count, None))


def import_reader_only() -> None:
    """Import aiokafka's compiled record reader now, without the rest of aiokafka."""
    postpone_rest_of_aiokafka()
    with suppress(ImportError):  # a release with other module names; `batch_reader` reports it
        _import_reader()


def postpone_rest_of_aiokafka() -> None:
    """Let the reader be imported without the rest of aiokafka, which takes ten times as long.

    Use this only in kcli's own processes: in a user's process, aiokafka must behave as it would without kcli.
    """
    with suppress(ImportError):  # `batch_reader` reports a release with other packages
        for package in ("aiokafka", "aiokafka.record", "aiokafka.record._crecords"):
            postpone_init(package)


@cache
def batch_reader() -> tuple[Any, tuple[type[Exception], ...]]:
    """Return the batch reader and the exceptions it raises. It is imported on first use, which takes 90 ms."""
    try:
        reader, errors = _import_reader()
        if _agrees_with_body(reader, errors):
            return reader, errors
        reason = "it decodes records differently"
    # An unknown release can fail in any way.
    except Exception as error:
        reason = f"{type(error).__name__}: {error}"
    sys.stderr.write(f"kcli cannot use the record decoder of this aiokafka ({reason}), and uses its own, slower one.\n")
    return _read_with_body, (Rejected,)


def _import_reader() -> tuple[Any, tuple[type[Exception], ...]]:
    from aiokafka.errors import CorruptRecordException
    from aiokafka.record._crecords.default_records import DefaultRecordBatch

    return DefaultRecordBatch, (CorruptRecordException, UnicodeDecodeError, MemoryError, OverflowError)


def _agrees_with_body(reader: Any, errors: tuple[type[Exception], ...]) -> bool:
    """Self-test the compiled `reader`: return whether it decodes sample batches like the Python decoder.

    It must also reject a truncated batch.
    """
    samples = [
        Record(0, 1_000, b"key", b"v" * 200, (("name", b"value"), ("null", None))),
        Record(1, 900, None, b""),
        Record(2, 2_000, b"", None),
    ]
    for timestamp_type in (0, 1):
        data = build.build(samples, base_offset=1 << 40, timestamp_type=timestamp_type)
        decoded = list(map(as_record, reader(memoryview(data))))
        if decoded != list(_read_with_body(data)):
            return False
    try:
        list(reader(data[:-1]))
    except errors:
        return True
    return False


def _read_with_body(data: Buffer) -> Iterator[Record]:
    return body.records(bytes(data[HEADER_SIZE:]), header(data))


def as_record(record: FastRecord) -> Record:
    """Return a record of either reader as `body` returns it."""
    if isinstance(record, Record):
        return record
    return Record(record.offset, timestamp_of(record), record.key, record.value, tuple(record.headers))


def timestamp_of(record: FastRecord) -> int:
    """The timestamp of a record; -1 if it has none."""
    return NO_TIMESTAMP if record.timestamp is None else record.timestamp
