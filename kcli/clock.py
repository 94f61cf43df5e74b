"""The wall clock. Pure code takes the time as an argument, and durations are measured with a monotonic clock."""

import time


def wall_clock_ms() -> int:
    """The time in milliseconds since 1970, as in Kafka's timestamps."""
    return time.time_ns() // 1_000_000
