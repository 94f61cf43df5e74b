"""Rejects a statement that would sort JSON numbers as strings, as DuckDB does: 9 would be greater than 100.

`column_types` prevents this for the fields of topics. This module finds the other cases by querying DuckDB: the results
of -> and ->>, structs and lists that contain JSON, and the JSON columns of tables that earlier statements have created.
It also rejects a statement that would take a JSON string for its text, although it has quotes.
"""

import re
from collections.abc import Collection, Iterator

import duckdb
from duckdb.sqltypes import DuckDBPyType
from sqlglot import exp

from kcli.errors import Failure
from kcli.report import printable
from kcli.sql.database import Database
from kcli.sql.field_usage import PARTS, STRING_FUNCTIONS, sorted_by

_CHOOSING = (exp.Min, exp.Max, exp.Greatest, exp.Least, exp.Median, exp.Quantile)
_COMPARING = (exp.GT, exp.GTE, exp.LT, exp.LTE, exp.Between)
# Strings that look like numbers count only if there are real numbers, too. A single number cannot be misordered.
_HAS_NUMBERS = """
    SELECT bool_or(json_type(item) IN ('BIGINT', 'UBIGINT', 'DOUBLE')) AND count(TRY_CAST(item->>'$' AS DOUBLE)) > 1
    FROM ({})
"""
_HAS_STRINGS = "SELECT bool_or(json_type(#1) = 'VARCHAR') FROM ({})"
_MATCHING = (exp.EQ, exp.NEQ, exp.In, exp.Like, exp.ILike)
# A literal that is meant for the JSON text, or a pattern to which the quotes make no difference.
_FITS_JSON_TEXT = re.compile(r'.*".*|[{\[].*|%.*%|%', re.DOTALL)


def check_order(database: Database, tree: exp.Expr, tables: Collection[str]) -> None:
    """Raise Failure if the statement orders JSON numbers, or matches quoted JSON strings.

    It is not checked if it reads more than these `tables`.
    """
    known_names = {name.lower() for name in (*tables, *(cte.alias for cte in tree.find_all(exp.CTE)))}
    # A file or a table function may be a pipe, which can be read only once.
    sources = (table for table in tree.find_all(exp.Table) if table.find_ancestor(exp.Select))
    if any(table.name.lower() not in known_names for table in sources):
        return
    for arrow in [node for node in tree.find_all(exp.Lambda) if node.this.is_string]:
        # As the argument of a function, sqlglot takes column->'key' for a lambda.
        arrow.replace(exp.JSONExtract(this=exp.Column(this=arrow.expressions[0]), expression=arrow.this))
    for field in _fields_used_as_strings(tree):
        query = _values_of(field)
        if query and _is_json(database, query) and _is_true(database, _HAS_STRINGS.format(query)):
            typed = printable(field.sql("duckdb"))
            raise Failure(f"{typed} is JSON, so its strings have quotes.", f"Use ({typed}->>'$') to get the strings.")
    for operand in _ordered_operands(tree):
        query = _values_of(operand)
        if query is None or (path := _path_of_json_numbers(database, query)) is None:
            continue
        typed = printable(operand.sql("duckdb"))
        if path or operand.is_star or operand.find(exp.Columns) or isinstance(operand, exp.PositionalColumn):
            raise Failure(
                f"{typed}{printable(path)} has mixed types, so SQL would compare its numbers as strings.",
                "Name the fields to compare, and use TRY_CAST(FIELD AS DOUBLE) for that one.",
            )
        raise Failure(
            f"{typed} comes from JSON, so SQL would compare its numbers as strings.",
            f"Use TRY_CAST({typed} AS DOUBLE) to compare numbers, or ({typed})::VARCHAR to compare strings.",
        )


def _fields_used_as_strings(tree: exp.Expr) -> Iterator[exp.Expr]:
    for node in tree.find_all(*_MATCHING, *STRING_FUNCTIONS):
        operands = list(node.iter_expressions())
        if isinstance(node, STRING_FUNCTIONS):
            operands = [node.this]
        elif all(_FITS_JSON_TEXT.fullmatch(operand.name) for operand in operands if operand.is_string):
            continue
        for operand in operands:
            if isinstance(operand, exp.Column | exp.Dot | exp.Bracket) and operand.name.lower() not in PARTS:
                yield operand


def _ordered_operands(tree: exp.Expr) -> Iterator[exp.Expr]:
    for node in tree.walk():
        operands: list[exp.Expr] = []
        if isinstance(node, exp.Ordered):
            operands = _sort_keys(node)
        elif isinstance(node, exp.ArgMin | exp.ArgMax):
            operands = [node.expression]
        elif isinstance(node, (*_CHOOSING, *_COMPARING)):
            operands = list(node.iter_expressions())
        # When comparing with a number, DuckDB converts JSON to a number.
        if isinstance(node, _COMPARING) and any(operand.is_number for operand in operands):
            continue
        for operand in operands:
            values = operand.expressions if isinstance(operand, exp.Distinct) else [operand.unalias().unnest()]
            yield from (value for value in values if not isinstance(value, exp.Literal))


def _sort_keys(ordered: exp.Ordered) -> list[exp.Expr]:
    """Return the expressions that an ORDER BY term sorts by, resolving the aliases of result columns."""
    query = ordered.parent and ordered.parent.parent
    if not isinstance(query, exp.Select):
        return [ordered.this]
    key = ordered.this
    if query.is_star and (key.is_int or isinstance(key, exp.PositionalColumn)):
        # Which column has this number is known only to DuckDB.
        position = exp.PositionalColumn(this=key.copy() if key.is_int else key.this.copy())
        position.parent = ordered
        return [position]
    aliases = {column.alias.lower(): column for column in query.selects if column.alias}
    return [
        aliases.get(key.name.lower(), key) if isinstance(key, exp.Column) and not key.table else key
        for key in sorted_by(ordered)
    ]


def _values_of(operand: exp.Expr) -> str | None:
    """Return SQL that selects `operand` from the rows that its enclosing SELECT reads.

    Return None if `operand` has no enclosing SELECT.
    """
    select = operand.find_ancestor(exp.Select)
    if select is None:
        return None
    value = operand.copy()
    if isinstance(value, exp.JSONExtractScalar):
        value = exp.JSONExtract(this=value.this, expression=value.expression)
    is_position = isinstance(value, exp.PositionalColumn) and isinstance(operand.parent, exp.Ordered)
    columns = select.copy().selects if is_position else [value if value.is_star else exp.paren(value)]
    query = exp.select(*columns)
    clauses = select.copy().args
    for clause in ("from_", "joins", "laterals"):
        query.set(clause, clauses.get(clause))
    if not isinstance(operand.find_ancestor(exp.Where, exp.Select), exp.Where):
        query.set("where", clauses.get("where"))
    definitions: list[exp.Expr] = []
    scope: exp.Query | None = select
    while scope is not None:
        definitions[:0] = [cte.copy() for cte in scope.ctes]
        scope = scope.find_ancestor(exp.Query)
    query.set("with_", exp.With(expressions=definitions) if definitions else None)
    return f"SELECT {value.sql('duckdb')} FROM ({query.sql('duckdb')})" if is_position else query.sql("duckdb")


def _types(database: Database, query: str) -> list[DuckDBPyType]:
    try:
        return database.sql(query).types
    except duckdb.BinderException, duckdb.CatalogException, duckdb.ParserException:
        # The operand is invalid outside of its context, or the statement has an error, which is reported when it runs.
        return []


def _is_json(database: Database, query: str) -> bool:
    return [str(column_type) for column_type in _types(database, query)] == ["JSON"]


def _is_true(database: Database, query: str) -> bool:
    return database.execute(query).fetchall() == [(True,)]


def _path_of_json_numbers(database: Database, query: str) -> str | None:
    """Return where the columns of a query have JSON numbers, such as `.price`; empty for a column itself."""
    for number, column_type in enumerate(_types(database, query), start=1):
        for path, items in _json_items(f"SELECT #{number} AS item FROM ({query})", column_type):
            if _is_true(database, _HAS_NUMBERS.format(items)):
                return path
    return None


def _json_items(items: str, item_type: DuckDBPyType, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield the path of each JSON value inside the column `item` of the query `items`, and a query that selects it."""
    if str(item_type) == "JSON":
        yield path, items
    elif item_type.id in ("struct", "list", "map"):
        for number, (name, child) in enumerate(item_type.children, start=1):
            assert isinstance(child, DuckDBPyType)
            expression = {"list": "unnest(item)", "map": f"unnest(map_{name}s(item))"}.get(item_type.id)
            field = f"struct_extract_at(item, {number})"
            step = f".{name}" if expression is None else ""
            yield from _json_items(f"SELECT {expression or field} AS item FROM ({items})", child, path + step)
