"""How a statement uses the fields of keys and values, which decides the type of a field that could have several."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple

from sqlglot import exp

PARTS = ("key", "value")
# Expressions that depend on the order of their operands, or do arithmetic with them.
_COMPARING = (
    *(exp.GT, exp.GTE, exp.LT, exp.LTE, exp.Between, exp.Min, exp.Max, exp.Greatest, exp.Least, exp.Ordered),
    *(exp.Median, exp.Quantile, exp.PercentileCont, exp.PercentileDisc, exp.ArrayMin, exp.ArrayMax),
    *(exp.Sum, exp.Avg, exp.Add, exp.Sub, exp.Mul, exp.Div, exp.Round, exp.Abs),
)
# Expressions whose result has the values of all their arguments, or of their first argument.
_PASSING_ALL = (exp.Distinct, exp.Coalesce, exp.Unnest, exp.Tuple, exp.Array)
_PASSING_FIRST = (
    *(exp.Paren, exp.Alias, exp.Nullif, exp.Explode, exp.Window, exp.Filter),
    *(exp.AnyValue, exp.First, exp.Last, exp.Lag, exp.Lead, exp.ArrayAgg),
)
_JOINING_TEXTS = (exp.DPipe, exp.Concat, exp.ConcatWs)
# Functions whose first argument is a string.
STRING_FUNCTIONS = (
    *(exp.Upper, exp.Lower, exp.Length, exp.StartsWith, exp.EndsWith, exp.StrPosition, exp.Trim, exp.Pad, exp.Reverse),
    *(exp.Substring, exp.Left, exp.Right, exp.Replace, exp.Split, exp.SplitPart, exp.RegexpExtract, exp.RegexpReplace),
)
# Expressions that can reach the fields of a key or value.
_REACHING_FIELDS = (exp.Dot, exp.Bracket, exp.Explode, exp.Unnest, exp.StructExtract, exp.Describe, exp.Summarize)
_PART_OF_A_DATE = re.compile(r"\d{4}(-\d\d?)?-?|\d{4}-\d\d-\d\dT(\d\d)?")
_DATE = re.compile(r"\d{4}-\d\d-\d\d")

# The names in a reference to a field, such as value.items[1].price; without the indexes.
Names = tuple[str, ...]


class FieldUsage(NamedTuple):
    """How a SQL statement uses the fields of record keys and values.

    words            all identifiers and literals of the statement, in lowercase
    compared         the fields that it sorts, compares or calculates with
    as_text          the fields that it converts to strings, or compares with a partial date
    may_need_fields  false if it uses keys and values only as a whole, as SELECT * does
    as_strings       the fields that it casts to strings or compares with strings, and never passes to a JSON function
    equal_to_number  the fields that equal a number in every record that it selects; in lowercase
    """

    words: frozenset[str] = frozenset()
    compared: frozenset[Names] = frozenset()
    as_text: frozenset[Names] = frozenset()
    may_need_fields: bool = True
    as_strings: frozenset[Names] = frozenset()
    equal_to_number: frozenset[Names] = frozenset()


def refers_to(reference: Names, field: Names) -> bool:
    """Return whether a reference in a statement denotes `field`, a path that begins with key or value.

    A reference may begin with its table, or with an alias.
    """
    typed, actual = ([name.lower() for name in names] for names in (reference, field))
    if any(name in PARTS for name in typed[:2]) and len(typed) > 1:
        return typed[-len(actual) :] == actual
    return typed[-1] == actual[-1]


def of_statement(tree: exp.Expr) -> FieldUsage:
    aliases: dict[str, list[exp.Expr]] = {}
    for alias in tree.find_all(exp.Alias, exp.Unnest):
        for name in alias.alias_column_names or [alias.alias]:
            aliases.setdefault(name.lower(), []).append(alias)
    nodes = list(tree.walk())
    as_time = _references((node for parent in nodes for node in _compared_with_text(parent, _is_time)), aliases)
    as_json = _references((operand for node in nodes for operand in _used_as_json(node)), aliases)
    return FieldUsage(
        frozenset(node.name.lower() for node in nodes if isinstance(node, exp.Identifier | exp.Literal)),
        _references((operand for node in nodes for operand in _compared(node)), aliases),
        _references((operand for node in nodes for operand in _used_as_text(node)), aliases) - as_time,
        any(isinstance(node, _REACHING_FIELDS) or (isinstance(node, exp.Column) and node.table) for node in nodes),
        _references((operand for node in nodes for operand in _used_as_string(node)), aliases) - as_json,
        _selected_by_number(tree),
    )


def _selected_by_number(tree: exp.Expr) -> frozenset[Names]:
    """Return the fields that WHERE requires to equal a number, unless another part of the statement sees all rows."""
    selects = list(tree.find_all(exp.Select))
    if len(selects) != 1 or tree.find(exp.Join, exp.Pivot, exp.SetOperation) or not selects[0].args.get("where"):
        return frozenset()
    tables = {table.alias_or_name.lower() for table in selects[0].find_all(exp.Table)}.difference(PARTS)
    references = _equal_to_number(selects[0].args["where"].this)
    return frozenset(names[1:] if names[0] in tables else names for names in references)


def _equal_to_number(condition: exp.Expr) -> frozenset[Names]:
    condition = condition.unnest()
    if isinstance(condition, exp.And | exp.Or):
        combine = frozenset.union if isinstance(condition, exp.And) else frozenset.intersection
        return combine(*map(_equal_to_number, condition.flatten()))
    if not (isinstance(condition, exp.EQ) or (isinstance(condition, exp.In) and not condition.this.is_number)):
        return frozenset()
    fields = [operand for operand in condition.iter_expressions() if not operand.is_number]
    if len(fields) != 1 or not isinstance(fields[0], exp.Column | exp.Dot | exp.Bracket):
        return frozenset()
    return frozenset(tuple(map(str.lower, names)) for names in _names(fields[0]))


def _compared(node: exp.Expr) -> Iterable[exp.Expr]:
    if isinstance(node, exp.Ordered) and isinstance(node.parent and node.parent.parent, exp.Query):
        return sorted_by(node)
    if isinstance(node, exp.ArgMin | exp.ArgMax):
        return [node.expression]
    if isinstance(node, exp.EQ | exp.NEQ | exp.In) and any(map(_is_number_or_date, node.iter_expressions())):
        return node.iter_expressions()
    return node.iter_expressions() if isinstance(node, _COMPARING) else ()


def _is_number_or_date(node: exp.Expr) -> bool:
    return node.is_number or (node.is_string and _DATE.match(node.name) is not None)


def sorted_by(ordered: exp.Ordered) -> list[exp.Expr]:
    """Return the expressions that an ORDER BY term sorts by, resolving column numbers and ALL."""
    query = ordered.find_ancestor(exp.Query)
    key = ordered.this
    selects: list[exp.Expr] = list(query.selects) if query else []
    if key.is_int:
        return selects[key.to_py() - 1 : key.to_py()]
    return selects if key.name.lower() == "all" else [key]


def _used_as_text(node: exp.Expr) -> Iterable[exp.Expr]:
    if isinstance(node, exp.JSONExtractScalar):
        return [exp.column(key.name) for key in node.expression.find_all(exp.JSONPathKey)]
    return [*_converted_to_text(node), *_compared_with_text(node, _PART_OF_A_DATE.fullmatch)]


def _used_as_string(node: exp.Expr) -> Iterable[exp.Expr]:
    if isinstance(node, STRING_FUNCTIONS) or (isinstance(node, exp.Contains) and node.expression.is_string):
        return [node.this]
    # A literal with double quotes is meant for the JSON text.
    return [*_converted_to_text(node), *_compared_with_text(node, lambda text: '"' not in text)]


def _used_as_json(node: exp.Expr) -> Iterable[exp.Expr]:
    function = node.name if isinstance(node, exp.Anonymous) else node.key
    return node.iter_expressions() if "json" in function.lower() else ()


def _converted_to_text(node: exp.Expr) -> Iterable[exp.Expr]:
    if isinstance(node, exp.Cast) and node.to.is_type(*exp.DataType.TEXT_TYPES):
        return [node.this]
    return node.iter_expressions() if isinstance(node, _JOINING_TEXTS) else ()


def _is_time(text: str) -> bool:
    """Return whether a SQL literal starts like `2024-01-31 12`: a timestamp with a space instead of ISO 8601's T."""
    return re.match(r"\d{4}-\d\d-\d\d \d", text) is not None


def _compared_with_text(node: exp.Expr, matches: Callable[[str], object]) -> Iterable[exp.Expr]:
    operands = list(node.iter_expressions()) if isinstance(node, exp.Predicate) else []
    return operands if any(operand.is_string and matches(operand.name) for operand in operands) else ()


def _references(expressions: Iterable[exp.Expr], aliases: Mapping[str, list[exp.Expr]]) -> frozenset[Names]:
    """Return the field paths that these SQL expressions refer to, directly or through column aliases."""
    references: set[Names] = set()
    pending = [names for expression in expressions for names in _names(expression)]
    while pending:
        names = pending.pop()
        if names not in references:
            references.add(names)
            pending += [inner for alias in aliases.get(names[-1].lower(), ()) for inner in _names(alias)]
    return frozenset(references)


def _names(node: exp.Expr) -> Iterator[Names]:
    if isinstance(node, exp.Column):
        yield tuple(part.name for part in node.parts)
    elif isinstance(node, exp.Dot):
        yield from ((*names, node.expression.name) for names in _names(node.this))
    elif isinstance(node, exp.Bracket):
        keys = [key.name for key in node.expressions if key.is_string]
        yield from ((*names, *keys) for names in _names(node.this))
    elif isinstance(node, exp.Case | exp.If):
        for branch in (*node.args.get("ifs", ()), *map(node.args.get, ("true", "false", "default"))):
            yield from _names(branch) if branch else ()
    elif isinstance(node, _PASSING_FIRST):
        yield from _names(node.this)
    elif isinstance(node, _PASSING_ALL):
        for child in node.iter_expressions():
            yield from _names(child)
