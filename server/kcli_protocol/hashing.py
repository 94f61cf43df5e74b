"""Java's hash of a string, which determines the partitions of coordinators, and the order of some tools' output.

Source: String.hashCode; Utils.abs and partitionFor of Apache Kafka's coordinators.
"""

from functools import lru_cache

REMEMBERED_KEYS = 10_000  # size of the hash cache; clients use the same keys repeatedly
SIGN = 1 << 31


@lru_cache(REMEMBERED_KEYS)
def java_hash(text: str) -> int:
    """String.hashCode: a signed 32-bit number, computed from the UTF-16 form."""
    value = 0
    units = text.encode("utf-16-be", "surrogatepass")
    for at in range(0, len(units), 2):
        value = (31 * value + (units[at] << 8 | units[at + 1])) & 0xFFFFFFFF
    return value - 2 * SIGN if value & SIGN else value


def partition_for(key: str, partitions: int) -> int:
    """Return the partition of a coordinator's topic that owns `key`. As in Kafka, Integer.MIN_VALUE hashes to 0."""
    code = java_hash(key)
    return 0 if code == -SIGN else abs(code) % partitions
