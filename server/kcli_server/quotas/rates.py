"""Two ways to measure a rate, and how long to wait until it is within its limit.

Both measure first, and throttle afterward: what exceeds the limit has already happened, and the client waits for it. A
`Rate` averages over several time windows, so that a client that was idle may use the quota of all windows but one at
once. A `TokenBucket` fills at the allowed rate, and may go below zero once.

Source: SampledStat, Rate and TokenBucket of Apache Kafka; the results are the same to the millisecond.
"""

from collections import deque
from dataclasses import dataclass
from math import floor
from typing import NamedTuple


class Windows(NamedTuple):
    number: int
    size_ms: int


@dataclass(slots=True)
class _Sample:
    start_ms: int
    last_ms: int
    value: float


class Rate:
    __slots__ = ("_samples", "_windows")

    def __init__(self, windows: Windows) -> None:
        self._windows = windows
        self._samples: deque[_Sample] = deque(maxlen=windows.number + 1)  # one more: the oldest window may start in it

    def record(self, value: float, now_ms: int) -> None:
        samples = self._samples
        if not samples or now_ms - samples[-1].start_ms >= self._windows.size_ms:
            samples.append(_Sample(now_ms, now_ms, 0.0))
        samples[-1].value += value
        samples[-1].last_ms = now_ms

    def per_second(self, now_ms: int) -> float:
        duration_ms = self._duration_ms(now_ms)
        return sum(sample.value for sample in self._samples) / (duration_ms / 1000)

    def wait_ms(self, limit_per_second: float, now_ms: int) -> int:
        """Return the throttle time that brings the measured rate down to the limit, or 0 if within the limit."""
        duration_ms, per_second = self._duration_ms(now_ms), self.per_second(now_ms)
        if not per_second > limit_per_second:
            return 0
        return floor((per_second - limit_per_second) / limit_per_second * duration_ms + 0.5)

    def is_idle(self, now_ms: int) -> bool:
        """Return whether all samples have expired, so that this rate is equivalent to a new one."""
        return not self._samples or now_ms - self._samples[-1].last_ms >= self._windows.number * self._windows.size_ms

    def _duration_ms(self, now_ms: int) -> int:
        """Return the period over which the rate is averaged.

        The period is the oldest sample's age, but at least N-1 of the N windows.
        """
        number, size_ms = self._windows
        while self._samples and now_ms - self._samples[0].last_ms >= number * size_ms:
            self._samples.popleft()
        elapsed_ms = now_ms - self._samples[0].start_ms if self._samples else 0
        missing_windows = number - 1 - elapsed_ms // size_ms
        return max(elapsed_ms + max(missing_windows, 0) * size_ms, 1)


class TokenBucket:
    __slots__ = ("_capacity_seconds", "_full_at_ms", "_tokens", "_updated_ms")

    def __init__(self, windows: Windows) -> None:
        """Create a full bucket, with the tokens of all windows."""
        self._capacity_seconds = windows.number * windows.size_ms / 1000
        self._tokens: float | None = None  # before the first are taken
        self._updated_ms = 0
        self._full_at_ms = 0.0

    def take(self, amount: float, per_second: float, now_ms: int) -> None:
        capacity = self._capacity_seconds * per_second
        self._tokens = min(self._refill(per_second, now_ms) - amount, capacity)
        self._full_at_ms = now_ms + (capacity - self._tokens) / per_second * 1000

    def wait_ms(self, per_second: float, now_ms: int) -> int:
        """How long until tokens may be taken again, or 0 if they may be taken now."""
        missing = -self._refill(per_second, now_ms)
        return floor(missing / per_second * 1000 + 0.5) if missing > 0 else 0

    def is_idle(self, now_ms: int) -> bool:
        """Return whether the bucket has refilled completely, so that it is equivalent to a new one."""
        return now_ms >= self._full_at_ms

    def _refill(self, per_second: float, now_ms: int) -> float:
        """Add the tokens accrued since the last refill, up to the bucket's capacity; return the new total."""
        capacity = self._capacity_seconds * per_second
        if self._tokens is None:
            tokens = capacity
        else:
            tokens = min(capacity, self._tokens + per_second * (now_ms - self._updated_ms) / 1000)
        self._tokens, self._updated_ms = tokens, now_ms
        return tokens
