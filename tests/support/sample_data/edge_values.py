"""Numbers at the edges of their types."""

import math
import struct

_FLOAT_BITS = (0x7F7FFFFF, 0xFF7FFFFF, 0x00000001, 0x00800000, 0x3DCCCCCD, 0x4B800001, 0x3F7FFFFF)
_SPECIAL = (0.0, -0.0, 5.0, math.inf, -math.inf, math.nan)
FLOATS = (*_SPECIAL, *(struct.unpack(">f", bits.to_bytes(4))[0] for bits in _FLOAT_BITS))
DOUBLES = (*_SPECIAL, 0.1, 1 / 3, 5e-324, 1.7976931348623157e308, 2.0**63, 1e22, 9007199254740994.0)


def integers(bits, *, signed=True):
    lowest, highest = (-(1 << bits - 1), (1 << bits - 1) - 1) if signed else (0, (1 << bits) - 1)
    numbers = (lowest, lowest + 1, -1, 0, 5, 86_400_000, (1 << 53) + 1, 253_402_300_800_000, highest)
    return [number for number in numbers if lowest <= number <= highest]
