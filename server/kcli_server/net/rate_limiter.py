"""Limits how often events occur per second. A burst may have as many events as one second allows.

Source: the generic cell rate algorithm, as routers use it.
"""

BURST_S = 1.0
UNLIMITED = (1 << 31) - 1


class RateLimiter:
    def __init__(self) -> None:
        self._due_s: dict[str, float] = {}  # by name: when the last event would occur if all were evenly spaced

    def seconds_to_wait(self, name: str, per_second: int, now_s: float) -> float:
        """Count an event against the rate limit `name`, and return the seconds by which to delay that event."""
        if per_second >= UNLIMITED:
            self._due_s.pop(name, None)
            return 0.0
        due_s = max(self._due_s.get(name, now_s), now_s) + 1 / per_second
        self._due_s[name] = due_s
        return max(due_s - now_s - BURST_S, 0.0)
