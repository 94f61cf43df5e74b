"""The steps of finding a record on disk, and the values of records: as text and as JSON."""

import base64
from collections.abc import Sequence
from typing import Any, Protocol

from kcli.text.format_timestamps import format_utc
from kcli.text.joining import join_lines

SHOWN_BYTES = 60


class Step(Protocol):
    @property
    def title(self) -> str: ...
    @property
    def lines(self) -> tuple[str, ...]: ...


class Record(Protocol):
    @property
    def offset(self) -> int: ...
    @property
    def timestamp_ms(self) -> int: ...
    @property
    def key(self) -> bytes | None: ...
    @property
    def value(self) -> bytes | None: ...


def explanation(head: str, steps: Sequence[Step], record: Record | None, result: str) -> str:
    """Format the numbered steps by which a broker would find a record on disk, followed by the result."""
    lines = [head]
    for number, step in enumerate(steps, 1):
        lines += [f"{number}. {step.title}.", *(f"   {line}" for line in step.lines)]
    lines.append(result)
    if record:
        when = f"{format_utc(record.timestamp_ms)} ({record.timestamp_ms})"
        lines.append(f"   timestamp: {when}  key: {short_value(record.key)}  value: {short_value(record.value)}")
    return join_lines(lines)


def record_data(record: Record) -> dict[str, Any]:
    return (
        {"offset": record.offset, "timestamp": record.timestamp_ms}
        | bytes_data("key", record.key)
        | bytes_data("value", record.value)
    )


def bytes_data(name: str, content: bytes | None) -> dict[str, Any]:
    """Return a JSON field for bytes: as text, or, if they are not UTF-8, as base64 under a name ending in `_base64`."""
    try:
        return {name: None if content is None else content.decode()}
    except UnicodeDecodeError:
        return {f"{name}_base64": base64.b64encode(content or b"").decode()}


def short_value(value: Any) -> str:
    """A value for a line of text, shortened if it is long."""
    if not isinstance(value, bytes):
        return "null" if value is None else str(value)
    text = repr(value[:SHOWN_BYTES].decode(errors="backslashreplace"))[1:-1]
    return f"{text}... ({len(value)} bytes)" if len(value) > SHOWN_BYTES else text
