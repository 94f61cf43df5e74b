"""Random topics whose records have two versions of a schema. Each format's own library writes and reads them."""

import io
import json
import random
import uuid
from collections.abc import Callable
from datetime import date
from decimal import Decimal
from typing import NamedTuple

import fastavro
from google.protobuf import message_factory

from kcli.records.registry import AVRO, JSON, PROTOBUF
from kcli_protocol.records.batch import Record
from kcli_schemas.proto_compiler import compile_schema
from tests.support.sample_data.memory_schemas import MemorySchemas

SUBJECT = "t-value"
ID_HEADER = "__value_schema_id"
FRAMINGS = ("prefix", "id header", "guid header")
# Every message has this field, with this string.
NOTE = "note"
OLD_NOTE = "old"
FILE_ENDINGS = {AVRO: ".avsc", PROTOBUF: ".proto", JSON: ".json"}


class Message(NamedTuple):
    """One version of a record type.

    names    the name of each field, by a label that is the same in both versions
    types    the type of each field, by its label
    indexes  Protobuf's message indexes, as they follow the schema ID
    """

    names: dict[str, str]
    types: dict[str, object]
    random_fields: Callable[[], dict]
    write: Callable[[dict], bytes]
    read: Callable[[bytes], dict]
    indexes: bytes = b""


class Version(NamedTuple):
    text: str
    messages: dict[str, Message]


class Written(NamedTuple):
    """A record, and what its application wrote. `fields` has the values by the labels of their fields."""

    record: Record
    version: int
    message: str
    fields: dict
    framing: str | None


class Topic:
    """A subject with two versions, and records of both. The IDs are small, or as large as those of Confluent Cloud."""

    def __init__(self, schema_type, seed, framings=FRAMINGS, count=12):
        rng = random.Random(seed)
        self.type = schema_type
        self.versions = dict(enumerate(_VERSIONS[schema_type](rng), 1))
        self.schemas = MemorySchemas()
        first_id = rng.choice((1, 2, 12, 100_001, 100_001, 100_200))
        for number, version in self.versions.items():
            entry = self.schemas.add(SUBJECT, version.text, schema_type)
            self.schemas.versions[-1] = entry._replace(id=first_id + number - 1)
        names = sorted(self.versions[1].messages)
        names = names if seed % 3 == 2 else [rng.choice(names)]
        self.written = [
            self._write(offset, offset % 2 + 1, rng.choice(names), rng.choice(framings)) for offset in range(count)
        ]

    def message_of(self, written):
        return self.versions[written.version].messages[written.message]

    def file_of(self, version, directory):
        path = directory / f"{version}{FILE_ENDINGS[self.type]}"
        path.write_text(self.versions[version].text)
        return str(path)

    def schema_ids(self, version):
        """Return the bytes that identify a version: by its ID, and by its GUID."""
        entry = self.schemas.versions[version - 1]
        return b"\0" + entry.id.to_bytes(4), b"\1" + uuid.UUID(entry.guid).bytes

    def _write(self, offset, version, name, framing):
        message = self.versions[version].messages[name]
        fields = message.random_fields()
        data = message.write(fields)
        by_id, by_guid = (start + message.indexes for start in self.schema_ids(version))
        headers = {"id header": ((ID_HEADER, by_id),), "guid header": ((ID_HEADER, by_guid),)}.get(framing, ())
        record = Record(offset, 0, None, by_id + data if framing == "prefix" else data, headers)
        return Written(record, version, name, fields, framing)


def _enum(*symbols):
    return {"type": "enum", "name": "State", "symbols": list(symbols)}


def _record(name, /, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


_TEXTS = ("", "ann", "1.1", "1.10", "ü")
_AMOUNTS = (Decimal("0.10"), Decimal("-3.00"), Decimal("12345678901234567.89"))
_MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 20, "scale": 2}
_STRINGS = {"type": "array", "items": "string"}
_GUEST = _record("Guest", name="string")
# For each label: its type, a type to which it may change, and values that fit both.
_AVRO_FIELDS = {
    "id": ("long", "long", (0, 42, -1, 1 << 60)),
    "count": ("int", "long", (0, 0, 7)),
    "ratio": ("float", "double", (0.0, 0.5)),
    "by": ("string", ["null", "string"], _TEXTS),
    "remark": (["null", "string"], ["string", "null"], (None, None, "a")),
    "labels": (_STRINGS, _STRINGS, ([], ["red"], ["a", ""])),
    "sizes": ({"type": "map", "values": "int"}, {"type": "map", "values": "long"}, ({}, {"s": 1})),
    "state": (_enum("NEW", "PAID"), _enum("NEW", "CANCELLED", "PAID"), ("NEW", "PAID")),
    "total": (_MONEY, _MONEY | {"scale": 3, "precision": 21}, _AMOUNTS),
    "day": (*[{"type": "int", "logicalType": "date"}] * 2, (date(1970, 1, 1), date(2026, 1, 31))),
    "photo": ("bytes", "bytes", (b"", b"\xff\0\1")),
    "buyer": (["long", _GUEST], [_GUEST, "long"], (7, {"name": "ann"})),
}


def _avro_versions(rng):
    labels = rng.sample(sorted(_AVRO_FIELDS), rng.randint(2, 4))
    # Short fields before an array are the likeliest to be mistaken for a schema ID.
    labels = ["id", "by", "labels"] if rng.random() < 0.2 else labels
    old = {label: {"name": label, "type": _AVRO_FIELDS[label][0]} for label in labels}
    new = {}
    for label in rng.sample(labels, len(labels)) if rng.random() < 0.2 else labels:
        new[label] = {"name": label, "type": _AVRO_FIELDS[label][rng.random() < 0.6]}
        if rng.random() < 0.3:
            new[label] |= {"name": f"new_{label}", "aliases": [label]}
    if "count" not in labels and rng.random() < 0.3:
        new["count"] = {"name": "count", "type": "int", "default": 0}
    return [_avro_version(rng, fields | {NOTE: {"name": NOTE, "type": "string"}}) for fields in (old, new)]


def _avro_version(rng, fields):
    schema = {"type": "record", "name": "Order", "fields": list(fields.values())}
    parsed = fastavro.parse_schema(schema)
    names = {label: field["name"] for label, field in fields.items()}

    def random_fields():
        return {label: OLD_NOTE if label == NOTE else rng.choice(_AVRO_FIELDS[label][2]) for label in fields}

    def write(values):
        stream = io.BytesIO()
        fastavro.schemaless_writer(stream, parsed, {names[label]: value for label, value in values.items()})
        return stream.getvalue()

    def read(data):
        stream = io.BytesIO(data)
        datum = fastavro.schemaless_reader(stream, parsed)
        assert stream.read() == b""
        return {label: datum[name] for label, name in names.items()}

    types = {label: field["type"] for label, field in fields.items()}
    return Version(json.dumps(schema), {"Order": Message(names, types, random_fields, write, read)})


_DECIMAL = "confluent.type.Decimal"
_PROTOBUF_VALUES = {
    "string": _TEXTS,
    "int32": (0, -1, 7),
    "int64": (0, 7, (1 << 40) + 5),
    "double": (0.0, 0.1),
    "bytes": (b"", b"\xff\0\1"),
    "State": ("NEW", "PAID"),
    _DECIMAL: _AMOUNTS,
}
_PROTOBUF_LABELS = ("version", "amount", "code")


class _Field(NamedTuple):
    name: str
    type: str
    number: int


def _protobuf_versions(rng):
    """Return two versions of a file, whose two messages have the same field names with other types."""
    old = {
        name: {
            label: _Field(label, rng.choice(types), number)
            for number, (label, types) in enumerate(
                zip(_PROTOBUF_LABELS, (("string", "int32"), (_DECIMAL, "double"), list(_PROTOBUF_VALUES)), strict=True),
                1,
            )
        }
        for name in ("Order", "Refund")
    }
    # A known issue is excluded: a record whose numbers differ in the named version has the writer's field names.
    change = rng.choice(("rename", "rename", "widen", "renumber"))
    new = {
        name: {label: _changed_field(field, change) for label, field in old[name].items()}
        for name in rng.sample(sorted(old), 2)
    }
    states = "NEW = 0; CANCELLED = 1; PAID = 2;" if change == "renumber" else "NEW = 0; PAID = 1; CANCELLED = 2;"
    return [_protobuf_version(rng, old, "NEW = 0; PAID = 1;"), _protobuf_version(rng, new, states)]


def _changed_field(field, change):
    if change == "rename":
        return field._replace(name=f"new_{field.name}")
    if change == "widen":
        return field._replace(type=field.type.replace("32", "64"))
    return field._replace(number=field.number % len(_PROTOBUF_LABELS) + 1)


def _protobuf_version(rng, messages, states):
    messages = {name: fields | {NOTE: _Field(NOTE, "string", 9)} for name, fields in messages.items()}
    text = f'syntax = "proto3"; import "confluent/type/decimal.proto"; enum State {{ {states} }}'
    for name, fields in messages.items():
        declarations = (f"{field.type} {field.name} = {field.number};" for field in fields.values())
        text += f" message {name} {{ {' '.join(declarations)} }}"
    pool = compile_schema(text).pool
    return Version(
        text,
        {
            name: _protobuf_message(rng, pool.FindMessageTypeByName(name), fields, indexes)
            for (name, fields), indexes in zip(messages.items(), (b"\0", b"\2\2"), strict=True)
        },
    )


def _protobuf_message(rng, descriptor, fields, indexes):
    message_class = message_factory.GetMessageClass(descriptor)
    types = {label: field.type for label, field in fields.items()}

    def random_fields():
        return {label: OLD_NOTE if label == NOTE else rng.choice(_PROTOBUF_VALUES[types[label]]) for label in fields}

    def argument(value):
        is_decimal = isinstance(value, Decimal)
        return {"value": int(value * 100).to_bytes(9, signed=True), "scale": 2} if is_decimal else value

    def write(values):
        arguments = {fields[label].name: argument(value) for label, value in values.items()}
        return message_class(**arguments).SerializeToString()

    def value_of(message, field):
        value = getattr(message, field.name)
        if field.type == _DECIMAL:
            return Decimal(int.from_bytes(value.value, signed=True)).scaleb(-value.scale)
        enum = descriptor.fields_by_name[field.name].enum_type
        return enum.values_by_number[value].name if enum else value

    def read(data):
        return {label: value_of(message_class.FromString(data), field) for label, field in fields.items()}

    names = {label: field.name for label, field in fields.items()}
    return Message(names, types, random_fields, write, read, indexes)


_JSON_VALUES = {"integer": (0, 1 << 60), "number": (0.1, 2.5), "string": _TEXTS, "boolean": (True, False)}


def _json_versions(rng):
    old = {label: rng.choice(sorted(_JSON_VALUES)) for label in ("id", "by")}
    return [_json_version(rng, types) for types in (old, old | {"added": rng.choice(sorted(_JSON_VALUES))})]


def _json_version(rng, types):
    schema = {"type": "object", "properties": {label: {"type": kind} for label, kind in types.items()}}

    def random_fields():
        return {label: rng.choice(_JSON_VALUES[kind]) for label, kind in types.items()} | {NOTE: OLD_NOTE}

    names = {label: label for label in (*types, NOTE)}
    message = Message(names, types, random_fields, lambda values: json.dumps(values).encode(), json.loads)
    return Version(json.dumps(schema), {"Order": message})


_VERSIONS = {AVRO: _avro_versions, PROTOBUF: _protobuf_versions, JSON: _json_versions}
