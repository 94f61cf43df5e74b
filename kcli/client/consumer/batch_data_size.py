"""Computes the size of a batch's keys and values without decoding its records, if it resembles an earlier batch.

A performance test writes many batches that differ only in their contents. The layout of such a batch is a regular
expression that spells out every length in it and accepts any bytes between them. A batch that it matches is therefore
well-formed, and has as many bytes of keys and values as the batch from which the layout was made.
"""

import re
from collections.abc import Iterator
from itertools import groupby
from typing import NamedTuple

from kcli.client.pipeline.decoding import record_bounds
from kcli_protocol.buffers import Buffer
from kcli_protocol.records.body import varint

MAX_LAYOUTS = 1024
# A run is a sequence of records with the same lengths. With more runs, an expression takes too long to compile.
MAX_RUNS = 8
# A varint with this many bytes before its last byte. All but the last byte have the highest bit set.
ANY_VARINT = rb"[\x80-\xff]{%d}[\x00-\x7f]"
ANY_BYTES = rb".{%d}+"
NO_HEADERS = b"\0"


class _Layout(NamedTuple):
    pattern: re.Pattern[bytes]
    data_size: int


# The keys are the size and the count of a batch's records. Records that are too varied have None as their layout.
_layouts: dict[tuple[int, int], _Layout | None] = {}
_seen_once: set[tuple[int, int]] = set()


def known_data_size(data: Buffer, count: int, start: int, end: int) -> int | None:
    """Return the bytes of keys and values in the `count` uncompressed records in data[start:end].

    Return None if no known layout matches. The caller then reads the records, and passes the result to
    `remember_data_size`.
    """
    layout = _layouts.get((end - start, count))
    return layout.data_size if layout and layout.pattern.fullmatch(data, start, end) else None


def remember_data_size(records: Buffer, count: int, data_size: int) -> None:
    """Cache the key and value size of a valid batch, so that batches with the same record lengths need no decoding.

    The size is cached only when a second batch with the same byte length and record count is seen.
    """
    key = len(records), count
    if key in _layouts:
        return
    if key in _seen_once:
        pattern = _batch_pattern(bytes(records))
        _layouts[key] = None if pattern is None else _Layout(re.compile(pattern, re.DOTALL), data_size)
        return
    if len(_seen_once) >= MAX_LAYOUTS:
        _seen_once.clear()
        _layouts.clear()
    _seen_once.add(key)


def _batch_pattern(records: bytes) -> bytes | None:
    """Build a regex that matches batches whose records have the same field lengths as `records`.

    Return None if a record has headers, or if the lengths change too often from record to record.
    """
    runs: list[bytes] = []
    for pattern, run in groupby(_record_patterns(records)):
        if pattern is None or len(runs) == MAX_RUNS:
            return None
        runs.append(b"(?:%b){%d}+" % (pattern, sum(1 for _ in run)))
    return b"".join(runs)


def _record_patterns(records: bytes) -> Iterator[bytes | None]:
    """Yield for each record a regex that matches records with the same lengths, or None if the record has headers."""
    record_start = 0
    while record_start < len(records):
        attributes_at, record_end = record_bounds(records, record_start)
        pattern, position = re.escape(records[record_start:attributes_at]) + b".", attributes_at + 1
        for _delta in ("timestamp delta", "offset delta"):
            _, delta_end = varint(records, position)
            pattern += ANY_VARINT % (delta_end - position - 1)
            position = delta_end
        for _field in ("key", "value"):
            size, content_at = varint(records, position)
            pattern += re.escape(records[position:content_at]) + ANY_BYTES % max(size, 0)
            position = content_at + max(size, 0)
        yield pattern + NO_HEADERS if records[position:record_end] == NO_HEADERS else None
        record_start = record_end
