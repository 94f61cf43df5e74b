"""Converts between human-readable values (7d, 20MB/s) and their canonical forms.

The canonical forms are compared and sent to brokers.
"""

import math
import re
from collections.abc import Iterable
from functools import lru_cache

from kcli.manifests.model import ID, PARTITIONS, REPLICAS
from kcli.text.quantities import (
    SHOWN_DURATION_UNITS,
    SHOWN_SIZE_UNITS,
    in_exact_unit,
    parse_duration_ms,
    parse_rate,
    plain_config,
)

UNLIMITED_WORDS = ("forever", "unlimited")
UNLIMITED = "-1"
INTEGER = re.compile(r"[+-]?[0-9]{1,19}")
NUMBER = re.compile(r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?")
# Lists whose order means nothing.
SETS = ("cleanup.policy", "log.cleanup.policy")
# Thousands of topics have only a few different values.
CACHED = 4096


@lru_cache(CACHED)
def exact_config(name: str, text: str, kind: str | None) -> str:
    """Return the canonical form of a config's value. `kind` is the config's type, if the catalog has it.

    Raises ValueError if `text` is not a value of that type.
    """
    text = text.strip()
    if kind in ("int", "long", "short") or (kind is None and name.endswith((".ms", ".bytes"))):
        return _integer(name, text)
    if kind == "double":
        return repr(read_number(text))
    if kind == "boolean":
        if text.lower() not in ("true", "false"):
            raise ValueError(f"'{text}' is neither true nor false")
        return text.lower()
    if kind == "list":
        items = dict.fromkeys(item.strip() for item in text.split(","))
        return ",".join(sorted(items) if name in SETS else items)
    return text


def _integer(name: str, text: str) -> str:
    if INTEGER.fullmatch(text):
        return str(int(text))
    if text in UNLIMITED_WORDS and "retention" in name:
        return UNLIMITED
    if name.endswith(".ms"):
        return str(_duration_ms(text))
    if name.endswith(".bytes"):
        return str(read_size(text))
    if (plain := plain_config(name, text)) != text:
        return plain
    raise ValueError(f"'{text}' is not an integer")


def _duration_ms(text: str) -> int:
    try:
        return parse_duration_ms(text)
    except ValueError:
        raise ValueError(
            f"'{text}' is not a duration. Use milliseconds, or a value such as 45s, 30m, 12h, 7d or 1h30m."
        ) from None


def read_size(text: str) -> int:
    try:
        return parse_rate(text)
    except ValueError:
        raise ValueError(f"'{text}' is not a size. Use bytes, or a value such as 500kB, 20MB or 1GiB.") from None


def read_number(text: str) -> float:
    if not NUMBER.fullmatch(text) or not math.isfinite(float(text)):
        raise ValueError(f"'{text}' is not a number")
    return float(text)


def whole_number(text: str, lowest: int, highest: int) -> str:
    """Return the canonical form of an integer from `lowest` to `highest`. Raises ValueError for anything else."""
    if not INTEGER.fullmatch(text.strip()) or not lowest <= int(text) <= highest:
        raise ValueError(f"expected an integer from {lowest} to {highest}")
    return str(int(text))


def in_order(fields: Iterable[str]) -> list[str]:
    """Sort a resource's fields for display: partitions and replicas first, and without the id."""
    return sorted({*fields} - {ID}, key=lambda field: (field != PARTITIONS, field != REPLICAS, field))


@lru_cache(CACHED)
def short_value(field: str, value: str) -> str:
    """Format a canonical value with a unit, for files and plans. Nothing is rounded, so it parses to the same value."""
    if not INTEGER.fullmatch(value):
        return value
    if value == UNLIMITED and field.endswith(("retention.ms", "retention.bytes")):
        return UNLIMITED_WORDS[0] if field.endswith(".ms") else UNLIMITED_WORDS[1]
    if field.endswith(".ms"):
        return in_exact_unit(int(value), SHOWN_DURATION_UNITS) or str(int(value))
    return short_size(value) if field.endswith(".bytes") else value


def short_size(value: str) -> str:
    """A number of bytes with a unit, if one fits exactly."""
    return (in_exact_unit(int(value), SHOWN_SIZE_UNITS) or str(int(value))) if INTEGER.fullmatch(value) else value
