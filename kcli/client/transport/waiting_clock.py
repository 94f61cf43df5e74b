"""A clock for timeouts that leaves out the CPU time of this process.

A thread cannot read its response while a hundred others compute their TLS handshakes. That is no broker's silence.
"""

from collections.abc import Callable
from typing import NamedTuple

MAX_EXCLUDED_SHARE = 0.75  # so that timeouts also expire in a process that is always busy
READING_INTERVAL_S = 0.05  # reading the CPU time is slow with many threads


class _Reading(NamedTuple):
    time_s: float
    cpu_s: float
    excluded_s: float


class WaitingClock:
    """Any thread may call it. It can step back, by less than READING_INTERVAL_S."""

    def __init__(self, clock: Callable[[], float], cpu_clock: Callable[[], float]) -> None:
        self._clock = clock
        self._cpu_clock = cpu_clock
        self._reading = _Reading(clock(), cpu_clock(), excluded_s=0.0)

    def __call__(self) -> float:
        reading = self._reading
        now_s = self._clock()
        if now_s - reading.time_s >= READING_INTERVAL_S:
            cpu_s = self._cpu_clock()
            work_s = min(cpu_s - reading.cpu_s, MAX_EXCLUDED_SHARE * (now_s - reading.time_s))
            reading = self._reading = _Reading(now_s, cpu_s, reading.excluded_s + work_s)
        return now_s - reading.excluded_s
