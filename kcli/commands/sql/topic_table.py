"""A topic as a table of DuckDB: its records are stored as they arrive, and a view gives keys and values their types.

The types come from all records that were read, so no field is lost because it appears late.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import duckdb
import orjson
import pyarrow

from kcli.commands.sql import column_types
from kcli.commands.sql.column_types import Contents, Structure
from kcli.commands.sql.plan import COLUMNS, EXACT_COLUMNS, Columns
from kcli.commands.sql.statements import literal, quote
from kcli.render.units import count_of

PARTS = ("key", "value")
HUGE_NUMBER = r"[:,\[]\s*(9[2-9]\d{17}|\d{20})"  # from 2 ** 63 on, and a little below
MAX_TIMESTAMP_MS = 9 * 10**15  # SQL has no later times; some producers write nanoseconds by mistake
HEADER = pyarrow.struct([("name", pyarrow.string()), ("value", pyarrow.binary())])
ARROW_TYPES = {
    "partition": pyarrow.int32(),
    "offset": pyarrow.int64(),
    "timestamp": pyarrow.int64(),
    "key": pyarrow.large_binary(),
    "value": pyarrow.large_binary(),
    "headers": pyarrow.map_(pyarrow.string(), pyarrow.string()),
    "key_bytes": pyarrow.large_binary(),
    "value_bytes": pyarrow.large_binary(),
    "header_list": pyarrow.list_(HEADER),
}


class TypedColumn(NamedTuple):
    """The expression of a key or value in the view. misfits: the records for which it is NULL, as they are not JSON"""

    expression: str
    misfits: int = 0


class TopicTable:
    """The records of one topic for one statement, with the columns that it uses. `drop` frees them."""

    def __init__(self, database: duckdb.DuckDBPyConnection, topic: str, columns: Columns) -> None:
        self._database, self._topic, self._fields = database, topic, columns
        self.columns = [name for name in (*COLUMNS, *EXACT_COLUMNS) if name in columns] or ["partition"]
        self._stored = quote(f"records of {topic}")  # no topic has such a name
        self._insert(f"CREATE OR REPLACE TEMP TABLE {self._stored} AS", [[] for _ in self.columns])

    def append(self, values: Sequence[Sequence[object]]) -> None:
        """Add records: a list of values for each of `columns`."""
        self._insert(f"INSERT INTO {self._stored}", values)

    def publish(self) -> list[str]:
        """Create the view with the topic's name over the records so far; returns warnings for the user."""
        columns = {name: self._typed(name) if name in PARTS else TypedColumn(quote(name)) for name in self.columns}
        expressions = ", ".join(f"{column.expression} AS {quote(name)}" for name, column in columns.items())
        self._database.execute(
            f"CREATE OR REPLACE TEMP VIEW {quote(self._topic)} AS SELECT {expressions} FROM {self._stored}"
        )
        return [
            f"{name} is NULL for {count_of(column.misfits, 'record')} of {self._topic} without a JSON object or "
            f"array. The column {name}_bytes has the bytes."
            for name, column in columns.items()
            if column.misfits
        ]

    def drop(self) -> None:
        self._database.execute(f"DROP VIEW IF EXISTS temp.{quote(self._topic)}; DROP TABLE temp.{self._stored}")

    def _insert(self, action: str, values: Sequence[Sequence[object]]) -> None:
        arrays = [pyarrow.array(column, ARROW_TYPES[name]) for name, column in zip(self.columns, values, strict=True)]
        expressions = ", ".join(map(_stored_columns, self.columns))
        self._database.register("new records", pyarrow.table(arrays, names=self.columns))
        try:
            self._database.execute(f'{action} SELECT {expressions} FROM "new records"')
        finally:
            self._database.unregister("new records")

    def _typed(self, part: str) -> TypedColumn:
        text, binary, is_document = f"{part}_text", f"{part}_binary", f"{part}_is_document"
        counts = f"count(*) FILTER ({is_document}), count({text}) FILTER (NOT {is_document}), count({binary})"
        contents = Contents(*self._count(counts))
        if not any(contents):
            return TypedColumn("NULL")  # every field of it is NULL, too
        if contents.is_binary:
            return TypedColumn(f"coalesce({binary}, encode({text}))")
        if not contents.is_nested:
            return TypedColumn(f"coalesce({text}, {binary}::VARCHAR)")
        document = f"CASE WHEN {is_document} THEN {text} END"
        structure = orjson.dumps(self._structure(document, self._fields[part])).decode()
        return TypedColumn(f"json_transform({document}, {literal(structure)})", contents.texts + contents.binaries)

    def _structure(self, document: str, fields: Iterable[str] | None) -> Structure:
        """The types of these fields, which is several times as fast as finding those of all."""
        structure: Structure = {name: self._structure_of(f"{document}->{_pointer(name)}") for name in fields or ()}
        if not column_types.has_all_fields(structure):  # with all fields, DuckDB finds the name or suggests another
            structure = self._structure_of(document)
        huge_numbers = f"count(*) FILTER (regexp_matches({document}, {literal(HUGE_NUMBER)}))"
        has_integers = any(name in str(structure) for name in column_types.WIDE_INTEGERS)
        has_huge_numbers = has_integers and self._count(huge_numbers) != (0,)
        return column_types.usable_structure(structure, has_huge_numbers=has_huge_numbers)

    def _structure_of(self, expression: str) -> Structure:
        """json_group_structure needs memory for each row, so it gets only one example of each structure."""
        ((text,),) = self._database.execute(f"""
            SELECT json_group_structure(example) FROM (
                SELECT any_value(document) AS example FROM (SELECT ({expression})::JSON AS document FROM {self._stored})
                GROUP BY json_structure(document)
            )
        """).fetchall()
        structure: Structure = column_types.UNKNOWN if text is None else orjson.loads(text)
        return structure

    def _count(self, aggregates: str) -> tuple[int, ...]:
        return tuple(self._database.execute(f"SELECT {aggregates} FROM {self._stored}").fetchall()[0])


def _stored_columns(name: str) -> str:
    if name == "timestamp":
        return f"CASE WHEN {name} BETWEEN 0 AND {MAX_TIMESTAMP_MS} THEN make_timestamptz({name} * 1000) END AS {name}"
    return _stored_part(name) if name in PARTS else quote(name)


def _stored_part(part: str) -> str:
    """Keys and values are stored as text, or else as bytes. Numbers and Avro have zero bytes, which no text has."""
    decoded = f"decode({part}, 'replace')"
    return f"""
        CASE WHEN encode({decoded}) = {part} AND NOT contains({decoded}, chr(0)) THEN {decoded} END AS {part}_text,
        CASE WHEN {part}_text IS NULL THEN {part} END AS {part}_binary,
        regexp_matches({part}_text, '^\\s*[[{{]') AND json_valid({part}_text) AS {part}_is_document
    """


def _pointer(field: str) -> str:
    """Source: RFC 6901."""
    return literal("/" + field.replace("~", "~0").replace("/", "~1"))
