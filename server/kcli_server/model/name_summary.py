"""Lists of names for log lines, shortened, as there may be thousands."""

from collections.abc import Collection

MAX_NAMES = 3


def summarize_names(names: Collection[str], kind: str = "partitions") -> str:
    """Join the first names, and count the rest: `a-0, a-1, a-2 and 7 more partitions`."""
    ordered = sorted(names)
    rest = len(ordered) - MAX_NAMES
    return ", ".join(ordered[:MAX_NAMES]) + (f" and {rest:,} more {kind}" if rest > 0 else "")
