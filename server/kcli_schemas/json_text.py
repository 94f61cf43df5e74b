"""Reads the text of an Avro or JSON schema."""

import json
import re
from collections.abc import Callable

from kcli_schemas import InvalidSchema

_STRING_OR_COMMENT = re.compile(r'("(?:[^"\\]|\\.)*+"?)|/\*.*?(?:\*/|\Z)|//[^\n]*', re.DOTALL)


def parse(text: str, parse_number: Callable[[str], object] | None = None) -> object:
    """Parse the JSON of a schema. `parse_number` makes the value of a number from its text. Raises InvalidSchema."""
    try:
        return json.loads(
            text.removeprefix("\ufeff"), parse_int=parse_number, parse_float=parse_number, parse_constant=_reject
        )
    except ValueError as error:
        raise InvalidSchema(f"It is not JSON: {error}") from error


def with_shared_definitions(schema: object) -> object:
    """Merge `$defs` and its older name `definitions`, so that a `$ref` resolves under both. Generators mix them up."""
    if not isinstance(schema, dict):
        return schema
    newer, older = (schema.get(keyword, {}) for keyword in ("$defs", "definitions"))
    if not (isinstance(newer, dict) and isinstance(older, dict) and (newer or older)):
        return schema
    return schema | {"$defs": older | newer, "definitions": newer | older}


def without_comments(text: str) -> str:
    """Replace comments, which Avro's Java library allows, with spaces. Line and column numbers are preserved."""
    return _STRING_OR_COMMENT.sub(lambda match: match[1] or re.sub(r"[^\n]", " ", match[0]), text)


def _reject(constant: str) -> None:
    raise ValueError(f"{constant} is not a valid JSON number")
