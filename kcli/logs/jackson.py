"""Single-line JSON in Jackson's style: uppercase hex in Unicode escapes, and numbers in Double.toString format."""

import re
from typing import Any

from kcli.text import java

_ESCAPE = re.compile(r"\\(?:u[0-9a-f]{4}|.)")


def dumps(value: Any) -> str:
    import orjson

    text = orjson.dumps(_numbers(value)).decode()
    return _ESCAPE.sub(lambda match: f"\\u{match[0][2:].upper()}" if match[0][1] == "u" else match[0], text)


def _numbers(value: Any) -> Any:
    """Recursively replace the floats in `value` so that they serialize to JSON as Java would format them."""
    match value:
        case float():
            import orjson

            return orjson.Fragment(java.number(value))
        case dict():
            return {name: _numbers(item) for name, item in value.items()}
        case list() | tuple():
            return [_numbers(item) for item in value]
    return value
