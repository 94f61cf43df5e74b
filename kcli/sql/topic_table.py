"""A topic as a table of DuckDB: its records are stored as they arrive, and a view gives keys and values their types.

The types come from the schemas and from all records that were read, so no field is lost because it appears late.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

import duckdb
import orjson
import pyarrow

from kcli.errors import Failure
from kcli.sql import stored_columns
from kcli.sql.column_types import Contents, TypeChooser, Typing, may_have_numbers
from kcli.sql.database import is_in_transaction
from kcli.sql.declared_types import TEXT, Decimal, Declared
from kcli.sql.field_usage import PARTS, refers_to
from kcli.sql.plan import COLUMNS, EXACT_COLUMNS, EXPLAIN, Columns
from kcli.sql.record_columns import to_arrow
from kcli.sql.statements import literal, quote
from kcli.sql.stored_values import StoredValues
from kcli.text.units import count_of


class TypedColumn(NamedTuple):
    """The SQL expression for the key or value column of a topic's view, with warnings about the column's type."""

    expression: str
    warnings: Sequence[str] = ()


class TopicTable:
    """The records of one topic for one statement, with the columns that it uses. `drop` frees them.

    definition  the columns of the view, as of the last `publish`
    """

    def __init__(self, database: duckdb.DuckDBPyConnection, topic: str, columns: Columns) -> None:
        self._database, self._topic = database, topic
        self.columns = [name for name in (*COLUMNS, *EXACT_COLUMNS) if name in columns] or ["partition"]
        self._fields = {name: columns.get(name) for name in self.columns}
        # An attempt to select fields may fail, which would abort a transaction of the user.
        self._may_select_fields = any(self._fields.values()) and not is_in_transaction(database)
        self._stored = quote(f"records of {topic}")  # no topic has such a name
        self._values: dict[str, StoredValues] = {}
        self.definition = ""
        no_records = to_arrow(dict.fromkeys(self.columns, ()))
        self._insert(f"CREATE OR REPLACE TEMP TABLE {self._stored} AS", no_records, self._fields)

    def append(self, records: pyarrow.Table, *, has_maps: bool = False) -> None:
        """Insert records into the topic's DuckDB table, if possible with only the JSON fields that the query uses.

        has_maps  a schema declares keys or values to be maps, whose type depends on all their entries
        """
        self._values.clear()
        action = f"INSERT INTO {self._stored}"
        if self._may_select_fields and not has_maps:
            # If an object is not valid JSON, all of these records are stored whole.
            with suppress(duckdb.InvalidInputException):
                self._insert(action, records, self._fields)
                return
        self._insert(action, records, dict.fromkeys(self.columns))

    def publish(self, typing: Typing, declared: Mapping[str, Declared]) -> list[str]:
        """Create a SQL view, named after the topic, over the records loaded so far. Return warnings for the user.

        declared  what the schemas say about keys and values
        raises    Failure if the statement would compare numbers as strings
        """
        columns = {
            name: self._typed(name, typing, declared.get(name, [])) if name in PARTS else TypedColumn(quote(name))
            for name in self.columns
        }
        self.definition = ", ".join(f"{column.expression} AS {quote(name)}" for name, column in columns.items())
        self._database.execute(
            f"CREATE OR REPLACE TEMP VIEW {quote(self._topic)} AS SELECT {self.definition} FROM {self._stored}"
        )
        return [warning for column in columns.values() for warning in column.warnings]

    def drop(self) -> None:
        self._database.execute(f"DROP VIEW IF EXISTS temp.{quote(self._topic)}; DROP TABLE temp.{self._stored}")

    def _insert(self, action: str, records: pyarrow.Table, columns: Columns) -> None:
        self._database.register("new records", records)
        try:
            self._database.execute(f"{action} {stored_columns.select(quote('new records'), columns)}")
        finally:
            self._database.unregister("new records")

    def _typed(self, part: str, typing: Typing, declared: Declared) -> TypedColumn:
        text, binary, is_document = f"{part}_text", f"{part}_binary", f"{part}_is_document"
        counts = f"count(*) FILTER ({is_document}), count({text}) FILTER (NOT {is_document}), count({binary})"
        contents = Contents(*self._count(counts))
        if not any(contents) and (typing.is_plain or not declared):
            # Every field of it is NULL, too.
            return TypedColumn("NULL")
        is_scalar = [isinstance(alternative, str | Decimal) for alternative in declared]
        declares_fields = bool(declared) and not any(is_scalar) and not typing.is_plain
        has_fields = declares_fields and (contents.documents > 0 or not any(contents))
        if contents.is_binary and not has_fields:
            return TypedColumn(f"coalesce({binary}, encode({text}))")
        any_text = f"coalesce({text}, {binary}::VARCHAR)"
        if not (contents.is_nested or has_fields):
            values = self._stored_values(f"to_json({any_text})")
            chooser = TypeChooser(self._topic, part, values, typing)
            sql_type = chooser.of_texts(declared if any(is_scalar) else [])
            return TypedColumn(any_text if sql_type == TEXT else _converted(values, sql_type), chooser.warnings)
        misfits = contents.texts + contents.binaries
        values = self._stored_values(f"(CASE WHEN {is_document} THEN {text} END)")
        if misfits and not typing.usage.may_need_fields:
            is_compared = any(refers_to(reference, (part,)) for reference in typing.usage.compared)
            if is_compared and may_have_numbers(values.structure(())):
                raise Failure(
                    f"{part} of {self._topic} has mixed types, so SQL would compare its numbers as strings.",
                    f"Name the fields to compare, as in {part}.FIELD, or use {part}::VARCHAR to compare strings.",
                )
            warning = f"{part} of {self._topic} is not always a JSON object or array, so its type is JSON."
            return TypedColumn(f"CASE WHEN {is_document} THEN json({text}) ELSE to_json({any_text}) END", [warning])
        chooser = TypeChooser(self._topic, part, values, typing)
        expression = _converted(values, chooser.of_documents(declared, self._fields[part]))
        if misfits:
            chooser.warnings.append(
                f"{part} is NULL for {count_of(misfits, 'record')} of {self._topic} without a JSON object or array. "
                f"The column {part}_bytes has the bytes."
            )
        return TypedColumn(expression, chooser.warnings)

    def _stored_values(self, document: str) -> StoredValues:
        """Return the cached StoredValues for the SQL expression `document`; appending records clears the cache."""
        return self._values.setdefault(document, StoredValues(self._database, self._stored, document))

    def _count(self, aggregates: str) -> tuple[int, ...]:
        return tuple(self._database.execute(f"SELECT {aggregates} FROM {self._stored}").fetchall()[0])


def publish_for(
    database: duckdb.DuckDBPyConnection,
    statement: str,
    tables: Mapping[str, TopicTable],
    declared: Mapping[str, Mapping[str, Declared]],
    typing: Typing,
) -> list[str]:
    """Create each topic's view, with column types that suit `statement`. Return warnings for the user. Raises Failure.

    declared  the types that the schemas declare, by topic and then by "key" or "value"
    """

    def publish(typing: Typing) -> list[str]:
        return [warning for topic, table in tables.items() for warning in table.publish(typing, declared[topic])]

    if not typing.usage.compared and not any(any(parts.values()) for parts in declared.values()):
        return publish(typing)
    # A field that is converted to a string in one place may have to be a timestamp in another.
    without_texts = typing._replace(usage=typing.usage._replace(as_text=frozenset()))
    for candidate in dict.fromkeys((typing, without_texts, typing._replace(is_plain=True))):
        warnings = publish(candidate)
        if _fits_types(database, statement):
            return warnings
    # The error of the statement will name the types that DESCRIBE shows.
    return publish(without_texts)


def _fits_types(database: duckdb.DuckDBPyConnection, statement: str) -> bool:
    """Whether the fields that a statement names exist, with types that its functions accept."""
    explain = EXPLAIN.match(statement)
    try:
        database.execute(f"EXPLAIN {statement[explain.end() if explain else 0 :]}")
    except duckdb.Error as error:
        # The statement reports other errors when it runs.
        return not isinstance(error, duckdb.BinderException)
    return True


def _converted(values: StoredValues, sql_type: str) -> str:
    return f"json_transform({values.document}, {literal(orjson.dumps(sql_type).decode())})"
