"""Parse the rates that users type."""

import re

RATE = re.compile(r"([+-]?\d+(?:\.\d+)?) *([kKMGT]?)(i?)(B?)(?:/s)?", re.ASCII)
POWERS = {"": 0, "k": 1, "K": 1, "M": 2, "G": 3, "T": 4}
MAX_RATE = (1 << 63) - 1


def parse_rate(text: str) -> int:
    """Parse bytes per second: a plain number, as in Kafka, or one with a unit: 50MB, 1GiB/s. Raises ValueError."""
    match = RATE.fullmatch(text.strip())
    if not match:
        raise ValueError(text)
    number, prefix, binary, unit = match.groups()
    if (binary and not prefix) or ("." in number and not prefix) or (not unit and (prefix or binary)):
        raise ValueError(text)
    whole, _, fraction = number.partition(".")
    scale = (1024 if binary else 1000) ** POWERS[prefix]
    bytes_per_s: int = int(whole + fraction) * scale // 10 ** len(fraction)
    if abs(bytes_per_s) > MAX_RATE:
        raise ValueError(text)
    return bytes_per_s
