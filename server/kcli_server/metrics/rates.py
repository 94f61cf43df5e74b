"""Rates of counters over the last minute, computed from the values at earlier requests."""

from collections import deque

WINDOW_MS, MAX_SAMPLES = 60_000, 100


class Rates:
    def __init__(self) -> None:
        self._samples: dict[str, deque[tuple[int, float]]] = {}

    def per_second(self, name: str, value: float, now_ms: int) -> float | None:
        """Record a counter's current value, and return its increase per second over up to the last minute.

        Return None if the counter has no earlier value.
        """
        samples = self._samples.setdefault(name, deque(maxlen=MAX_SAMPLES))
        while len(samples) > 1 and now_ms - samples[1][0] >= WINDOW_MS:
            samples.popleft()
        if not samples or now_ms > samples[-1][0]:
            samples.append((now_ms, value))
        start_ms, start_value = samples[0]
        return (value - start_value) * 1000 / (now_ms - start_ms) if now_ms > start_ms else None
