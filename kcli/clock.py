"""The wall clock for timestamps, and the monotonic clock for durations. Pure code takes the time as an argument."""

import time


def wall_clock_ms() -> int:
    """The time in milliseconds since 1970, as in Kafka's timestamps."""
    return time.time_ns() // 1_000_000


def monotonic_ms() -> int:
    return int(time.monotonic() * 1000)
