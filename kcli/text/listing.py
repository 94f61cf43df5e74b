"""One kind of list: which columns --columns shows, which rows --where selects, and how --sort orders them.

`columns` describes the values, `fitting` draws them, and `kcli/list_view` runs a list.
"""

import math
import operator
import re
from collections.abc import Callable, Iterable, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from kcli.errors import UsageError
from kcli.text.columns import KEEP, UNKNOWN, UNLIMITED, UNLIMITED_WORDS, Column, Range, SomeNames, Value
from kcli.text.spelling import did_you_mean

COMPARISON = r"\s*([\w./-]+)\s*(!=|<=|>=|==|=|<|>)\s*(\S.*?)\s*"
ORDERS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


class Listing[Row](NamedTuple):
    """The columns of a list.

    noun          what a row is, such as "topic"
    other_column  returns the column for a name that `columns` lacks, such as a config; None if there is none
    label         names a row in messages. Default: its cell in the column of names
    """

    noun: str
    columns: Sequence[Column[Row]]
    other_column: Callable[[str], Column[Row] | None] | None = None
    label: Callable[[Row], str] | None = None

    @property
    def name_column(self) -> Column[Row]:
        return next((column for column in self.columns if column.kind.is_name), self.columns[0])

    def column(self, typed: str) -> Column[Row]:
        """Return the column that a user has named. Raises UsageError."""
        name = typed.strip().lower()
        by_name = {"name": self.name_column} | {column.name: column for column in self.columns}
        if column := by_name.get(name) or (self.other_column and self.other_column(name)):
            return column
        names = [column.name for column in self.columns]
        known = f"The columns are {', '.join(names)}{', and each config' if self.other_column else ''}."
        advice = " ".join(filter(None, (did_you_mean(name, names), known)))
        raise UsageError(f"The list has no column '{typed}'", advice)


class Condition[Row](NamedTuple):
    """One comparison of --where. `operand` is a number, or else a glob."""

    column: Column[Row]
    operator: str
    operand: float | str

    def holds(self, row: Row) -> bool | None:
        """Return None if the row's value is unknown, or a bound that does not decide the comparison."""
        value = self.column.value(row)
        if value == UNKNOWN:
            return None
        if self.operator in ORDERS:
            return self._is_in_order(value)
        is_equal = self._is_equal(row, value)
        return None if is_equal is None else is_equal == (self.operator == "=")

    def _is_in_order(self, value: Value) -> bool | None:
        if not isinstance(value, Range | int | float):
            return False
        ends = (value.low, value.high) if isinstance(value, Range) else (value,)
        results = {ORDERS[self.operator](end, self.operand) for end in ends}
        return results.pop() if len(results) == 1 else None

    def _is_equal(self, row: Row, value: Value) -> bool | None:
        if isinstance(self.operand, str):
            texts = value if isinstance(value, tuple) else (self._text(row, value),)
            if self.column.kind.is_name:
                is_match = any(text == self.operand or fnmatchcase(text, self.operand) for text in texts)
                return None if isinstance(value, SomeNames) and not is_match else is_match
            return any(fnmatchcase(text.casefold(), self.operand.casefold()) for text in texts)
        if isinstance(value, Range) and value.low <= self.operand <= value.high:
            return True if value.low == value.high else None
        return value == self.operand

    def _text(self, row: Row, value: Value) -> str:
        if isinstance(value, str):
            return value
        return "" if value is None and not self.column.words else self.column.cell(row)


class Selection[Row](NamedTuple):
    """The rows that meet all conditions, and those that may meet them, each with the column that is not known."""

    rows: list[Row]
    undecided: list[tuple[Row, Column[Row]]]


class Query[Row](NamedTuple):
    """What the list options ask for.

    shown  the columns of the table. Those that the user has asked for have the priority KEEP
    asked  the columns that an option names
    """

    shown: Sequence[Column[Row]]
    asked: Sequence[Column[Row]]
    conditions: Sequence[Condition[Row]]
    sort_column: Column[Row] | None
    is_reversed: bool

    def select(self, rows: Iterable[Row]) -> Selection[Row]:
        selection = Selection[Row]([], [])
        for row in rows:
            results = [condition.holds(row) for condition in self.conditions]
            if all(results):
                selection.rows.append(row)
            elif False not in results:
                selection.undecided.append((row, self.conditions[results.index(None)].column))
        return selection._replace(rows=self._sorted(selection.rows))

    def _sorted(self, rows: list[Row]) -> list[Row]:
        """Rows without a value come last in both directions. Equal rows keep their order."""
        if self.sort_column is None:
            return rows
        keyed = [(_sort_key(self.sort_column.value(row)), row) for row in rows]
        known = [(key, row) for key, row in keyed if key is not None]
        known.sort(key=operator.itemgetter(0), reverse=self.sort_column.kind.ascends == self.is_reversed)
        return [row for _, row in known] + [row for key, row in keyed if key is None]


def _sort_key(value: Value) -> tuple[float, str] | None:
    """A bound is sorted by the number that its cell shows."""
    if value is None or value in (UNKNOWN, "", ()):
        return None
    if isinstance(value, Range):
        return value.low if value.high == math.inf else value.high, ""
    if isinstance(value, tuple):
        return math.inf, ",".join(value)
    return (math.inf, value) if isinstance(value, str) else (value, "")


def parse_query[Row](
    listing: Listing[Row], columns: Sequence[str] = (), sort: str | None = None, where: Sequence[str] = ()
) -> Query[Row]:
    """Parse the values of --columns, --sort and --where. Raises UsageError.

    The table also gets the columns of --sort and --where, unless --columns has replaced the default columns.
    """
    words = [word.strip() for text in columns for word in text.split(",")]
    named = [listing.column(word.removeprefix("+")) for word in words]
    conditions = [_parse_condition(listing, text) for text in where]
    sort_column = None if sort is None else listing.column(sort.removeprefix("-"))
    asked = [*named, *filter(None, [sort_column]), *(condition.column for condition in conditions)]
    kept = {column.name: column._replace(priority=KEEP, hides_if_empty=False) for column in asked}
    if words and not words[0].startswith("+"):
        shown = [kept[name] for name in dict.fromkeys(column.name for column in named)]
    else:
        shown = _with_added([column for column in listing.columns if column.is_default], kept)
    return Query(shown, [*kept.values()], conditions, sort_column, is_reversed=(sort or "").startswith("-"))


def _with_added[Row](defaults: Sequence[Column[Row]], asked: dict[str, Column[Row]]) -> list[Column[Row]]:
    """Put the further columns after the default ones, but before a last column that is often empty, such as STATUS."""
    shown = [asked.get(column.name, column) for column in defaults]
    position = len(shown) - 1 if defaults[-1].hides_if_empty else len(shown)
    default_names = {column.name for column in defaults}
    shown[position:position] = [column for name, column in asked.items() if name not in default_names]
    return shown


def _parse_condition[Row](listing: Listing[Row], text: str) -> Condition[Row]:
    match = re.fullmatch(COMPARISON, text)
    if not match or re.search(r"^[=<>~]|\s(?:and|or|&&|\|\|)\s.*[=<>]|[,&|]\s*[\w.-]+\s*!?[=<>]", match[3], re.I):
        raise UsageError(
            f"'{text}' is not one comparison",
            "Write --where 'COLUMN OP VALUE' in quotes, with =, !=, <, <=, > or >=. Repeat it for further conditions.",
        )
    column = listing.column(match[1])
    comparison = match[2].replace("==", "=")
    typed = match[3][1:-1] if re.fullmatch(r"""(["']).*\1""", match[3]) else match[3]
    if column.kind.parse is None or typed.lower() in column.words:
        if comparison in ORDERS:
            raise UsageError(f"'{text}' compares text with {comparison}", "Text takes only = and !=.")
        return Condition(column, comparison, typed)
    if typed.lower() in UNLIMITED_WORDS:
        return Condition(column, comparison, UNLIMITED)
    try:
        return Condition(column, comparison, column.kind.parse(typed))
    except ValueError:
        advice = f"Write a value such as {column.kind.example}."
        raise UsageError(f"'{typed}' is not a value of {column.name}", advice) from None
