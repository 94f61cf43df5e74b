"""EventLoopDelay: measures how late the event loop runs scheduled callbacks. Every request waits at least that long.

Once a minute the longest delay and the 99th percentile are logged: at DEBUG, or as a warning if clients must have
noticed.
"""

import logging
from math import ceil

logger = logging.getLogger(__name__)
PERIOD_MS = 60_000
WARNING_MS = 250


class EventLoopDelay:
    def __init__(self, now_ms: int) -> None:
        self._logged_ms = now_ms
        self._delays_ms: list[float] = []
        self._earlier_ms: list[float] = []  # of the period before

    def note(self, delay_ms: float, now_ms: int) -> None:
        """Record that a scheduled callback ran `delay_ms` late."""
        self._delays_ms.append(delay_ms)
        if now_ms - self._logged_ms >= PERIOD_MS:
            longest, percentile = self.summary()
            level = logging.WARNING if longest >= WARNING_MS else logging.DEBUG
            logger.log(level, "the event loop was late by up to %.0f ms, 99th percentile %.0f ms", longest, percentile)
            self._logged_ms, self._earlier_ms, self._delays_ms = now_ms, self._delays_ms, []

    @property
    def recent_ms(self) -> list[float]:
        """Return the event loop delays, in ms, that were measured in the last one to two minutes."""
        return self._earlier_ms + self._delays_ms

    def summary(self) -> tuple[float, float]:
        """Return the maximum and the 99th percentile of the event loop delays since they were last logged, in ms."""
        delays = sorted(self._delays_ms)
        return delays[-1], delays[ceil(len(delays) * 0.99) - 1]
