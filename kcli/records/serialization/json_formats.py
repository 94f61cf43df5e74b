"""The values of JSON Schema's keyword `format` that are checked. Source: "Defined Formats" in draft 7, and RFC 3339.

The library jsonschema checks most of them only if further packages happen to be installed.
"""

import ipaddress
import re
from collections.abc import Callable
from datetime import date
from typing import NamedTuple

_DATE = r"\d{4}-\d\d-\d\d"
_HOUR_AND_MINUTE = r"(?:[01]\d|2[0-3]):[0-5]\d"
_TIME = rf"{_HOUR_AND_MINUTE}:(?:[0-5]\d|60)(?:\.\d+)?(?:Z|[+-]{_HOUR_AND_MINUTE})"
_LABEL = r"(?!-)[a-z0-9-]{1,63}(?<!-)"
# Java accepts letters beyond ASCII in an address.
_URI_REFERENCE = r"(?:[^\x00-\x20\x7f\"%<>\\^`{|}]|%[0-9a-f]{2})*"
_JSON_POINTER = r"(?:/(?:[^~/]|~[01])*)*"


class TextFormat(NamedTuple):
    """A JSON Schema string format. `parse` raises ValueError for a string that matches the pattern but is invalid."""

    example: str
    pattern: str
    parse: Callable[[str], object] = str

    def accepts(self, text: str) -> bool:
        try:
            self.parse(text)
        except ValueError:
            return False
        return re.fullmatch(self.pattern, text, re.ASCII | re.IGNORECASE) is not None


def _parse_day(text: str) -> date:
    return date.fromisoformat(text[: len("2026-01-31")])


FORMATS = {
    "date-time": TextFormat("2026-01-31T12:30:00Z", f"{_DATE}T{_TIME}", _parse_day),
    "date": TextFormat("2026-01-31", _DATE, _parse_day),
    "time": TextFormat("12:30:00Z", _TIME),
    "email": TextFormat("ann@example.com", r'(?:"(?:[^"\\]|\\.)*"|[^\s@.]+(?:\.[^\s@.]+)*)@[^\s@.]+(?:\.[^\s@.]+)*'),
    "hostname": TextFormat("example.com", rf"(?=.{{1,254}}$){_LABEL}(?:\.{_LABEL})*\.?"),
    "ipv4": TextFormat("192.0.2.1", r"[\d.]+", ipaddress.IPv4Address),
    "ipv6": TextFormat("2001:db8::1", r"[\da-f:.]+", ipaddress.IPv6Address),
    "uri": TextFormat("https://example.com/a", rf"[a-z][a-z0-9+.-]*:{_URI_REFERENCE}"),
    "uri-reference": TextFormat("../a", _URI_REFERENCE),
    "json-pointer": TextFormat("/items/0", _JSON_POINTER),
    "relative-json-pointer": TextFormat("1/items/0", rf"(?:0|[1-9]\d*)(?:#|{_JSON_POINTER})"),
}
