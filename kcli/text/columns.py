"""The columns of a list: their values, and how each kind of value is shown, typed and compared.

A value is a string, a tuple of strings, a number, None if it does not apply, or a Range if it is not known exactly.
"""

import math
from collections.abc import Callable, Collection
from typing import Any, NamedTuple

from kcli.text import quantities
from kcli.text.tables import is_on_terminal
from kcli.text.units import UNLIMITED_MS, format_config_duration, format_size


class Range:
    """The lowest and the highest value that a figure may have. It is no tuple, since those are values, too."""

    def __init__(self, low: float, high: float) -> None:
        self.low = low
        self.high = high

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Range) and (self.low, self.high) == (other.low, other.high)

    def __hash__(self) -> int:
        return hash((self.low, self.high))


class SomeNames(tuple[str, ...]):
    """The names that are known. There may be more, so they are a bound, as a Range is for a number."""


Value = str | tuple[str, ...] | float | Range | None
UNKNOWN = Range(-math.inf, math.inf)
UNLIMITED = math.inf
UNLIMITED_WORDS = ("unlimited", "forever")
UNKNOWN_CELL = "?"
EMPTY_CELL = "-"
# The priority of a column that is never dropped.
KEEP = 100
# For these configs, -1 means that there is no limit.
RETENTION_CONFIGS = tuple(
    f"{prefix}retention.{unit}" for prefix in ("", "log.") for unit in ("ms", "minutes", "hours", "bytes")
)


def at_least(number: float) -> Range:
    return Range(number, math.inf)


def names_value(names: tuple[str, ...], *, is_complete: bool) -> Value:
    if is_complete:
        return names
    return SomeNames(names) if names else UNKNOWN


def at_most(number: float) -> Range:
    return Range(0, number)


class Kind(NamedTuple):
    """How the values of a column are treated.

    example   a value as a user types it
    parse     reads a number that a user has typed, and raises ValueError. None for text
    with_unit formats a number for a terminal. In a pipe, numbers have no units
    is_name   a cell is never wrapped, and its case matters
    ascends   the lowest value is sorted first
    is_list   a cell has several names, and is wrapped between them
    is_left_aligned  its numbers are aligned like text
    """

    example: str
    parse: Callable[[str], float] | None = None
    with_unit: Callable[[Any], str] | None = None
    is_name: bool = False
    ascends: bool = False
    is_list: bool = False
    is_left_aligned: bool = False


def _parse_count(text: str) -> float:
    return float(quantities.plain_record_rate(text))


def _parse_duration_ms(text: str) -> int:
    return 0 if text == "0" else quantities.parse_duration_ms(text)


def _format_rate(records: float) -> str:
    return f"{records:.1f}" if abs(records) < 100 else f"{records:.0f}"


NAME = Kind("'shop.*'", is_name=True, ascends=True)
NAMES = NAME._replace(is_list=True)
TEXT = Kind("'*text*'", ascends=True)
ID = Kind("3", int, ascends=True)
COUNT = Kind("500 or 20k", _parse_count)
SIZE = Kind("500kB or 1GiB", quantities.parse_rate, lambda count: format_size(round(count)))
DURATION = Kind("30m or 7d", _parse_duration_ms, format_config_duration)
AGE = DURATION._replace(is_left_aligned=True)
RATE = Kind("500 or 20k/s", _parse_count, _format_rate)
BYTE_RATE = Kind("5MB/s", quantities.parse_rate, lambda count: f"{format_size(round(count))}/s")


class Column[Row](NamedTuple):
    """One column of a list. Its heading is its name in capitals.

    text            returns a row's cell, or None for the format of the kind
    priority        a narrow terminal drops the column with the lowest priority first
    reads           the names of the optional reads that its values come from
    is_default      it is shown unless --columns selects others
    hides_if_empty  it is left out if no row has a value, unless the user has asked for it
    empty_cell      the cell that counts as no value for that
    words           the cells of a numeric column that are words, which --where accepts with = and !=
    heading         another heading, which programs know
    """

    name: str
    value: Callable[[Row], Value]
    kind: Kind = TEXT
    text: Callable[[Row], str | None] | None = None
    priority: int = KEEP
    reads: Collection[str] = ()
    is_default: bool = True
    hides_if_empty: bool = False
    empty_cell: str = ""
    words: Collection[str] = ()
    heading: str | None = None

    def cell(self, row: Row) -> str:
        text = self.text(row) if self.text else None
        if text is not None:
            return text
        return format_value(self.value(row), self.kind) or ("" if self.hides_if_empty else EMPTY_CELL)


def format_value(value: Value, kind: Kind) -> str:
    """Format a value, such as "1.5 GB", ">=20" or "?". A value that does not apply gives an empty string."""
    if isinstance(value, Range):
        if value == UNKNOWN:
            return UNKNOWN_CELL
        if value.high == math.inf:
            return f">={format_value(value.low, kind)}"
        return format_value(0, kind) if value.high == 0 else f"<={format_value(value.high, kind)}"
    if value is None or isinstance(value, str):
        return value or ""
    if isinstance(value, tuple):
        return (", " if is_on_terminal() else ",").join(value)
    if value == UNLIMITED:
        return UNLIMITED_WORDS[0]
    if kind.with_unit and is_on_terminal():
        return kind.with_unit(value)
    return _format_rate(value) if isinstance(value, float) else str(value)


def config_column[Row](
    name: str, value: Callable[[Row], str | Range | None], reads: Collection[str] = (), *, is_number: bool
) -> Column[Row]:
    """Return the column of a config. `value` returns the config's value as a broker reports it, None, or UNKNOWN."""
    if not is_number:
        return Column(name, value, reads=reads, is_default=False)

    def number(text: str) -> float:
        plain = quantities.plain_config(name, text)
        if (plain == "-1" and name in RETENTION_CONFIGS) or plain == str(UNLIMITED_MS):
            return UNLIMITED
        return int(plain) if plain.lstrip("-").isdecimal() else float(plain)

    def comparable(row: Row) -> Value:
        text = value(row)
        if not isinstance(text, str):
            return text
        try:
            return number(text)
        except ValueError:
            return UNKNOWN

    def cell(row: Row) -> str | None:
        text = value(row)
        if not (isinstance(text, str) and text):
            return None
        if not is_on_terminal():
            return text
        return UNLIMITED_WORDS[0] if comparable(row) == UNLIMITED else quantities.config_with_unit(name, text)

    return Column(name, comparable, Kind(_config_example(name), number), cell, reads=reads, is_default=False)


def _config_example(name: str) -> str:
    if name.endswith(quantities.SIZE_CONFIGS):
        return SIZE.example
    return DURATION.example if name.endswith(tuple(quantities.DURATION_CONFIGS)) else "2"
