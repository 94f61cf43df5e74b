"""What has to be read for a statement: which tables, and of topics which columns and records.

sqlglot only analyzes the statement; DuckDB runs it as it was typed. Where the analysis is uncertain, more is read.
"""

import re
from collections.abc import Collection, Mapping
from functools import partial
from itertools import pairwise
from typing import NamedTuple

import sqlglot
from sqlglot import exp

from kcli.errors import Failure
from kcli.sql import conditions, field_usage, statements
from kcli.sql.conditions import EVERY_RECORD, AnyOf, Condition, Evaluate
from kcli.sql.field_usage import FieldUsage

CLUSTER_SCHEMA = "kcli"
COLUMNS = ("partition", "offset", "timestamp", "key", "value", "headers")
# A topic has these columns only in statements that refer to them.
EXACT_COLUMNS = ("key_bytes", "value_bytes", "header_list", "key_schema", "value_schema")
EXPLAIN = re.compile(r"explain\s+(analy[sz]e\s+)?", re.IGNORECASE)
# If a query has only these clauses, each row of its result comes from one record.
ROW_BY_ROW = frozenset({"expressions", "from_", "where", "limit", "offset"})

# The columns that a statement uses, each with the used fields, or None for the whole column.
Columns = Mapping[str, frozenset[str] | None]


class Needs(NamedTuple):
    """The topics, columns and metadata tables that must be loaded to run a SQL statement.

    topics          for each topic, the condition on the records that the statement can select
    cluster_tables  names in the schema `kcli`
    row_limit       reading may stop once the statement returns this many rows; 0: only column types are needed
    """

    topics: Mapping[str, Condition]
    cluster_tables: frozenset[str]
    columns: Columns
    row_limit: int | None = None
    usage: FieldUsage = FieldUsage()


def analyse(statement: str, topics: Collection[str], evaluate: Evaluate) -> Needs:
    """Determine which topics, columns and records must be fetched to run a SQL statement.

    Topic names in `statement` must already be quoted. Raises Failure if the statement cannot work on topics.
    """
    explain = EXPLAIN.match(statement)
    tree = parse(statement[explain.end() :] if explain else statement)
    if tree is None:
        return _everything_named(statements.words(statement), topics)
    selections: dict[str, list[Condition]] = {}
    cluster_tables = set()
    for table in tree.find_all(exp.Table):
        if table.db.lower() == CLUSTER_SCHEMA:
            cluster_tables.add(table.name.lower())
        elif (topic := _topic_of(table, topics)) is not None:
            _check_usage(tree, table, topic)
            selections.setdefault(topic, []).append(_selection(table, evaluate))
    if len({topic.lower() for topic in selections}) < len(selections):
        raise Failure(
            "SQL cannot distinguish topics whose names differ only in case.", "Use only one of them per statement."
        )
    needs_only_types = isinstance(tree, exp.Describe) or (explain is not None and not explain[1])
    return Needs(
        {topic: AnyOf(tuple(parts)) for topic, parts in selections.items()},
        frozenset(cluster_tables),
        _used_columns(tree),
        0 if needs_only_types else None if explain else _row_limit(tree),
        field_usage.of_statement(tree),
    )


def parse(statement: str) -> exp.Expr | None:
    """Parse a statement with sqlglot. Returns None for syntax that only DuckDB knows."""
    try:
        tree = sqlglot.parse_one(statement, dialect="duckdb")
    except sqlglot.errors.SqlglotError, RecursionError:
        return None
    return None if isinstance(tree, exp.Command) else tree


def _everything_named(words: list[str], topics: Collection[str]) -> Needs:
    """Return the topics and columns to read for a statement that sqlglot cannot parse. Any word may be a table name."""
    lower_words = [word.lower() for word in words]
    named_topics = filter(None, (_find_topic(word, topics) for word in words))
    return Needs(
        dict.fromkeys(named_topics, EVERY_RECORD),
        frozenset(name for schema, name in zip(lower_words, lower_words[2:], strict=False) if schema == CLUSTER_SCHEMA),
        dict.fromkeys([*COLUMNS, *(name for name in EXACT_COLUMNS if name in lower_words)]),
        usage=FieldUsage(frozenset(lower_words)),
    )


def _find_topic(name: str, topics: Collection[str]) -> str | None:
    """Return the topic with this name, or None. As with other SQL names, the case may differ."""
    return name if name in topics else min((topic for topic in topics if topic.lower() == name.lower()), default=None)


def _topic_of(table: exp.Table, topics: Collection[str]) -> str | None:
    """Return the topic that a table refers to.

    Return None for a function, a table that the statement defines, or any other non-topic.
    """
    if table.db or not isinstance(table.this, exp.Identifier):
        return None
    parent = table.parent.parent if isinstance(table.parent, exp.Schema) else table.parent
    if isinstance(parent, exp.Create | exp.Drop):
        return None
    inner: exp.Expr = table
    while (outer := inner.parent) is not None:
        # In WITH, only the earlier definitions are visible.
        if isinstance(outer, exp.With):
            definitions = outer.expressions[: inner.index]
        else:
            definitions = outer.ctes if isinstance(outer, exp.Query) and not isinstance(inner, exp.With) else []
        if any(definition.alias.lower() == table.name.lower() for definition in definitions):
            return None
        inner = outer
    return _find_topic(table.name, topics)


def _check_usage(tree: exp.Expr, table: exp.Table, topic: str) -> None:
    is_copy_into = isinstance(tree, exp.Copy) and tree.args.get("kind")
    changes_table = is_copy_into or isinstance(tree, exp.Insert | exp.Update | exp.Delete | exp.Alter | exp.Merge)
    if isinstance(tree, exp.TruncateTable) or (changes_table and tree.this.find(exp.Table) is table):
        raise Failure(f"kcli sql only reads topics: it cannot change {topic}.")
    if isinstance(tree, exp.Create) and tree.kind != "TABLE":
        raise Failure(
            f"A view or macro cannot use the topic {topic}: topics are read again for each statement.",
            "Use CREATE TABLE ... AS SELECT to keep records for later statements.",
        )


def _selection(table: exp.Table, evaluate: Evaluate) -> Condition:
    """Return the record filter that the enclosing SELECT's WHERE clause implies for a topic.

    Return EVERY_RECORD if no filter is safe.
    """
    select = table.parent
    while isinstance(select, exp.From | exp.Join | exp.Table):
        select = select.parent
    if not isinstance(select, exp.Select) or not select.args.get("where"):
        return EVERY_RECORD
    has_special_join = any(map(_is_special_join, select.find_all(exp.Join)))
    if has_special_join or table.alias_column_names or select.find(exp.TableSample, exp.Pivot):
        return EVERY_RECORD
    return conditions.parse(select.args["where"].this, partial(_column_of, table), evaluate)


def _is_special_join(join: exp.Join) -> bool:
    """Return whether a join makes it unsafe to apply the WHERE clause while reading a topic.

    In such a join, the skipped records would affect other rows, or column names are ambiguous.
    """
    return bool(join.method or join.args.get("using")) or join.kind in ("SEMI", "ANTI")  # method: ASOF, NATURAL ...


def _column_of(table: exp.Table, node: exp.Expr) -> str | None:
    is_of_table = (
        isinstance(node, exp.Column) and not node.db and node.table.lower() in ("", table.alias_or_name.lower())
    )
    return node.name.lower() if is_of_table else None


def _used_columns(tree: exp.Expr) -> Columns:
    fields_by_column: dict[str, list[str | None]] = {}
    for identifier in tree.find_all(exp.Identifier):
        if (column := identifier.name.lower()) in (*COLUMNS, *EXACT_COLUMNS):
            fields_by_column.setdefault(column, []).append(_field_after(identifier))
    columns = {
        column: None if None in fields else frozenset(filter(None, fields))
        for column, fields in fields_by_column.items()
    }
    return columns | dict.fromkeys(COLUMNS) if _uses_whole_rows(tree) else columns


def _field_after(identifier: exp.Identifier) -> str | None:
    """Return the field after an identifier: `status` for `value` in `orders.value.status.code`."""
    parts = identifier.parent.parts if isinstance(identifier.parent, exp.Column) else []
    return next((part.name for before, part in pairwise(parts) if before is identifier), None)


def _uses_whole_rows(tree: exp.Expr) -> bool:
    """Whether the statement may use columns that it does not name."""
    tables = [table for table in tree.find_all(exp.Table) if not isinstance(table.parent, exp.Create)]
    table_names = {table.alias_or_name.lower() for table in tables}
    return (
        any(not isinstance(star.parent, exp.Count) for star in tree.find_all(exp.Star))
        or tree.find(exp.Columns, exp.PositionalColumn, exp.Pivot) is not None
        or any(table.alias_column_names or not isinstance(table.parent, exp.From | exp.Join) for table in tables)
        or any(join.method == "NATURAL" for join in tree.find_all(exp.Join))
        or any(column.name.lower() in table_names for column in tree.find_all(exp.Column))
    )


def _row_limit(tree: exp.Expr) -> int | None:
    """Return the LIMIT of a query for which any matching records will do, or None.

    The query may still be an aggregate.
    """
    if not isinstance(tree, exp.Select) or any(value and part not in ROW_BY_ROW for part, value in tree.args.items()):
        return None
    if len(list(tree.find_all(exp.Query, exp.Table, exp.Window, exp.TableSample, exp.Pivot))) != 2:  # itself, a table
        return None
    limit = tree.args.get("limit")
    is_number = isinstance(limit, exp.Limit) and limit.expression.is_int and not limit.args.get("limit_options")
    return int(limit.expression.to_py()) if limit and is_number else None
