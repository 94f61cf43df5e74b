"""Works out which records a WHERE clause can select, from its conditions on partition, offset and timestamp.

The result may include too much, never too little: the query applies its conditions again to what was read.
"""

import math
from collections.abc import Callable, Iterable
from functools import reduce
from typing import NamedTuple

from sqlglot import exp

LARGEST = (1 << 63) - 1
# Evaluates (SQL expression, column that it is compared with). Returns times in ms, and None for a non-constant.
Evaluate = Callable[[str, str], float | None]
# Returns the name of the topic's column that an expression refers to, or None if it is not such a column.
ColumnOf = Callable[[exp.Expr], str | None]


class Interval(NamedTuple):
    """The integers from `first` to `last`, both included."""

    first: int = -LARGEST
    last: int = LARGEST


class Window(NamedTuple):
    """The records whose partition, offset and timestamp are all within these intervals."""

    partition: Interval = Interval()
    offset: Interval = Interval()
    timestamp: Interval = Interval()


class AllOf(NamedTuple):
    parts: tuple[Condition, ...]


class AnyOf(NamedTuple):
    parts: tuple[Condition, ...]


Condition = Window | AllOf | AnyOf
EVERY_RECORD = Window()

# The integers for which `column OPERATOR constant` is true.
INTERVALS: dict[type[exp.Expr], Callable[[float], Interval]] = {
    exp.EQ: lambda constant: Interval(math.ceil(constant), math.floor(constant)),
    exp.GT: lambda constant: Interval(first=math.floor(constant) + 1),
    exp.GTE: lambda constant: Interval(first=math.ceil(constant)),
    exp.LT: lambda constant: Interval(last=math.ceil(constant) - 1),
    exp.LTE: lambda constant: Interval(last=math.floor(constant)),
}
MIRRORED: dict[type[exp.Expr], type[exp.Expr]] = {
    exp.EQ: exp.EQ,
    exp.GT: exp.LT,
    exp.GTE: exp.LTE,
    exp.LT: exp.GT,
    exp.LTE: exp.GTE,
}


def parse(node: exp.Expr, column_of: ColumnOf, evaluate: Evaluate) -> Condition:
    """Parse a WHERE expression into a condition on one topic. Irrelevant or unsupported parts become EVERY_RECORD."""

    def compare(column_node: exp.Expr, operator: type[exp.Expr], constant_node: exp.Expr) -> Window:
        column = column_of(column_node)
        if column not in Window._fields or constant_node.find(exp.Query):
            return EVERY_RECORD
        constant = evaluate(constant_node.sql("duckdb"), column)
        if constant is None or not abs(constant) < 1 << 53:  # beyond that, floats are not exact
            return EVERY_RECORD
        return Window(**{column: INTERVALS[operator](constant)})

    match node:
        case exp.Paren():
            return parse(node.this, column_of, evaluate)
        case exp.And() | exp.Or():
            parts = tuple(parse(part, column_of, evaluate) for part in node.flatten())
            return AllOf(parts) if isinstance(node, exp.And) else AnyOf(parts)
        case exp.Between() if not node.args.get("symmetric"):
            return AllOf(
                (compare(node.this, exp.GTE, node.args["low"]), compare(node.this, exp.LTE, node.args["high"]))
            )
        case exp.In() if node.expressions:
            return AnyOf(tuple(compare(node.this, exp.EQ, item) for item in node.expressions))
        case exp.Binary() if type(node) in INTERVALS:
            operator = type(node)
            return AllOf((compare(node.left, operator, node.right), compare(node.right, MIRRORED[operator], node.left)))
    return EVERY_RECORD


def window_in(condition: Condition, partition: int) -> Window | None:
    """Return the smallest window that covers all records that the condition selects in a partition.

    Return None if the condition selects no records.
    """
    if isinstance(condition, Window):
        is_empty = any(interval.first > interval.last for interval in condition)
        return None if is_empty or not condition.partition.first <= partition <= condition.partition.last else condition
    windows = [window for part in condition.parts if (window := window_in(part, partition))]
    if isinstance(condition, AnyOf):
        return _combine(windows, min, max) if windows else None
    return window_in(_combine(windows, max, min), partition) if len(windows) == len(condition.parts) else None


def _combine(windows: Iterable[Window], first: Callable[[int, int], int], last: Callable[[int, int], int]) -> Window:
    def combine(left: Interval, right: Interval) -> Interval:
        return Interval(first(left.first, right.first), last(left.last, right.last))

    return reduce(lambda left, right: Window(*map(combine, left, right, strict=False)), windows)
