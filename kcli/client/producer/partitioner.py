"""The partition of a record, as Kafka's producers choose it: by the hash of the key, or a sticky one without a key.

Source: KIP-480, KIP-794 (uniform sticky partitioner), MurmurHash2 by Austin Appleby (public domain).
"""

import random
from collections.abc import Callable, Sequence
from functools import lru_cache

_SEED, _M, _MASK = 0x9747B28C, 0x5BD1E995, 0xFFFFFFFF


def murmur2(data: bytes) -> int:
    """The 32-bit hash, unsigned."""
    size = len(data)
    value = _SEED ^ size
    whole = size & ~3
    for at in range(0, whole, 4):
        k = int.from_bytes(data[at : at + 4], "little") * _M & _MASK
        k = (k ^ k >> 24) * _M & _MASK
        value = value * _M & _MASK ^ k
    if size > whole:
        value = (value ^ int.from_bytes(data[whole:], "little")) * _M & _MASK
    value = (value ^ value >> 13) * _M & _MASK
    return value ^ value >> 15


@lru_cache(maxsize=1 << 16)
def partition_for_key(key: bytes, partitions: int) -> int:
    """The partition of a key."""
    return (murmur2(key) & 0x7FFFFFFF) % partitions


class StickyPartitioner:
    """Sends records without a key to one partition until a batch is full, then to another.

    `queued` returns how many batches of a partition wait, so that slow leaders get fewer: of two random partitions,
    the one with the shorter queue is taken. Kafka weighs all partitions for this; two are enough, however many there
    are.
    Source: M. Mitzenmacher, The Power of Two Choices in Randomized Load Balancing, 2001.
    """

    def __init__(self, batch_size: int, rng: random.Random, queued: Callable[[int], int] | None = None) -> None:
        self._batch_size, self._rng, self._queued = max(batch_size, 1), rng, queued
        self._partition, self._bytes = -1, 0

    def partition(self, available: Sequence[int]) -> int:
        if len(available) == 1:
            return available[0]
        if self._bytes >= self._batch_size or self._partition not in available:
            if self._queued:
                self._partition = min(self._rng.choice(available), self._rng.choice(available), key=self._queued)
            else:
                self._partition = self._rng.choice([index for index in available if index != self._partition])
            self._bytes = 0
        return self._partition

    def added(self, size: int) -> None:
        """Count bytes that were sent to the current partition."""
        self._bytes += size

    def change_partition(self) -> None:
        """Choose another partition next time, since the batch is full."""
        self._bytes = self._batch_size


class RoundRobinPartitioner(StickyPartitioner):
    """Sends each record to the next partition, whatever its key: Kafka's RoundRobinPartitioner."""

    def partition(self, available: Sequence[int]) -> int:
        self._partition += 1
        return available[self._partition % len(available)]
