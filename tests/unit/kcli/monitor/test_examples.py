"""The example values that prefill the form for producing a record."""

import json

from kcli.monitor.records.examples import AvroExample, json_schema_example
from kcli.records.serialization import Notation
from kcli.records.serialization.avro_codec import AvroCodec


def test_the_example_of_an_avro_schema_can_be_encoded() -> None:
    types = {
        "id": "long",
        "status": {"type": "enum", "name": "Status", "symbols": ["NEW", "PAID"]},
        "former": "shop.Status",
        "total": {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2},
        "created": {"type": "long", "logicalType": "timestamp-millis"},
        "tags": {"type": "array", "items": "string"},
        "parent": ["null", "Order"],
    }
    fields = [{"name": name, "type": kind} for name, kind in types.items()]
    schema = {"type": "record", "name": "shop.Order", "fields": fields}
    example = AvroExample().of(schema)
    assert [*example.values()] == [0, "NEW", "NEW", "0", "2026-01-31T12:00:00Z", [""], None]
    assert AvroCodec(json.dumps(schema), (), Notation.READABLE, is_framed=True).encode(example)


def test_json_schema_example_prefers_enum_and_default_values() -> None:
    properties = {"id": {"type": "integer"}, "status": {"enum": ["NEW"]}, "mail": {"type": "string", "default": "a@b"}}
    assert json_schema_example({"properties": properties}) == {"id": 0, "status": "NEW", "mail": "a@b"}
