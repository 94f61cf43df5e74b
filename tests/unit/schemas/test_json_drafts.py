"""JSON schemas that a registry accepts despite violating their draft can still validate records."""

import json

import pytest

from kcli.records.serialization import InvalidValue
from kcli.records.serialization.json_codec import JsonSchemaCodec


@pytest.mark.parametrize(
    "schema",
    [
        {"$schema": "https://json-schema.org/draft/2019-09/schema", "items": {"$id": "#/items", "type": "object"}},
        {"items": {"examples": {"a": 1}, "type": "object"}},
        {"items": {"$ref": "#/$defs/a"}, "definitions": {"a": {"type": "object"}}},
        {"items": {"$ref": "http://json-schema.org/draft-07/schema#"}},
    ],
)
def test_json_schema_that_violates_its_metaschema_still_validates_records(schema):
    codec = JsonSchemaCodec(json.dumps(schema), lambda uri: None)
    assert codec.encode([{}]) == b"[{}]"
    with pytest.raises(InvalidValue, match="1 is not of type 'object'"):
        codec.encode([1])
