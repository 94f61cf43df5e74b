"""Durations in the notation of ISO 8601, as java.time.Duration reads them."""

import re

DURATION = re.compile(
    r"([-+]?)P(?:([-+]?\d+)D)?(T(?:([-+]?\d+)H)?(?:([-+]?\d+)M)?(?:([-+]?\d+)(?:[.,](\d{0,9}))?S)?)?",
    re.ASCII | re.IGNORECASE,
)


def duration_in_ms(text: str) -> int | None:
    """Parse PnDTnHnMnS to milliseconds. Returns None if the string is not a duration."""
    match = DURATION.fullmatch(text)
    if not match or not any(match.groups()[1:]) or (match[3] or "").upper() == "T":
        return None
    days, hours, minutes, seconds = (int(match[group] or 0) for group in (2, 4, 5, 6))
    fraction_ms = int((match[7] or "").ljust(9, "0")) // 1_000_000 * (-1 if (match[6] or "").startswith("-") else 1)
    duration_ms = (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000 + fraction_ms
    return -duration_ms if match[1] == "-" else duration_ms
