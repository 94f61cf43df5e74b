"""JSON text to values and back, without losing digits of long numbers."""

import json
from collections.abc import Collection, Sequence
from typing import Any, NamedTuple

import orjson

from kcli.text.json_value import JsonValue
from kcli_protocol.records.line_kernel import has_digit_run

_LONG_NUMBER_SIZE = 16  # a number of this many characters may not fit in a double
_EXACT_TYPES = frozenset({str, int, bool, type(None)})  # orjson returns a float for an integer of more than 64 bits


class LongFraction(float):
    """A float that keeps its original JSON text, so that digits beyond a double's precision are not lost."""

    text: str

    def __new__(cls, text: str) -> LongFraction:
        number = super().__new__(cls, text)
        number.text = text
        return number


def loads(text: bytes) -> JsonValue:
    """Parse JSON without rounding long numbers. Raises ValueError."""
    return _without_rounding(text, orjson.loads(text))  # also the stricter of the two parsers


class Objects(NamedTuple):
    """Parsed JSON objects. `names` has the names of all their fields, and a column has None for a missing field."""

    objects: list[dict[str, JsonValue]]
    names: set[str]
    columns: dict[str, list[Any]]


def load_objects(texts: Sequence[bytes], column_names: Collection[str]) -> Objects:
    """Parse many JSON objects. Long numbers are exact in the fields of `column_names`. Raises ValueError.

    Usually, the types of a column show that it has no long number, or one search of all texts does.
    """
    objects = list(map(orjson.loads, texts))
    if {*map(type, objects)} != {dict}:
        raise ValueError("a text is not a JSON object")
    names = set[str]().union(*objects)
    columns = {name: _column(objects, name) for name in names.intersection(column_names)}
    if not all(map(_is_exact, columns.values())) and has_long_number(b"\n".join(texts)):
        objects = list(map(_without_rounding, texts, objects, strict=True))
        columns = {name: _column(objects, name) for name in columns}
    return Objects(objects, names, columns)


def _column(objects: Sequence[dict[str, JsonValue]], name: str) -> list[Any]:
    return [fields.get(name) for fields in objects]


def _is_exact(column: list[Any]) -> bool:
    return _EXACT_TYPES.issuperset(map(type, column)) or (column[0] == [] and column.count([]) == len(column))


def _without_rounding(text: bytes, value: JsonValue) -> JsonValue:
    """Return the value that orjson has made of a text, or parse the text again if a number may be rounded."""
    if isinstance(value, dict) and _EXACT_TYPES.issuperset(map(type, value.values())):
        return value
    if has_long_number(text):
        try:
            value = json.loads(text, parse_float=_fraction)
        except RecursionError as error:
            raise ValueError("it is nested too deeply") from error
    return value


def has_long_number(text: bytes) -> bool:
    """Return whether JSON text may have a number with more digits than a double."""
    return has_digit_run(text, _LONG_NUMBER_SIZE)


def dumps(value: JsonValue) -> bytes:
    """Compact JSON in UTF-8. Raises RecursionError."""
    try:
        return orjson.dumps(value, default=_original_text)
    except orjson.JSONEncodeError:  # an integer of more than 64 bits, or more than 255 levels
        return _text(value).encode(errors="backslashreplace")


def dump_all(values: Sequence[JsonValue]) -> list[bytes]:
    """Return the result of `dumps` for each value."""
    try:
        # Each result of orjson occupies 4 KB. Cutting off the line feed copies it, so the next can reuse that memory.
        return [orjson.dumps(value, None, orjson.OPT_APPEND_NEWLINE)[:-1] for value in values]
    except orjson.JSONEncodeError:
        return list(map(dumps, values))


def _text(value: JsonValue) -> str:
    if isinstance(value, dict):
        return "{" + ",".join(map("{}:{}".format, map(_text, value), map(_text, value.values()), strict=False)) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_text, value)) + "]"
    return value.text if isinstance(value, LongFraction) else json.dumps(value, ensure_ascii=False)


def _fraction(text: str) -> float:
    return float(text) if repr(float(text)) == text else LongFraction(text)


def _original_text(number: object) -> orjson.Fragment:
    if not isinstance(number, LongFraction):
        raise TypeError(f"{type(number).__name__} is not a JSON value")
    return orjson.Fragment(number.text)
