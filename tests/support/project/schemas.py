"""Validates documents against the JSON schemas, and formats the schemas."""

import json
from functools import cache
from typing import Any

import jsonschema

WIDTH = 120


def validate(document: Any, schema: Any) -> None:
    """Validate like `jsonschema.validate`, but check the schema itself only once, since that is most of the work."""
    _validator(json.dumps(schema)).validate(document)


@cache
def _validator(schema_text: str) -> Any:
    schema = json.loads(schema_text)
    validator_class = jsonschema.validators.validator_for(schema)
    validator_class.check_schema(schema)
    return validator_class(schema)


def format_schema(schema: Any) -> str:
    """Format a JSON schema with each property on its own line, and short keywords sharing a line."""
    return _format(schema, 0, 0) + "\n"


def _format(value: Any, indent: int, used: int, key: str = "") -> str:
    """Format `value`, breaking it into lines if it does not fit after the `used` characters that precede it.

    key  the key whose value this is
    """
    line = _in_one_line(value)
    if not isinstance(value, dict | list) or not value or indent + used + len(line) <= WIDTH:
        return line
    if isinstance(value, dict):
        parts = [f"{json.dumps(k)}: {_format(v, indent + 2, len(k) + 5, k)}" for k, v in value.items()]
    else:
        parts = [_format(item, indent + 2, 1) for item in value]
    if indent and key not in ("properties", "$defs"):
        parts = _share_lines(parts, WIDTH - indent - 3)
    margin = "\n" + " " * (indent + 2)
    first, last = "{}" if isinstance(value, dict) else "[]"
    return first + margin + f",{margin}".join(parts) + "\n" + " " * indent + last


def _share_lines(parts: list[str], width: int) -> list[str]:
    lines: list[str] = []
    for part in parts:
        if lines and "\n" not in lines[-1] + part and len(lines[-1]) + len(part) + 2 <= width:
            lines[-1] += f", {part}"
        else:
            lines.append(part)
    return lines


def _in_one_line(value: Any) -> str:
    if isinstance(value, dict) and value:
        return "{ " + ", ".join(f"{json.dumps(k)}: {_in_one_line(v)}" for k, v in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(_in_one_line, value)) + "]"
    return json.dumps(value, ensure_ascii=False)
