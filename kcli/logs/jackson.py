"""JSON in one line as Jackson writes it: capitals in `\\u001F`, and numbers as Double.toString has them."""

import re
from typing import Any

from kcli.text import java

_ESCAPE = re.compile(r"\\(?:u[0-9a-f]{4}|.)")


def dumps(value: Any) -> str:
    import orjson

    text = orjson.dumps(_numbers(value)).decode()
    return _ESCAPE.sub(lambda found: f"\\u{found[0][2:].upper()}" if found[0][1] == "u" else found[0], text)


def _numbers(value: Any) -> Any:
    """`value` with each float as a fragment of JSON."""
    match value:
        case float():
            import orjson

            return orjson.Fragment(java.number(value))
        case dict():
            return {name: _numbers(item) for name, item in value.items()}
        case list() | tuple():
            return [_numbers(item) for item in value]
    return value
