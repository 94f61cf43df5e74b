"""Reads the times in the page's fields, as the commands do. The page has added the browser's zone to them."""

from typing import NamedTuple

from kcli.errors import UsageError
from kcli.monitor.forms.command import Fields, text
from kcli.records.plan.console import EARLIEST, LATEST, position_word
from kcli.text import parse_timestamps as timestamps

EXAMPLES = "2026-01-31 12:00, 09:00 or yesterday in your time zone, or -5m"


class FieldTime(NamedTuple):
    """A time in ms since 1970. `is_moved` says that a time of day was moved forward, to follow the range's start."""

    ms: int
    is_moved: bool = False


def read_time(value: str, now_ms: int, start: str = "") -> FieldTime | None:
    """Return the time that a field means; None if it is empty, or a word such as `latest`. Raises UsageError.

    start  the field with the start of the range, if `value` is its end
    """
    if not value or position_word(value) in (EARLIEST, LATEST):
        return None
    if warning := timestamps.doubtful_text(value):
        advice = warning.advice.replace(timestamps.EXAMPLES, EXAMPLES)
        raise UsageError(f"{warning.message} {advice}")
    # The commands read a duration as that long ago.
    time = timestamps.parse_timestamp(value, now_ms) or timestamps.parse_timestamp(f"-{value}", now_ms)
    if time is None:
        raise UsageError(f"{value} is not a time: enter {EXAMPLES}")
    start_time = read_time(start, now_ms)
    end = timestamps.parse_end(value, now_ms, start_time.ms) if start_time else None
    return FieldTime(end.ms, is_moved=end.ms != time.ms) if end else FieldTime(time.ms)


def point_in_time(fields: Fields, name: str, missing: str | None = None, *, default: str | None = None) -> str:
    """Return a form field that holds a time, as a value for kcli's time options. Raises UsageError.

    The page sends the instant that the field shows, whatever the user has typed.
    """
    value = text(fields, name, missing, default=default)
    read_time(value, now_ms=0)
    return value
