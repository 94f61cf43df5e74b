"""Histograms in the form of HdrHistogram's tools: its encoding V2, deflated, in base64.

Each bucket of a histogram covers values twice as large as the previous bucket, with the same number of slots. The
encoding lists the count of each slot as a zigzag varint; a negative number stands for that many empty slots. Four
significant digits keep 15 bits of a value, more than `Latencies` does, so a round trip is exact.

Source: AbstractHistogram.encodeIntoCompressedByteBuffer of HdrHistogram.
"""

import base64
import struct
import zlib
from collections import Counter
from collections.abc import Iterable

from kcli_protocol.errors import Rejected
from kcli_protocol.records.body import varint
from kcli_protocol.records.record_kernel import zigzag

DIGITS = 4
MAX_DIGITS = 5
LOWEST_VALUE = 1
# A day in microseconds. Some libraries cannot add histograms to a histogram with a smaller range, so all use this
# range.
HIGHEST_VALUE = 86_400_000_000
MAX_INFLATED_BYTES = 64 << 20  # more than the counts of any histogram take

_COMPRESSED_COOKIE = 0x1C849314
_V2_COOKIE = 0x1C849313
# The cookie, and the size of the deflated rest.
_ENVELOPE = struct.Struct(">II")
# The cookie, the size of the counts, an index offset, the digits, the lowest and the highest value, and a scale.
_HEADER = struct.Struct(">IIIIQQd")


def encoded(counts: Iterable[tuple[int, int]]) -> str:
    """Encode (value, count) pairs as a compressed HdrHistogram (encoding V2), in base64."""
    slot_bits = _slot_bits(DIGITS)
    highest = HIGHEST_VALUE
    slots: Counter[int] = Counter()
    for value, count in counts:
        bucket = max(value.bit_length() - slot_bits - 1, 0)
        slots[(bucket << slot_bits) + (value >> bucket)] += count
        highest = max(highest, value)
    payload = bytearray()
    next_slot = 0
    for slot, count in sorted(slots.items()):
        if empty_slots := slot - next_slot:
            payload += zigzag(-empty_slots)
        payload += zigzag(count)
        next_slot = slot + 1
    deflated = zlib.compress(_HEADER.pack(_V2_COOKIE, len(payload), 0, DIGITS, LOWEST_VALUE, highest, 1.0) + payload)
    return base64.b64encode(_ENVELOPE.pack(_COMPRESSED_COOKIE, len(deflated)) + deflated).decode()


def decoded(text: str) -> list[tuple[int, int]]:
    """Decode a histogram into (lowest value, count) for each non-empty slot, ascending.

    Raises ValueError if invalid.
    """
    try:
        return _counts(_inflated(base64.b64decode(text)))
    except (ValueError, IndexError, struct.error, zlib.error, Rejected) as error:
        raise ValueError("no histogram") from error


def _inflated(data: bytes) -> bytes:
    if _ENVELOPE.unpack_from(data) != (_COMPRESSED_COOKIE, len(data) - _ENVELOPE.size):
        raise ValueError("the cookie or the size is wrong")
    return zlib.decompressobj().decompress(data[_ENVELOPE.size :], MAX_INFLATED_BYTES)


def _counts(data: bytes) -> list[tuple[int, int]]:
    cookie, size, _, digits, lowest, _, _ = _HEADER.unpack_from(data)
    if cookie != _V2_COOKIE or size != len(data) - _HEADER.size or not 1 <= digits <= MAX_DIGITS or not lowest:
        raise ValueError("the header is wrong")
    slot_bits = _slot_bits(digits)
    unit_bits = lowest.bit_length() - 1
    counts = []
    slot = 0
    position = _HEADER.size
    while position < len(data):
        count, position = varint(data, position)
        if count > 0:
            bucket = max((slot >> slot_bits) - 1, 0)
            if bucket + slot_bits + unit_bits >= 64:
                raise ValueError("a value has more than 64 bits")
            counts.append((slot - (bucket << slot_bits) << bucket + unit_bits, count))
        slot += max(-count, 1)
    return counts


def _slot_bits(digits: int) -> int:
    """Return log2 of the slots per bucket for this many significant digits.

    The first bucket has twice as many slots.
    """
    return int(10**digits - 1).bit_length()
