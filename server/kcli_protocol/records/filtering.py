"""Removes records from a batch, for compaction. The remaining records keep their bytes, and so their offsets.

Base and last offset, compression, leader epoch and producer do not change. If the batch gets a delete horizon, that
replaces the base timestamp in the header, so the timestamp deltas of all records are changed.

Compaction processes millions of records, so numbers are used as zigzag varints, without decoding them, and results are
cached.
Source: KIP-534.
"""

from collections.abc import Collection, Iterable, Sequence
from functools import cache

from kcli_protocol.records import compression
from kcli_protocol.records.batch import APPEND_TIME, DELETE_HORIZON, Header
from kcli_protocol.records.body import NUMBERS, number, varint
from kcli_protocol.records.build import assemble
from kcli_protocol.records.record_kernel import zigzag


def filter_records(head: Header, body: bytes, stays: bytes | bytearray, horizon_ms: int | None) -> bytes:
    """Rebuild a record batch for compaction, keeping only the records whose flag in `stays` is nonzero (at least one).

    body        the valid, uncompressed records
    horizon_ms  the new delete horizon, or None if the batch already has one or needs none
    """
    base, attributes, largest = head.base_timestamp, head.attributes, head.max_timestamp
    if horizon_ms is None:
        parts, deltas = _remaining_bytes(body, stays)
    else:
        shift = 0 if attributes & APPEND_TIME else base - horizon_ms
        parts, deltas = _shift_timestamps(body, stays, shift)
        base, attributes = horizon_ms, attributes | DELETE_HORIZON
    if not attributes & APPEND_TIME:
        largest = head.base_timestamp + _largest(deltas)
    count = len(stays) - stays.count(0)
    changed = head._replace(attributes=attributes, base_timestamp=base, max_timestamp=largest, count=count)
    return assemble(changed, compression.compress(head.codec, b"".join(parts)))


def _remaining_bytes(body: bytes, stays: Iterable[int]) -> tuple[list[bytes], Collection[int]]:
    """Return the byte ranges of the records flagged in `stays`, and their set of zigzag-encoded timestamp deltas."""
    parts, begin, at, places = [], 0, 0, _places()
    deltas, last = set[int](), -1
    for stay in stays:
        size, time = places[body[at]][body[at + 1]] or _place(body, at)
        if stay:
            delta = body[at + time]
            if delta >= 0x80:
                delta, _ = number(body, at + time)
            if delta != last:
                deltas.add(delta)
                last = delta
        else:
            if begin < at:
                parts.append(body[begin:at])
            begin = at + size
        at += size
    parts.append(body[begin:at])
    return parts, deltas


def _shift_timestamps(body: bytes, stays: Iterable[int], shift: int) -> tuple[list[bytes], Collection[int]]:
    """Re-encode the records flagged in `stays` for a base timestamp that is `shift` ms earlier.

    Return their bytes, and their original zigzag-encoded timestamp deltas.
    """
    parts: list[bytes] = []
    known: dict[int, bytes] = {}  # by old delta: the bytes before the offset delta
    end, high, tail, places = 0, 0, b"", _places()
    for stay in stays:
        at = end
        size, time = places[body[at]][body[at + 1]] or _place(body, at)
        end = at + size
        if not stay:
            continue
        delta, rest = body[at + time], at + time + 1
        if delta >= 0x80:
            delta, rest = number(body, at + time)
        start = known.get(delta)
        if start is None:
            moved = ((delta >> 1) ^ -(delta & 1)) + shift
            moved = (moved << 1) ^ (moved >> 63)
            if moved >> 7 != high:  # adjacent records usually have the same high bits
                high = moved >> 7
                tail = zigzag(_signed(high))
            start = known[delta] = bytes((0, moved & 0x7F | 0x80)) + tail if high else bytes((0, moved))
        parts += (NUMBERS[len(start) + end - rest], start, body[rest:end])
    return parts, known


@cache
def _places() -> Sequence[Sequence[tuple[int, int] | None]]:
    """Build a lookup table from a record's first two bytes to its size and the position of its timestamp delta.

    An entry is None if the record's length takes more than two bytes.
    """
    one_byte = [[((first >> 1) + 1, 2)] * 0x100 for first in range(0x80)]
    two_bytes = [[((low >> 1 | high << 6) + 2, 3) for high in range(0x80)] + [None] * 0x80 for low in range(0x80)]
    return [*one_byte, *two_bytes]


def _place(body: bytes, at: int) -> tuple[int, int]:
    size, begin = varint(body, at)
    return begin - at + size, begin - at + 1


def _signed(zigzag: int) -> int:
    return (zigzag >> 1) ^ -(zigzag & 1)


def _largest(deltas: Iterable[int]) -> int:
    positive = [delta for delta in deltas if not delta & 1]
    return max(positive) >> 1 if positive else _signed(min(deltas))
