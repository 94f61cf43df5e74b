"""The bytes of keys and values in a batch, computed without creating the records.

Whatever resembles an earlier record is recognised instead of parsed: a whole batch by a regular expression that
contains every byte on which parsing depends, and a single record by the bytes before its value. Both accept exactly
what the parser accepts. A thousand records take 0.05 ms this way; reading them takes 1.8 ms.
"""

import re
import struct
from collections.abc import Callable
from functools import lru_cache
from typing import Any, NamedTuple

from kcli.client.pipeline.decoding import Corrupt, check_headers, record_bounds
from kcli_protocol.buffers import Buffer
from kcli_protocol.records.body import varint

_MOST_RUNS, _MOST_LAYOUTS, _MOST_FRONTS = 8, 1 << 10, 1 << 15
_ENDS = 0x80  # set in all bytes of a varint except the last
# The length of a record (one or two bytes), and the next eight bytes.
_FRONTS = {1: struct.Struct("<BQ").unpack_from, 2: struct.Struct("<HQ").unpack_from}
_NUMBERS = {1: struct.Struct("<B").unpack_from, 2: struct.Struct("<H").unpack_from}
_FRONT_BYTES = 10
Layout = tuple[Callable[..., Any], int]  # recognises the records of a batch; their bytes of data


class _Parsed(NamedTuple):
    """The positions of the parts of a record."""

    first: int
    body: int
    offset: int
    key: int
    value: int  # the size of the value
    content: int
    headers: int
    stop: int
    size: int  # of key and value

    @property
    def headless(self) -> bool:
        return self.headers + 1 == self.stop


class _Shape(NamedTuple):
    """Records whose leading numbers have the same widths. `mask`: the bits after the length that identify a record."""

    mask: int
    unpack: Callable[[Buffer, int], tuple[int, int]]
    number: Callable[[Buffer, int], tuple[int]] | None  # reads the size of a value after a key
    known: dict[int, Any]


_TOO_VARIED: Layout = (lambda *_: None), 0
_layouts: dict[tuple[int, int], Layout | None] = {}  # by size and count of the records; None: seen once


def data_size(data: Buffer, count: int, at: int = 0, end: int | None = None) -> int:
    """The bytes of keys and values in the `count` uncompressed records in data[at:end]. Raises Corrupt, IndexError."""
    if end is None:
        end = len(data)
    layout = _layouts.get((end - at, count))
    if layout and layout[0](data, at, end):
        return layout[1]
    return _parsed_size(bytes(memoryview(data)[at:end]), count)  # indexing bytes is the fastest


def _parsed_size(data: bytes, count: int) -> int:
    total_bytes = found = position = 0
    end = len(data)
    shape: _Shape | None = _shape(2, 1, 1, 2, False)
    while position < end:
        if shape:
            skipped, size, position = (_skip_known_keyed if shape.number else _skip_known)(data, position, shape)
            found += skipped
            total_bytes += size
        if position < end:
            record = _parse(data, position)
            shape = _remember_record(data, record)
            found += 1
            total_bytes += record.size
            position = record.stop
    if found != count:
        raise Corrupt(f"A batch of {count} records holds {found}")
    _remember_layout(data, count, total_bytes)
    return total_bytes


def _remember_layout(data: bytes, count: int, total: int) -> None:
    """Create an expression for batches of this size and count when the second one appears, since that takes time."""
    key = len(data), count
    if key not in _layouts:
        if len(_layouts) >= _MOST_LAYOUTS:
            _layouts.clear()
        _layouts[key] = None
    elif _layouts[key] is None:
        _layouts[key] = _layout(data, total) or _TOO_VARIED


def _skip_known(data: bytes, position: int, shape: _Shape) -> tuple[int, int, int]:
    """Skip records without keys that are known; returns their count, their bytes of data, and where they end."""
    mask, unpack, _, known = shape
    total = count = 0
    get, last = known.get, len(data) - _FRONT_BYTES
    while position <= last:
        size, front = unpack(data, position)
        known_record = get(front & mask)
        if known_record is None:
            break
        expected, stride, content = known_record
        if size != expected or data[position + stride - 1]:
            break
        position += stride
        total += content
        count += 1
    return count, total, position


def _skip_known_keyed(data: bytes, position: int, shape: _Shape) -> tuple[int, int, int]:
    """As `_skip_known`, for records with keys."""
    mask, unpack, value, known = shape
    assert value, "there are keys"
    total = count = 0
    last = len(data) - _FRONT_BYTES
    try:
        while position <= last:
            size, front = unpack(data, position)
            stride, content, value_offset, expected = known[front & mask][size]
            if value(data, position + value_offset)[0] != expected or data[position + stride - 1]:
                break
            position += stride
            total += content
            count += 1
    except (KeyError, struct.error):  # an unknown record, or one that is longer than its batch
        pass
    return count, total, position


def _parse(data: bytes, first: int) -> _Parsed:
    """Parse a record. Raises Corrupt, IndexError."""
    body, stop = record_bounds(data, first)
    position = body + 1  # attributes
    while data[position] & _ENDS:  # timestamp delta
        position += 1
    offset = position = position + 1
    while data[position] & _ENDS:
        position += 1
    key = position + 1
    key_size, position = varint(data, key)
    value = position + max(key_size, 0)
    size, content = varint(data, value)
    headers = content + max(size, 0)
    check_headers(data, headers, stop, len(data))
    return _Parsed(first, body, offset, key, value, content, headers, stop, max(key_size, 0) + max(size, 0))


@lru_cache(maxsize=64)
def _shape(size: int, timestamp: int, offset: int, value: int, keyed: bool) -> _Shape:
    """The shape for these widths in bytes: of the record's length, its two deltas, and the size of its value."""
    mask = bytes([0, *[_ENDS] * (timestamp + offset), 0xFF, *[0xFF] * (0 if keyed else value)])
    return _Shape(int.from_bytes(mask, "little"), _FRONTS[size], _NUMBERS[value] if keyed else None, {})


def _remember_record(data: bytes, record: _Parsed) -> _Shape | None:
    """Remember a record, so that similar ones are recognised; None: it is too unusual."""
    first, body, offset, key, value, content, _, stop, data_bytes = record
    widths = body - first, offset - body - 1, key - offset, content - value
    keyed = data[key] != 1
    content_offset = content - body if not keyed else key + 1 - body
    if not record.headless or data[key] & _ENDS or widths[0] > 2 or widths[3] > 2 or content_offset > _FRONT_BYTES - 2:
        return None
    if first + _FRONT_BYTES > len(data):
        return None
    shape = _shape(*widths, keyed)
    if len(shape.known) >= _MOST_FRONTS:
        shape.known.clear()
    size, front = shape.unpack(data, first)
    if shape.number:
        (expected,) = shape.number(data, value)
        shape.known.setdefault(front & shape.mask, {})[size] = stop - first, data_bytes, value - first, expected
    else:
        shape.known[front & shape.mask] = size, stop - first, data_bytes
    return shape


def _layout(data: bytes, total: int) -> Layout | None:
    """Recognises batches that differ from this one only in their data; None: its records are too varied."""
    runs: list[tuple[bytes, int]] = []
    position = 0
    while position < len(data):
        record = _parse(data, position)
        expression = _expression(data, record)
        if runs and runs[-1][0] == expression:
            runs[-1] = expression, runs[-1][1] + 1
        else:
            runs.append((expression, 1))
        if len(runs) > _MOST_RUNS or not record.headless:
            return None
        position = record.stop
    return _compiled(b"".join(b"(?:%b){%d}+" % run for run in runs)).fullmatch, total


def _expression(data: bytes, record: _Parsed) -> bytes:
    """The expression for a record: the same numbers, deltas of the same widths, and any data."""
    first, body, offset, key, value, content, headers, _, _ = record
    delta = b"[\x80-\xff]{%d}[\x00-\x7f]"
    deltas = (delta + delta) % (offset - body - 2, key - offset - 1)
    name = varint(data, key)[1]
    sizes = re.escape(data[first:body]), re.escape(data[key:name]), re.escape(data[value:content])
    return b"%b.%b%b.{%d}+%b.{%d}+\\x00" % (sizes[0], deltas, sizes[1], value - name, sizes[2], headers - content)


@lru_cache(maxsize=_MOST_LAYOUTS)
def _compiled(expression: bytes) -> re.Pattern[bytes]:
    return re.compile(expression, re.DOTALL)
