"""Reads the fields of Kafka's records as the JSON that its tools print.

`kcli_protocol.schema_text.parse` uses `struct_as_json` as the constructor of structs.
Source: the generated JsonConverters of Apache Kafka 4.4.0.
"""

import base64
import re
from typing import Any
from uuid import UUID

from kcli_protocol.codec import Decoder, decoder
from kcli_protocol.ids import uuid_text
from kcli_protocol.schema import Struct
from kcli_protocol.schema_text import parse

_WORD = re.compile(r"\w+")
# Tagged fields are encoded last. In JSON, each of these comes before the first of the fields listed for it.
_BEFORE = {
    "previous_producer_id": ("producer_epoch",),
    "next_producer_id": ("producer_epoch",),
    "next_producer_epoch": ("transaction_timeout_ms",),
    "delivery_complete_count": ("create_timestamp", "state_batches"),
    "leader_recovery_state": ("leader_epoch", "directories"),
    "eligible_leader_replicas": (),  # in JSON, too, these two are last
    "last_known_elr": (),
}


def json_reader(name: str, text: str) -> Decoder:
    """Build a decoder from `text`, the schema of a Kafka struct. The decoder returns a dict of JSON values."""
    return decoder(parse_schema(name, text))


def parse_schema(name: str, text: str) -> Struct:
    return parse(name, text, struct_as_json, dict.fromkeys(_WORD.findall(text), struct_as_json))


def struct_as_json(**fields: Any) -> dict[str, Any]:
    """Return a struct's `fields` as a dict with the camelCase names and key order that Kafka's tools print."""
    moved_fields = {name: _plain(fields.pop(name)) for name in _BEFORE if name in fields}
    values = {}
    for name, content in fields.items():
        for moved_name in [moved_name for moved_name in moved_fields if name in _BEFORE[moved_name]]:
            values[camel_case(moved_name)] = moved_fields.pop(moved_name)
        values[camel_case(name)] = _plain(content)
    return values | {camel_case(name): content for name, content in moved_fields.items()}


def camel_case(name: str) -> str:
    """The name of a field in Java and JSON."""
    first, *rest = name.split("_")
    return first + "".join(word.capitalize() for word in rest)


def _plain(content: Any) -> Any:
    match content:
        case bytes():
            return base64.b64encode(content).decode()
        case UUID():
            return uuid_text(content)
        case tuple() | list():
            return [_plain(item) for item in content]
    return content
