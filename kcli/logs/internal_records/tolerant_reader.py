"""Reads corrupt messages as Kafka's own readers do: invalid UTF-8 is replaced, and errors have Kafka's messages.

Slow: only used for messages that the compiled reader of `kafka_json` rejects.
Source: the generated message classes of Apache Kafka 4.4.0.
"""

import struct
from functools import cache
from itertools import repeat
from typing import Any, NoReturn
from uuid import UUID

from kcli.errors import Failure
from kcli.logs.internal_records import kafka_json
from kcli_protocol.codec import Malformed
from kcli_protocol.primitives import MAX_STRING_BYTES
from kcli_protocol.schema import FORMATS, SIZES, Field, Struct

NO_WORDS = "null"  # Java's exception for too few bytes has no message


def read_struct(name: str, text: str, data: bytes, position: int = 0) -> tuple[dict[str, Any], int]:
    """Read a struct as JSON values; returns it with the position after it. Raises Failure with Kafka's message."""
    try:
        result: tuple[dict[str, Any], int] = _decoder(name, text)(data, position)
        return result
    except Malformed:
        reader = _Reader(data, position)
        return reader.struct(_parsed(name, text)), reader.at


_decoder, _parsed = cache(kafka_json.json_reader), cache(kafka_json.parse_schema)


class _Reader:
    def __init__(self, data: bytes, at: int) -> None:
        self.data, self.at = data, at

    def struct(self, described: Struct) -> dict[str, Any]:
        values = {field.name: self.field(field, described.flexible and not field.legacy) for field in described.plain}
        if described.flexible:
            tagged_fields = {field.tag: field for field in described.tagged}
            for _ in repeat(None, self.varint()):
                tag, size = self.varint(), self.varint()
                if tag in tagged_fields:
                    values[tagged_fields[tag].name] = self.field(tagged_fields[tag], compact=True)
                else:
                    self.take(size)
        return kafka_json.struct_as_json(**values)

    def field(self, field: Field, compact: bool) -> Any:
        if field.array:
            return self.array(field, compact)
        if isinstance(field.type, Struct):
            is_present = not field.nullable or self.fixed("b") >= int(field.tag is not None)
            return self.struct(field.type) if is_present else None
        if field.type in FORMATS:
            return self.fixed(FORMATS[field.type])
        size = self.length(field, compact, "h" if field.type == "string" else "i")
        if size is None:
            return None
        if field.type != "string":
            return self.take(size)
        if size > MAX_STRING_BYTES:
            raise Failure(f"string field {kafka_json.camel_case(field.name)} had invalid length {size}")
        return self.take(size).decode(errors="replace")

    def array(self, field: Field, compact: bool) -> list[Any] | None:
        count, remaining = self.length(field, compact, "i"), len(self.data) - self.at
        if count is None:
            return None
        if count > remaining:
            raise Failure(
                f"Tried to allocate a collection of size {count}, but there are only {remaining} bytes remaining."
            )
        element = Field(field.name, field.type, legacy=field.legacy)
        return [self.field(element, compact) for _ in repeat(None, count)]

    def length(self, field: Field, compact: bool, kind: str) -> int | None:
        size: int = self.varint() - 1 if compact else self.fixed(kind)
        if size >= 0:
            return size
        if not field.nullable:
            raise Failure(f"non-nullable field {kafka_json.camel_case(field.name)} was serialized as null")
        return None

    def take(self, size: int) -> bytes:
        remaining = len(self.data) - self.at
        if size > remaining:
            raise Failure(f"Error reading byte array of {size} byte(s): only {remaining} byte(s) available")
        self.at += size
        return self.data[self.at - size : self.at]

    def fixed(self, kind: str) -> Any:
        size = SIZES[kind]
        if self.at + size > len(self.data):
            _end()
        self.at += size
        value = struct.unpack_from(f">{kind}", self.data, self.at - size)[0]
        return UUID(bytes=value) if kind == "16s" else value

    def varint(self) -> int:
        value = 0
        for shift in range(0, 35, 7):
            if self.at >= len(self.data):
                _end()
            byte = self.data[self.at]
            self.at += 1
            value |= (byte & 127) << shift
            if byte < 128:
                return value
        raise Failure(
            "Varint is too long, the most significant bit in the 5th byte is set, converted value: "
            f"{value & 0xFFFFFFFF:x}"
        )


def _end() -> NoReturn:
    raise Failure(NO_WORDS)
