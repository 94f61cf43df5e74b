"""The form in which records are stored for a statement.

A key or value becomes three columns: PART_text, or else PART_binary, and PART_is_document for JSON objects and arrays.

Inferring the types and running the statement both parse the stored JSON. So an object that has values for all the
fields that the statement uses is stored with only those fields. Other objects stay whole: a name that no record has may
be mistyped or in another case, and then all names are needed.
"""

from collections.abc import Collection

import orjson

from kcli.sql.field_usage import PARTS
from kcli.sql.plan import Columns
from kcli.sql.statements import literal
from kcli.sql.stored_values import json_pointer

MAX_TIMESTAMP_MS = 9 * 10**15  # SQL has no later times; some producers write nanoseconds by mistake
AS_TIME = f"CASE WHEN timestamp BETWEEN 0 AND {MAX_TIMESTAMP_MS} THEN make_timestamptz(timestamp * 1000) END"
IS_DOCUMENT = r"""
    CASE WHEN starts_with(text, '{') THEN true ELSE regexp_matches(text, '^\s*[[{]') END AND json_valid(text)
"""


def select(table: str, columns: Columns) -> str:
    """Return the SQL query that converts the raw records in `table` to the columns that DuckDB stores.

    If `columns` selects individual JSON fields, the query fails on invalid JSON.
    """
    steps = [f"* REPLACE ({AS_TIME} AS timestamp)"] if "timestamp" in columns else []
    steps += [step for part in PARTS if part in columns for step in _steps_of_part(part, columns[part])]
    query = f"FROM {table}"
    for step in steps:
        query = f"SELECT {step} FROM ({query})"
    return query


def _steps_of_part(part: str, fields: Collection[str] | None) -> list[str]:
    """Return the SELECT lists, applied in order, that split the key or value column into a text and a binary column.

    Data that contains NUL bytes (numbers, Avro) counts as binary.
    """
    as_text = [
        f"*, decode({part}, 'replace') AS decoded",
        f"*, CASE WHEN encode(decoded) = {part} AND NOT contains(decoded, chr(0)) THEN decoded END AS text",
    ]
    json_steps = _steps_of_fields(fields) if fields else [f"*, {IS_DOCUMENT} AS is_document"]
    stored = f"""
        * EXCLUDE ({part}, decoded, text, is_document), text AS {part}_text,
        CASE WHEN text IS NULL THEN {part} END AS {part}_binary, is_document AS {part}_is_document
    """
    return [*as_text, *json_steps, stored]


def _steps_of_fields(fields: Collection[str]) -> list[str]:
    """Return SELECT lists that reduce the JSON objects in column `text` to `fields`, and add column `is_document`.

    Each object is parsed only once.
    """
    members = {name: f"members[{number}]::VARCHAR" for number, name in enumerate(fields, start=1)}
    has_all = " AND ".join(f"{member} <> 'null'" for member in members.values())
    pairs = ", ',', ".join(f"{literal(orjson.dumps(name).decode())}, ':', {member}" for name, member in members.items())
    pointers = ", ".join(map(json_pointer, members))
    return [
        f"*, CASE WHEN starts_with(text, '{{') THEN json_extract(text, [{pointers}]) END AS members",
        f"""
        * EXCLUDE (text, members), CASE WHEN {has_all} THEN concat('{{', {pairs}, '}}') ELSE text END AS text,
        CASE WHEN members IS NULL THEN {IS_DOCUMENT} ELSE true END AS is_document
        """,
    ]
