"""The order of Java's hash maps and its number format, as far as they are visible in the output of Kafka's tools.

kafka-topics.sh prints topics in the order of a HashMap. This order is stable, and scripts may rely on it, so text
output keeps it; JSON is sorted.
"""

import math
import struct
from collections.abc import Collection

from kcli_protocol.hashing import java_hash

_BEYOND_FLOAT = 3.4028235677973366e38  # rounds to a number that is too large for a float


def hash_order(names: Collection[str]) -> list[str]:
    """Sort names in the iteration order of a Java HashMap that was sized for them and filled in sorted order."""
    capacity = _capacity(1, len(names))
    return sorted(sorted(names), key=lambda name: _bucket(java_hash(name), capacity))


def partition_order[Partition: tuple[str, int]](partitions: Collection[Partition]) -> list[Partition]:
    """Sort partitions in the iteration order of a Java HashSet of TopicPartitions that was filled in sorted order."""
    capacity = _capacity(16, len(partitions))
    return sorted(
        sorted(partitions), key=lambda partition: _bucket((31 + partition[1]) * 31 + java_hash(partition[0]), capacity)
    )


def _capacity(capacity: int, count: int) -> int:
    """The number of buckets for `count` keys; a map grows when it is three quarters full."""
    while capacity < count or count > capacity * 3 // 4:
        capacity *= 2
    return capacity


def _bucket(code: int, capacity: int) -> int:
    code &= 0xFFFFFFFF
    return (code ^ code >> 16) & (capacity - 1)


def set_order(names: Collection[str]) -> list[str]:
    """Sort strings in the iteration order of a Java HashSet."""
    capacity = _capacity(16, len(names))
    return sorted(sorted(names), key=lambda name: _bucket(java_hash(name), capacity))


def number_order(numbers: Collection[int]) -> list[int]:
    """Sort integers in the iteration order of a Java HashSet."""
    capacity = _capacity(16, len(numbers))
    return sorted(sorted(numbers), key=lambda number: _bucket(number, capacity))


def number(value: float, single: bool = False) -> str:
    """A number as printed by Double.toString, or with `single` by Float.toString."""
    from decimal import Decimal  # rarely needed

    if math.isnan(value):
        return "NaN"
    if math.isinf(value):
        return "Infinity" if value > 0 else "-Infinity"
    sign = "-" if math.copysign(1, value) < 0 else ""
    _, figures, exponent = Decimal(_shortest(abs(value), single)).normalize().as_tuple()
    digits = "".join(map(str, figures))
    assert isinstance(exponent, int), "it is a finite number"
    point = len(digits) + exponent  # the position of the decimal point, from the first digit
    if value == 0:
        return f"{sign}0.0"
    if not 1e-3 <= abs(value) < 1e7:
        return f"{sign}{digits[0]}.{digits[1:] or '0'}E{point - 1}"
    if point <= 0:
        return f"{sign}0.{'0' * -point}{digits}"
    return f"{sign}{digits[:point].ljust(point, '0')}.{digits[point:] or '0'}"


def _shortest(value: float, single: bool) -> str:
    """Return the shortest decimal string that converts back to the same double, or with `single` the same float."""
    if single:
        raw = struct.pack(">f", value)
        for digits in range(1, 9):
            text = f"{value:.{digits}g}"
            if float(text) < _BEYOND_FLOAT and struct.pack(">f", float(text)) == raw:
                return text
        return f"{value:.9g}"
    return repr(value)
