"""Repeat a check, with pauses, until a deadline."""

import time
from collections.abc import Callable


class Polling:
    """The deadline and the pauses of a loop that repeats a check. The timeout starts when the object is created.

    max_interval_s  if given, the interval doubles after each pause, up to this limit
    tick            is called before each pause, for example to show progress
    """

    def __init__(
        self,
        timeout_s: float,
        interval_s: float,
        *,
        max_interval_s: float | None = None,
        tick: Callable[[], None] = lambda: None,
    ) -> None:
        self._deadline_s = time.monotonic() + timeout_s
        self._interval_s = interval_s
        self._max_interval_s = interval_s if max_interval_s is None else max_interval_s
        self._tick = tick

    def has_timed_out(self) -> bool:
        return time.monotonic() >= self._deadline_s

    def pause(self) -> bool:
        """Sleep until the next check is due. After the deadline, return False without sleeping."""
        if self.has_timed_out():
            return False
        self._tick()
        time.sleep(self._interval_s)
        self._interval_s = min(2 * self._interval_s, self._max_interval_s)
        return True

    def until(self, condition: Callable[[], bool]) -> bool:
        """Return whether the condition became true in time. It is checked at least once."""
        while not condition():
            if not self.pause():
                return False
        return True
