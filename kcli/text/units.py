"""Sizes, durations and counts as text: "1.5 GB", "3m 20s", "1 partition"."""

from collections.abc import Collection

from kcli.errors import few_of

UNITS = ("bytes", "kB", "MB", "GB", "TB", "PB")
DURATION_UNITS = ((86_400, "d"), (3_600, "h"), (60, "m"), (1, "s"))
UNLIMITED_MS = 2**63 - 1  # Kafka's value for a time config without a limit


def format_size(count: int) -> str:
    """Format a byte count with a decimal (not binary) unit, such as "1.5 GB"."""
    unit = 0
    value = float(count)
    while abs(value) >= 999.95 and unit + 1 < len(UNITS):
        value /= 1000
        unit += 1
    return f"{count} {UNITS[0]}" if not unit else f"{value:.1f} {UNITS[unit]}"


def format_duration(seconds: float, max_units: int = 2) -> str:
    """Format a duration in its largest units: 0.2 s, 42 s, 3m 20s, 5h 1m, 2d 4h. On a terminal, 7d 0h becomes 7d."""
    if seconds < 60:
        return f"{seconds:.1f} s" if 0 < seconds < 10 and seconds % 1 else f"{seconds:.0f} s"
    parts = list[str]()
    rest = int(seconds)
    for size, unit in DURATION_UNITS:
        count, rest = divmod(rest, size)
        if count or parts:
            parts.append(f"{count}{unit}")
    shown = parts[:max_units]
    return " ".join(part for part in shown if part[0] != "0") if _is_on_terminal() else " ".join(shown)


def format_config_duration(duration_ms: int) -> str:
    """Format a time config like `format_duration`, but never as 0.0 s or as millions of years."""
    if duration_ms == UNLIMITED_MS:
        return "unlimited"
    text = format_duration(duration_ms / 1000)
    return f"{duration_ms} ms" if text == "0.0 s" else text


def count_of(number: int, noun: str) -> str:
    """A number with a noun in the singular or plural: "1 partition", "2 partitions"."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def count_with_s(number: int, noun: str) -> str:
    """Format a count with its noun: "1 record" on a terminal, but always "1 record(s)" for scripts."""
    return count_of(number, noun) if _is_on_terminal() else f"{number} {noun}(s)"


def format_bar(done: int, total: int, width: int) -> str:
    """A bar with `width` characters between its brackets: [###.......]."""
    return f"[{'#' * (width * done // max(total, 1)):.<{width}}]"


def _is_on_terminal() -> bool:
    # Imported here so that listing topics does not load the tables module.
    from kcli.text.tables import is_on_terminal

    return is_on_terminal()


def brokers_text(brokers: Collection[int]) -> str:
    return f"broker{'s' if len(brokers) > 1 else ''} {few_of(sorted(brokers))}"
