"""Validates documents against the JSON schemas, and formats the schemas."""

import json
import shlex
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any

import click
import jsonschema

from tests.support import ROOT
from tests.support.running.parsing import parse
from tools.reference import command_contexts

WIDTH = 120
OUTPUT = ROOT / "schemas/output"
GROUP_TOOLS = ("consumer-groups", "share-groups", "streams-groups")


def validate(document: Any, schema: Any) -> None:
    """Validate like `jsonschema.validate`, but check the schema itself only once, since that is most of the work."""
    _validator(json.dumps(schema)).validate(document)


def validate_output(words: Sequence[str], out: str) -> None:
    """If the line printed a JSON report, validate it against the schema of its command, and the part of its action."""
    if not (out.startswith("{\n") and any("json" in word for word in words)):
        return
    parsed = parse(shlex.join(words))
    if parsed.values.get("output") != "json":
        return
    document = json.loads(out)
    name = command_names()[parsed.command]
    # These run the tool of the group's type, and print its output.
    tools = GROUP_TOOLS if name in ("groups reset", "groups delete") else [name]
    schemas = [*map(output_schema, tools)]
    schema = next((schema for schema in schemas if _validator(json.dumps(schema)).is_valid(document)), schemas[0])
    validate(document, schema)
    is_plain_dry_run = "dryRun" in schema.get("$defs", ()) and "wouldChange" in document
    if (action := parsed.values.get("action")) in parsed.command.actions and not is_plain_dry_run:
        part = {"$ref": f"#{parsed.command.actions[action].schema}"}
        _validator(json.dumps(schema)).evolve(schema=part).validate(document)


def output_schema(name: str) -> Any:
    """Return the schema of a command, such as "acls check". Few subcommands have one of their own."""
    paths = (OUTPUT / f"{'-'.join(name.split()[:count])}.schema.json" for count in (2, 1))
    return json.loads(next(filter(Path.exists, paths)).read_text())


@cache
def command_names() -> dict[click.Command, str]:
    return {context.command: name for name, context in command_contexts()}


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
