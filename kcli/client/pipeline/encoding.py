"""Encodes record batches (magic 2): records when they are added, the header when the batch is sent.

Most records of a command line have no key and no headers. `OpenBatch.add_values` encodes thousands of them from tables:
in one list, every fourth element is a value, and the three before it are bytes that many records share. A thousand
values of 100 bytes take 0.02 ms this way, and 0.9 ms with `body.record`.
Source: KIP-98.
"""

import struct
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

from kcli_protocol.records.batch import HEADER_SIZE, LENGTH_END, MAGIC, Record, crc32c
from kcli_protocol.records.body import NUMBERS, record, zigzag
from kcli_protocol.records.compression import compress

Headers = Sequence[tuple[str, bytes | None]]
NO_PRODUCER = (-1, -1, -1)
RECORD_OVERHEAD = 21  # length, attributes, timestamp delta and offset delta at their largest
SPARE = 8  # by how much `value_overhead` may exceed the size of a record
LISTED_BATCH_BYTES = 1 << 18  # before compression; well below the default of max.message.bytes
_MAX_TABLE = 1 << 16
_MAX_FRAME = 1 << 10  # records of one size for which a whole frame is kept
_FRONT = struct.Struct(">qiibI").pack  # base offset, length, leader epoch, magic, CRC
_COVERED = struct.Struct(">hiqqqhii").pack  # from the attributes on, which the CRC covers


class MarkedRecords(NamedTuple):
    """The `count` records of a batch that were added with one mark, after the first `skipped` records of that mark."""

    mark: object
    skipped: int
    count: int  # type: ignore[assignment]  # a field, where tuples have a method


class Batch(NamedTuple):
    """A closed batch. `pieces` adds the producer id and the attributes."""

    body: bytes  # the records, compressed
    codec: int
    count: int  # type: ignore[assignment]  # a field, where tuples have a method
    base_ms: int
    max_ms: int
    marks: "tuple[MarkedRecords, ...]" = ()
    plain_size: int = 0  # the size of `body` before compression
    offset: int = -1  # of the first record, if the broker has returned it

    @property
    def size(self) -> int:
        return HEADER_SIZE + len(self.body)

    def pieces(self, producer: tuple[int, int, int] = NO_PRODUCER, attributes: int = 0) -> tuple[bytes, bytes]:
        """The header and the body. `producer` has the id, the epoch, and the sequence number of the first record."""
        body, codec, count, base_ms, max_ms = self[:5]
        covered = _COVERED(codec | attributes, count - 1, base_ms, max_ms, *producer, count)
        crc = crc32c(body, crc32c(covered))
        return _FRONT(0, len(body) + HEADER_SIZE - LENGTH_END, -1, MAGIC, crc) + covered, body


class OpenBatch:
    """A batch that still accepts records. `size` is its size without compression."""

    __slots__ = ("_pieces", "base_ms", "count", "marks", "max_ms", "size")

    def __init__(self, timestamp_ms: int) -> None:
        self._pieces: list[bytes] = []
        self.marks: list[MarkedRecords] = []
        self.size, self.count = HEADER_SIZE, 0
        self.base_ms = self.max_ms = timestamp_ms

    def add(self, key: bytes | None, value: bytes | None, headers: Headers, timestamp_ms: int) -> None:
        encoded = record(self.count, timestamp_ms - self.base_ms, key, value, headers)
        self._take(encoded, 1, timestamp_ms)

    def add_values(self, values: Sequence[bytes], sizes: Sequence[int], timestamp_ms: int) -> None:
        """Add records that consist only of values; `sizes` has their lengths."""
        self._take(_values(values, sizes, self.count, timestamp_ms - self.base_ms), len(values), timestamp_ms)

    def close(self, codec: int, level: int | None = None) -> Batch:
        records = self._pieces[0] if len(self._pieces) == 1 else b"".join(self._pieces)
        body = compress(codec, records, level)
        return Batch(body, codec, self.count, self.base_ms, self.max_ms, tuple(self.marks), len(records))

    def _take(self, encoded: bytes, count: int, timestamp_ms: int) -> None:
        self._pieces.append(encoded)
        self.size += len(encoded)
        self.count += count
        self.max_ms = max(self.max_ms, timestamp_ms)


class BatchList:
    """The batches of one partition, in order: closed ones as they are, and single records in batches of their own."""

    def __init__(self) -> None:
        self._batches: list[Batch] = []
        self._open: OpenBatch | None = None
        self._codec = 0

    def add_batch(self, batch: Batch) -> None:
        self.close().append(batch)

    def add_record(self, added: Record, codec: int) -> None:
        """Add a record with its timestamp, to a batch with this compression."""
        if self._open is None or codec != self._codec or self._open.size >= LISTED_BATCH_BYTES:
            self.close()
            self._open, self._codec = OpenBatch(added.timestamp), codec
        self._open.add(added.key, added.value, added.headers, added.timestamp)

    def close(self) -> list[Batch]:
        if self._open is not None:
            self._batches.append(self._open.close(self._codec))
            self._open = None
        return self._batches


def encode_values(
    values: Sequence[bytes],
    sizes: Sequence[int],
    when_ms: int,
    codec: int,
    level: int | None,
    marks: tuple[MarkedRecords, ...] = (),
) -> Batch:
    """A batch of records with one timestamp that consist only of values; `sizes` has their lengths."""
    records = _values(values, sizes, 0, 0)
    body = compress(codec, records, level) if codec else records
    return Batch(body, codec, len(values), when_ms, when_ms, marks, len(records))


def marks_between(marks: Sequence[MarkedRecords], first: int, stop: int) -> list[MarkedRecords]:
    """The marks of the records from index `first` up to `stop` of a batch."""
    marks_found, position = [], 0
    for mark, skipped, count in marks:
        start, end = max(first - position, 0), min(stop - position, count)
        if start < end:
            marks_found.append(MarkedRecords(mark, skipped + start, end - start))
        position += count
    return marks_found


def merge_marks(marks: Sequence[MarkedRecords]) -> Iterator[MarkedRecords]:
    """The same marks, with neighbours merged that belong together."""
    mark, first_index, total = None, 0, 0
    for next_mark, skipped, count in marks:
        if next_mark is mark and skipped == first_index + total:
            total += count
            continue
        if total:
            yield MarkedRecords(mark, first_index, total)
        mark, first_index, total = next_mark, skipped, count
    if total:
        yield MarkedRecords(mark, first_index, total)


def max_encoded_size(key: bytes | None, value: bytes | None, headers: Headers) -> int:
    """The maximum size of a batch with only this record, as Kafka's producer estimates it for its size limits."""
    size = HEADER_SIZE + RECORD_OVERHEAD
    for field in (key, value):
        size += 1 if field is None else len(NUMBERS[len(field)]) + len(field)
    size += len(NUMBERS[len(headers)])
    for name, content in headers:
        encoded_name = name.encode("utf-8", "surrogateescape")
        size += (
            len(NUMBERS[len(encoded_name)])
            + len(encoded_name)
            + 1
            + (len(NUMBERS[len(content)]) + len(content) if content else 0)
        )
    return size


def value_overhead(largest: int, delta_ms: int) -> int:
    """The most bytes that a record of only a value needs besides that value, which has at most `largest` bytes."""
    # Attributes, no key, no headers. An offset delta below a million takes three bytes.
    return 3 + len(zigzag(delta_ms)) + 3 + len(NUMBERS[largest]) + len(NUMBERS[largest + 32])


class _Fronts(dict[int, bytes]):
    """Value size -> the end of the previous record (no headers), and this record up to its timestamp."""

    def __init__(self, delta: bytes, offset_size: int) -> None:
        self._delta, self._beside = delta, 3 + len(delta) + offset_size  # attributes, no key, no headers

    def __missing__(self, size: int) -> bytes:
        if len(self) > _MAX_TABLE:
            self.clear()
        length = self._beside + len(NUMBERS[size]) + size
        encoded = self[size] = b"\0" + zigzag(length) + b"\0" + self._delta
        return encoded


_OFFSETS: list[bytes] = []  # index -> offset delta, and the length of a missing key
_BANDS = (0, 1 << 6, 1 << 13, 1 << 20, 1 << 27, 1 << 31)  # from these indexes on, the offset delta takes another byte
_fronts: dict[tuple[bytes, int], _Fronts] = {}


def _values(values: Sequence[bytes], sizes: Sequence[int], first: int, delta_ms: int) -> bytes:
    count = len(values)
    if count <= _MAX_FRAME and sizes.count(sizes[0]) == count:
        parts = _frame(count, sizes[0], first, delta_ms).copy()
        parts[1::2] = values
        return b"".join(parts)
    parts = _parts(sizes, first, delta_ms)
    parts[3::4] = values
    return b"".join(parts)


@lru_cache(maxsize=128)
def _frame(count: int, size: int, first: int, delta_ms: int) -> list[bytes]:
    """The bytes around `count` values of one size: every second element is left free for a value."""
    parts = _parts([size] * count, first, delta_ms)
    frame = [b""] * (2 * count + 1)
    frame[0:-1:2] = [b"".join(parts[position : position + 3]) for position in range(0, 4 * count, 4)]
    frame[-1] = parts[-1]
    return frame


def _parts(sizes: Sequence[int], first: int, delta_ms: int) -> list[bytes]:
    """The bytes around values: every fourth element is left free for a value."""
    count = len(sizes)
    while len(_OFFSETS) < first + count:
        _OFFSETS.append(zigzag(len(_OFFSETS)) + b"\1")
    delta = zigzag(delta_ms)
    parts: list[bytes] = [b""] * (4 * count)
    for width in range(1, len(_BANDS)):
        start, end = max(_BANDS[width - 1] - first, 0), min(_BANDS[width] - first, count)
        if start < end:
            fronts = _fronts_of(delta, width)
            parts[4 * start : 4 * end : 4] = map(fronts.__getitem__, sizes[start:end])
    parts[1::4] = _OFFSETS[first : first + count]
    parts[2::4] = map(NUMBERS.__getitem__, sizes)
    parts[0] = parts[0][1:]  # no record comes before
    parts.append(b"\0")
    return parts


def _fronts_of(delta: bytes, width: int) -> _Fronts:
    if len(_fronts) > _MAX_TABLE >> 8:
        _fronts.clear()
    fronts = _fronts.get((delta, width))
    if fronts is None:
        fronts = _fronts[delta, width] = _Fronts(delta, width)
    return fronts
