"""Decodes records with aiokafka's compiled reader, in a tenth of the time that `body` takes.

Its records have `offset`, `key`, `value`, `headers`, and `timestamp`, which may be None. If the reader cannot decode a
record, `body` does, or raises the error: it supports header names that are not UTF-8. The tests compare both.
"""

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache
from importlib.util import find_spec, module_from_spec
from itertools import chain, islice
from struct import Struct
from typing import Any, Protocol, TypeVar

from kcli_protocol.buffers import Buffer
from kcli_protocol.records import body, compression
from kcli_protocol.records.batch import CODEC_MASK, HEADER_SIZE, NO_TIMESTAMP, Header, header

T = TypeVar("T")
LIST_SIZE, LIST_BYTES = 1024, 64 * 1024  # with more, malloc returns the memory to the system, and requests it again
_pack = Struct(">qiibIhiqqqhii").pack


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
    """The same in lists of up to LIST_SIZE records or LIST_BYTES, which is faster for millions of records."""
    if head.attributes & CODEC_MASK:
        head = head._replace(attributes=head.attributes & ~CODEC_MASK)
    return _parts(_pack(*head) + data, head)


def record_lists_of_batch(data: Buffer, head: Header) -> Iterable[Sequence[FastRecord]]:
    """The same for a batch as it is in a log, with its header."""
    return (
        record_lists(compression.decompress(head.codec, data[HEADER_SIZE:]), head) if head.codec else _parts(data, head)
    )


def summarize(data: Buffer, summary: Callable[[Iterable[FastRecord]], T]) -> T:
    """The summary of the records of an uncompressed batch with its header. Raises Rejected.

    Each record is created when `summary` takes it, which is faster than a list of them. If the compiled reader cannot
    decode a record, `summary` is called again with all records.
    """
    batch, errors = _library()
    try:
        return summary(batch(data))
    except errors:
        return summary(body.records(bytes(data[HEADER_SIZE:]), header(data)))


def _records_of_small_batch(data: Buffer, count: int) -> list[FastRecord] | None:
    """The `count` records of an uncompressed batch with its header.

    Returns None if they are too many for one list, or cannot be decoded.
    """
    if count > LIST_SIZE or len(data) > LIST_BYTES:
        return None
    batch, errors = _library()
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
    batch, errors = _library()
    count = 0
    try:
        remaining = chain(batch(data))  # a batch can be iterated only once
        # It must not be called after its end.
        while count % list_size == 0 and (part := list(islice(remaining, list_size))):
            yield part
            count += len(part)
    except errors:
        yield from ([record] for record in islice(body.records(bytes(data[HEADER_SIZE:]), head), count, None))


def import_reader_only() -> None:
    """Import the reader without the rest of aiokafka, which halves the time, in a process that needs nothing else."""
    packages = "aiokafka", "aiokafka.record", "aiokafka.record._crecords"
    try:
        for name in packages:
            sys.modules[name] = module_from_spec(find_spec(name))  # type: ignore[arg-type]
        _library()
    except (ImportError, AttributeError):  # another release, whose modules have other names or dependencies
        for name in packages:
            sys.modules.pop(name, None)


@cache
def _library() -> tuple[Any, tuple[type[Exception], ...]]:
    """The compiled reader of batches, and its exceptions. Imported at first use, as that takes 90 ms."""
    from aiokafka.errors import CorruptRecordException
    from aiokafka.record._crecords.default_records import DefaultRecordBatch

    return DefaultRecordBatch, (CorruptRecordException, UnicodeDecodeError, MemoryError, OverflowError)


def timestamp_of(record: FastRecord) -> int:
    """The timestamp of a record; -1 if it has none."""
    return NO_TIMESTAMP if record.timestamp is None else record.timestamp
