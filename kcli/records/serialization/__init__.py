"""Keys and values as JSON values, and back: Avro, Protobuf and JSON Schema, and formats without a schema.

`decoder` reads records, `encoder` writes them. A library is imported when the first record needs it.
"""

import enum
from collections.abc import Callable, Sequence
from typing import Protocol

from kcli.text.json_value import JsonValue as JsonValue

Headers = Sequence[tuple[str, bytes | None]]
KEY = "key"
VALUE = "value"
# Receives a warning about a key or value that can still be shown, worded to follow "1 value has".
Remark = Callable[[str], None]
INVALID_TEXT = "a string that is not valid UTF-8; its invalid bytes are shown as U+FFFD"
UNKNOWN_FIELDS = "fields that are not in the schema; they are omitted"


class Notation(enum.Enum):
    """The style of JSON for Avro and Protobuf data: kcli's readable style, or that of Confluent's tools.

    See the table in docs/reference/record-formats.md.
    """

    READABLE = enum.auto()  # unions without their type, dates as text, Protobuf fields by the names in the schema
    NUMERIC = enum.auto()  # the same for calculations: decimals and Protobuf's 64-bit integers are numbers
    CONFLUENT = enum.auto()  # as in Confluent's console tools: Avro's JSON encoding, Protobuf's JSON mapping
    CONFLUENT_PROTO_NAMES = enum.auto()  # the same, with Protobuf fields by the names in the schema

    @property
    def is_readable(self) -> bool:
        return self in (Notation.READABLE, Notation.NUMERIC)


class Undecodable(Exception):
    """Raised if a key or value cannot be decoded. The message is a phrase that gives the reason."""


class InvalidValue(Exception):
    """A JSON value that does not fit a schema.

    path  the names and indexes that lead to the wrong part; empty: it is the whole value
    """

    def __init__(self, problem: str, path: Sequence[str | int] = ()) -> None:
        super().__init__(problem)
        self.problem = problem
        self.path = tuple(path)

    def inside(self, step: str | int) -> InvalidValue:
        """Return a copy of this error with the field name or array index `step` prepended to its path."""
        return type(self)(self.problem, (step, *self.path))

    def describe(self, root: str) -> str:
        """Format the error with its path, for example `value.items[2].price: expected a number, not "cheap"`."""
        steps = (f"[{step}]" if isinstance(step, int) else f".{step}" for step in self.path)
        return f"{root}{''.join(steps)}: {self.problem}"


def ignore_remark(text: str) -> None:
    """Ignore a decoding warning. This is the callback for callers that need only the decoded value."""


class Codec(Protocol):
    """Converts between JSON values and payload bytes, which exclude the schema id prefix."""

    def decode(self, payload: bytes, remark: Remark = ignore_remark) -> JsonValue:
        """The JSON value that a payload stands for. Raises Undecodable."""
        ...

    def encode(self, value: JsonValue) -> bytes:
        """The payload for a JSON value. Raises InvalidValue."""
        ...
