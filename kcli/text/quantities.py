"""The one grammar for the durations, sizes and rates that users type, in options, manifests and forms.

    90s, 500ms, 1.5h, 1w, 1h30m, 2 days     a duration: numbers with units, which are added up
    50MB, 1.5 GiB, 500B, 1000000            a size: powers of 1000, or with an i of 1024; a plain number is bytes
    50MB/s                                  a rate: the "/s" may be left out
    5000/s, 20k, 1.5M/s                     a rate of records
    80%, 12.5 %, 80                         a share, always in percent

Kafka's own options take durations in the notation of ISO 8601, which `durations` reads.
"""

import re
from collections.abc import Mapping

MILLISECONDS = {
    name: ms
    for ms, names in (
        (1, "ms millisecond milliseconds"),
        (1000, "s sec second seconds"),
        (60_000, "m min minute minutes"),
        (3_600_000, "h hour hours"),
        (86_400_000, "d day days"),
        (604_800_000, "w week weeks"),
        (31_536_000_000, "y year years"),  # of 365 days
    )
    for name in names.split()
}
BYTES = {"": 1, "B": 1} | {
    f"{prefix}{suffix}": base**power
    for prefix, power in (("k", 1), ("K", 1), ("M", 2), ("G", 3), ("T", 4))
    for suffix, base in (("B", 1000), ("iB", 1024))
}
MAX_LONG = (1 << 63) - 1
FRACTION_DIGITS = 9
DURATION_PART = rf"([0-9]{{1,19}})(?:\.([0-9]{{1,{FRACTION_DIGITS}}}))? *([A-Za-z]+) *"
SIZE = r"([+-]?[0-9]+)(?:\.([0-9]+))? *([A-Za-z]*)(?:/s)?"
RECORDS = {"": 1, "k": 1000, "K": 1000, "M": 1_000_000}
DURATION_EXAMPLES = "500ms, 45s, 30m, 12h, 7d, 1h30m"
SIZE_EXAMPLES = "500kB, 20MB, 1GiB"

# A config name's suffix gives its unit. These are the milliseconds per unit for duration configs.
DURATION_CONFIGS = {".ms": 1, ".millis": 1, ".seconds": 1000, ".secs": 1000, ".minutes": 60_000, ".hours": 3_600_000}
SIZE_CONFIGS = (
    *(".bytes", ".bytes.per.second", ".bytes.between.snapshots", ".throttled.rate", "_byte_rate"),
    *("buffer.size", "batch.size", "buffer.memory", "max.request.size", "max.receive.size"),
)

# Values are shown in the first of these units that divides them evenly, unless the count reaches MAX_SHOWN_COUNT.
SHOWN_DURATION_UNITS = {unit: MILLISECONDS[unit] for unit in ("d", "h", "m", "s")}
SHOWN_SIZE_UNITS = {unit: BYTES[unit] for unit in ("TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB")}
MAX_SHOWN_COUNT = 100_000


def parse_duration_ms(text: str) -> int:
    """Parse a duration into milliseconds. Raises ValueError if it is invalid, or has a fraction of a millisecond.

    Units may be uppercase, except for "M", which the user may intend as months.
    """
    if not re.fullmatch(f"(?:{DURATION_PART})+", text.strip()):
        raise ValueError(text)
    scaled_ms = 0
    for whole, fraction, unit in re.findall(DURATION_PART, text):
        if unit == "M" or unit.lower() not in MILLISECONDS:
            raise ValueError(text)
        scaled_ms += int(whole + fraction.ljust(FRACTION_DIGITS, "0")) * MILLISECONDS[unit.lower()]
    scale: int = 10**FRACTION_DIGITS
    duration_ms, rest = divmod(scaled_ms, scale)
    if rest:
        raise ValueError(text)
    return duration_ms


def parse_rate(text: str) -> int:
    """Parse a size such as 50MB into bytes, or a rate into bytes per second, rounding down.

    Raises ValueError if the string is invalid.
    """
    match = re.fullmatch(SIZE, text.strip())
    if not match:
        raise ValueError(text)
    whole, fraction, unit = match.groups("")
    if unit not in BYTES or (fraction and BYTES[unit] == 1):
        raise ValueError(text)
    count: int = int(whole + fraction) * BYTES[unit] // 10 ** len(fraction)
    if abs(count) > MAX_LONG:
        raise ValueError(text)
    return count


def parse_share(text: str) -> float:
    """Parse a percentage such as 80% into a fraction such as 0.8. Raises ValueError."""
    match = re.fullmatch(r"([0-9]{1,4}(?:\.[0-9]{1,6})?) ?%?", text.strip())
    if not match:
        raise ValueError(text)
    return float(match[1]) / 100


def plain_record_rate(text: str) -> str:
    """Convert a record rate such as 20k/s to a plain number of records per second.

    Raises ValueError if it is invalid.
    """
    match = re.fullmatch(SIZE, text.strip())
    if not match or match[3] not in RECORDS:
        raise ValueError(text)
    whole, fraction, unit = match.groups("")
    scaled = int(whole + fraction) * RECORDS[unit]
    scale = 10 ** len(fraction)
    return str(scaled / scale if scaled % scale else scaled // scale)


def plain_config(name: str, value: str) -> str:
    """The value of a numeric config as Kafka reads it: 604800000 for retention.ms=7d.

    A value without a unit that fits the config is returned as it is, so that Kafka's own checks report it.
    """
    if not value.rstrip()[-1:].isalpha():
        return value
    try:
        if name.endswith(SIZE_CONFIGS):
            return str(parse_rate(value))
        for suffix, unit_ms in DURATION_CONFIGS.items():
            if name.endswith(suffix):
                count, rest = divmod(parse_duration_ms(value), unit_ms)
                return value if rest else str(count)
    except ValueError:
        return value
    return value


def explain_config_units(configs: Mapping[str, str]) -> str | None:
    """Return advice for the first config whose unit `plain_config` could not convert, or None if there is none."""
    for name, value in configs.items():
        if value[:1].isdigit() and value[-1:].isalpha():
            if name.endswith(SIZE_CONFIGS):
                return f"Write {name} as {SIZE_EXAMPLES}."
            if name.endswith(tuple(DURATION_CONFIGS)):
                return f"Write {name} as {DURATION_EXAMPLES}."
    return None


def config_with_unit(name: str, value: str) -> str:
    """Format a numeric config value with a unit, such as 7d for retention.ms. This is the inverse of `plain_config`.

    Nothing is rounded. Other configs, and values that are not positive, stay as they are.
    """
    number = re.fullmatch(r"([1-9][0-9]{0,18})(\.0)?", value)
    if not number:
        return value
    if name.endswith(SIZE_CONFIGS):
        per_second = "/s" if name.endswith(("second", "rate")) else ""
        return (in_exact_unit(int(number[1]), SHOWN_SIZE_UNITS) or f"{number[1]}B") + per_second
    for suffix, unit_ms in DURATION_CONFIGS.items():
        if name.endswith(suffix):
            duration_ms = int(number[1]) * unit_ms
            return in_exact_unit(duration_ms, SHOWN_DURATION_UNITS) or f"{duration_ms}ms"
    return value


def in_exact_unit(number: int, units: Mapping[str, int]) -> str | None:
    """Format a number in the first of `units` that divides it evenly. Return None if no unit fits."""
    fitting = (unit for unit, size in units.items() if 0 < number < MAX_SHOWN_COUNT * size and number % size == 0)
    unit = next(fitting, None)
    return None if unit is None else f"{number // units[unit]}{unit}"
