"""Dates as Java's SimpleDateFormat writes them, with English names.

Not supported: weeks of a month or of a year, and eras.
"""

import re
from datetime import UTC, datetime

from kcli.errors import ConfigurationError

_PART = re.compile(r"'((?:[^']|'')*)'|([A-Za-z])\2*|[^A-Za-z']", re.DOTALL)


def format_local_time(ms: float, pattern: str) -> str:
    """Format a time, in ms since 1970, in the local time zone. Raises ConfigurationError: the pattern is wrong."""
    return format_date(datetime.fromtimestamp(ms / 1000, UTC).astimezone(), pattern)


def format_date(time: datetime, pattern: str) -> str:
    """Format a time with a pattern such as yyyy-MM-dd HH:mm:ss:SSS. Raises ConfigurationError: the pattern is wrong."""
    output, position = [], 0
    while position < len(pattern):
        part = _PART.match(pattern, position)
        if part is None:
            raise ConfigurationError(f"Unterminated quote in --date-format '{pattern}'")
        position = part.end()
        quoted, letter = part.groups()
        if quoted is not None:
            output.append(quoted.replace("''", "'") or "'")
        else:
            output.append(_field(time, letter, len(part[0])) if letter else part[0])
    return "".join(output)


def _field(time: datetime, letter: str, width: int) -> str:
    numbers = {
        "d": time.day,
        "D": time.timetuple().tm_yday,
        "H": time.hour,
        "k": time.hour or 24,
        "K": time.hour % 12,
        "h": time.hour % 12 or 12,
        "m": time.minute,
        "s": time.second,
        "S": time.microsecond // 1000,
        "u": time.isoweekday(),
    }
    if letter in numbers:
        return f"{numbers[letter]:0{width}}"
    if letter in "yY":
        return f"{time.year % 100:02}" if width == 2 else f"{time.year:0{width}}"
    if letter in "ML":
        return f"{time.month:0{width}}" if width < 3 else f"{time:%b}" if width == 3 else f"{time:%B}"
    if letter == "E":
        return f"{time:%a}" if width <= 3 else f"{time:%A}"
    if letter == "a":
        return "AM" if time.hour < 12 else "PM"
    if letter == "z":
        return time.tzname() or ""
    if letter in "ZX":
        return _zone_offset(time, letter, width)
    raise ConfigurationError(
        f"Illegal pattern character '{letter}'", "--date-format takes patterns like yyyy-MM-dd HH:mm:ss:SSS."
    )


def _zone_offset(time: datetime, letter: str, width: int) -> str:
    offset = time.utcoffset()
    if letter == "X" and not offset:
        return "Z"
    hours_and_minutes = f"{time:%z}"[:5] or "+0000"
    if letter == "Z":
        return hours_and_minutes
    hours, minutes = hours_and_minutes[:3], hours_and_minutes[3:]
    return hours + {1: "", 2: minutes}.get(width, f":{minutes}")
