"""DuckDB queries about the structure and contents of the keys or values that a statement has read."""

import enum
import re
from typing import Any, NamedTuple

import duckdb
import orjson

from kcli.sql.statements import literal

# Anything nested deeper in a record stays JSON.
MAX_DEPTH = 40
# The type of a field that no record has a value for.
UNKNOWN = "NULL"
NUMBER = r"-?(\d+)(?:\.(\d*?)0*)?(?:[eE]([-+]?\d{1,4}))?"
# Matches integers from slightly below 2 ** 63 upward.
HUGE_NUMBER = r"[:,\[]\s*(9[2-9]\d{17}|\d{20})"
_STRUCTURE_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|.', re.DOTALL)

# A type as DuckDB's json_structure writes it: a name, a list of one type, or the types of an object's fields.
Structure = str | list["Structure"] | dict[str, "Structure"]


class Every(enum.Enum):
    """A wildcard in a JSON path: every item of an array, or every value of a map."""

    ITEM = "$[*]"
    ENTRY = "$.*"


Path = tuple[str | Every, ...]


class Survey(NamedTuple):
    """Statistics about the non-null values of a field.

    nested               how many values are objects or arrays
    numbers              how many values are JSON numbers
    finite, not_finite   how many are numbers or numeric strings; NaN and the infinities are always strings
    whole_digits, scale  the maximum number of digits before and after the decimal point
    """

    values: int
    empty_objects: int
    nested: int
    numbers: int
    finite: int
    not_finite: int
    whole_digits: int
    scale: int


class StoredValues:
    """Inspects the JSON record keys or values in a DuckDB table, and caches the query results.

    The table must not change afterwards. `document` is the SQL expression for a row's JSON.
    """

    def __init__(self, database: duckdb.DuckDBPyConnection, table: str, document: str) -> None:
        self._database, self._table, self.document = database, table, document
        self._results: dict[str, tuple[Any, ...]] = {}

    def structure(self, path: Path) -> Structure:
        """Return the combined JSON structure (field names and types) of the values at `path`.

        DuckDB's json_group_structure needs memory per row, so it is given only one value per distinct structure.
        """
        by_structure = f"SELECT any_value(item) AS item FROM ({self._items(path)}) GROUP BY json_structure(item)"
        examples = self._scalar_examples(path) or by_structure
        (text,) = self._query(f"SELECT json_group_structure(item) FROM ({examples})")
        structure: Structure = UNKNOWN if text is None else orjson.loads(_cut_at_depth(text, MAX_DEPTH - len(path)))
        return structure

    def _scalar_examples(self, path: Path) -> str | None:
        """Return SQL that selects one example per JSON type of a top-level field.

        Return None unless all the field's values are scalars.

        This is faster than grouping the values by structure.
        """
        if len(path) != 1 or not isinstance(field := path[0], str):
            return None
        by_type = f"""
            SELECT json_type({self.document}, {json_pointer(field)}) AS kind, any_value({self.document}) AS example
            FROM {self._table} GROUP BY kind
        """
        kinds, examples = self._query(f"SELECT list(kind), list(example->{json_pointer(field)}) FROM ({by_type})")
        if not kinds or {"OBJECT", "ARRAY"} & {*kinds}:
            return None
        return f"SELECT unnest([{', '.join(literal(example or 'null') for example in examples)}])::JSON AS item"

    def survey(self, path: Path) -> Survey:
        parts = f"regexp_extract(text, '^{NUMBER}$', ['whole', 'fraction', 'exponent'])"
        exponent = "coalesce(TRY_CAST(parts.exponent AS INTEGER), 0)"
        return Survey(
            *self._query(f"""
                SELECT count(text), count(*) FILTER (kind = 'OBJECT' AND text = '{{}}'),
                    count(*) FILTER (kind IN ('OBJECT', 'ARRAY')),
                    count(*) FILTER (kind IN ('BIGINT', 'UBIGINT', 'DOUBLE')), count(*) FILTER (parts.whole <> ''),
                    count(*) FILTER (text IN ('NaN', 'Infinity', '-Infinity')),
                    greatest(max(length(ltrim(parts.whole, '0')) + {exponent}), 0),
                    greatest(max(length(parts.fraction) - {exponent}), 0)
                FROM (SELECT item->>'$' AS text, json_type(item) AS kind, {parts} AS parts FROM ({self._items(path)}))
            """)
        )

    def misfits(self, path: Path, sql_type: str) -> int:
        """Return how many JSON values at `path` cannot be cast to `sql_type`."""
        texts = f"SELECT item->>'$' AS text FROM ({self._items(path)})"
        return int(self._query(f"SELECT count(text) - count(TRY_CAST(text AS {sql_type})) FROM ({texts})")[0])

    def convertible_to_numbers(self, path: Path) -> int:
        """Return how many values at `path` a numeric column would hold. DuckDB also converts true and "0x1" to 1."""
        number = """coalesce(json_transform(item, '"DOUBLE"'), json_transform(item, '"BIGINT"'))"""
        return int(self._query(f"SELECT count({number}) FROM ({self._items(path)})")[0])

    def has_huge_integers(self) -> bool:
        """Return whether any record may contain a number too large for BIGINT.

        This regex scan is faster than `misfits`.
        """
        matches = f"regexp_matches({self.document}, {literal(HUGE_NUMBER)})"
        return bool(self._query(f"SELECT bool_or({matches}) FROM {self._table}")[0])

    def has_long_integers(self, path: Path) -> bool:
        """Return whether a value at `path` is an integer that a DOUBLE may round. A quick scan rules that out first."""
        if not self._query(rf"SELECT bool_or(regexp_matches({self.document}, '[^.\d]\d{{16}}')) FROM {self._table}")[0]:
            return False
        is_long = r"regexp_matches(item::VARCHAR, '^-?\d{16,}$')"
        return bool(self._query(f"SELECT bool_or({is_long}) FROM ({self._items(path)})")[0])

    def has_nanoseconds(self, path: Path) -> bool:
        matches = r"regexp_matches(item->>'$', '\.\d{6}0*[1-9]')"
        return bool(self._query(f"SELECT bool_or({matches}) FROM ({self._items(path)})")[0])

    def _items(self, path: Path) -> str:
        """Return a SQL query that selects the JSON values at `path` as the column `item`."""
        expression, rows = self.document, self._table
        for step in path:
            if isinstance(step, Every):
                expression, rows = "item", f"(SELECT unnest({expression}->'{step.value}') AS item FROM {rows})"
            else:
                expression = f"({expression}->{json_pointer(step)})"
        return f"SELECT {expression}::JSON AS item FROM {rows}"

    def _query(self, query: str) -> tuple[Any, ...]:
        if query not in self._results:
            (self._results[query],) = self._database.execute(query).fetchall()
        return self._results[query]


def json_pointer(field: str) -> str:
    """Return the JSON Pointer to a top-level field, as a SQL literal. Source: RFC 6901."""
    return literal("/" + field.replace("~", "~0").replace("/", "~1"))


def _cut_at_depth(structure: str, max_depth: int) -> str:
    """Return a JSON structure in which arrays and objects deeper than `max_depth` are replaced with the type JSON."""
    if structure.count("[") + structure.count("{") <= max_depth:
        return structure
    pieces, depth = [], 0
    for token in _STRUCTURE_TOKEN.findall(structure):
        is_opening = token in ("[", "{")
        depth += is_opening
        if depth <= max_depth:
            pieces.append(token)
        elif is_opening and depth == max_depth + 1:
            pieces.append('"JSON"')
        depth -= token in ("]", "}")
    return "".join(pieces)
