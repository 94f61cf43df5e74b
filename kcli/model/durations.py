"""Durations in the notation of ISO 8601, as java.time.Duration reads them."""

import re

from kcli.errors import Failure

DURATION = re.compile(
    r"([-+]?)P(?:([-+]?\d+)D)?(T(?:([-+]?\d+)H)?(?:([-+]?\d+)M)?(?:([-+]?\d+)(?:[.,](\d{0,9}))?S)?)?",
    re.ASCII | re.IGNORECASE,
)


def parse_duration(text: str) -> int:
    """Parse PnDTnHnMnS to milliseconds. Raises Failure with Kafka's message."""
    match = DURATION.fullmatch(text)
    if not match or not any(match.groups()[1:]) or (match[3] or "").upper() == "T":
        raise Failure("Text cannot be parsed to a Duration", "Write it as P1D, PT6H, PT30M or P1DT12H30M.")
    days, hours, minutes, seconds = (int(match[group] or 0) for group in (2, 4, 5, 6))
    fraction_ms = int((match[7] or "").ljust(9, "0")) // 1_000_000 * (-1 if (match[6] or "").startswith("-") else 1)
    duration_ms = (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000 + fraction_ms
    return -duration_ms if match[1] == "-" else duration_ms
