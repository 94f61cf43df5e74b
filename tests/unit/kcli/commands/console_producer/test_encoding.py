"""What the producer says when it encodes a consumed record in a way that loses something, and when it stays quiet."""

import json

import msgpack
import pytest

from kcli.errors import Failure
from kcli.records.serialization import base64_changes, framing, message_pack_edits
from kcli.records.serialization.formats import Format
from kcli_protocol.records.batch import Record
from tests.support.running.record_lines import consumed_lines, produced_records, saved_registry
from tests.support.sample_data.memory_schemas import MemorySchemas

SCHEMAS = MemorySchemas()
IDS = {
    kind: SCHEMAS.add(kind, {"type": "record", "name": "Note", "fields": [{"name": "body", "type": kind}]}).id
    for kind in ("bytes", "string")
}
HELLO = b"\x0ahello"
ID_HEADER = ("__value_schema_id", framing.prefix(IDS["string"]))
AT = msgpack.Timestamp(1)


@pytest.fixture(scope="module")
def registry_url(tmp_path_factory):
    return saved_registry(SCHEMAS, tmp_path_factory.mktemp("schemas"))


def lines_of(value, headers=(), name="auto"):
    """Return two equal lines, to show that a warning is given once."""
    return consumed_lines([Record(0, 0, None, value, headers)] * 2, SCHEMAS, value_format=Format(name))


def about_the_value(*remarks):
    return [f"Warning: in line 1, the value has {remark}." for remark in remarks]


@pytest.mark.parametrize(("value", "headers"), [(framing.prefix(IDS["string"]) + HELLO, ()), (HELLO, (ID_HEADER,))])
def test_a_conversion_to_another_format_drops_the_schema_id_quietly(value, headers):
    (record, _), warnings = produced_records(lines_of(value, headers), "--value-format json")
    assert (record.value, record.headers, warnings) == (b'{"body":"hello"}', (), [])


def test_a_prefix_that_is_typed_in_hex_replaces_the_id_in_a_header():
    line = lines_of(HELLO, (ID_HEADER,), "hex")[0].replace(b'"value_decoded":"', b'"value_decoded":"0000000001')
    (record,), warnings = produced_records([line], "--value-format hex")
    assert (record.value, record.headers, warnings) == (framing.prefix(1) + HELLO, (), [])


def test_a_key_whose_id_leaves_its_header_gets_one_warning(registry_url):
    original = Record(0, 0, HELLO, b"v", (("__key_schema_id", ID_HEADER[1]),))
    _, (warning,) = produced_records(consumed_lines([original] * 2, SCHEMAS), "--key-schema string", registry_url)
    assert "the key's schema ID moves from a header into the key" in warning


def test_an_edit_of_the_raw_text_is_sent():
    line = lines_of(b"old", name="text")[0].replace(b'"value":"old"', b'"value":"new"')
    assert produced_records([line], "--value-format text")[0][0].value == b"new"


@pytest.mark.parametrize(
    ("old", "body", "new", "remarks"),
    [
        ("bytes", HELLO, "string", [base64_changes.BYTES_AS_TEXT]),
        ("bytes", b"\x06ann", "string", [base64_changes.BYTES_AS_TEXT]),
        ("bytes", b"\x08anna", "string", [base64_changes.BYTES_AS_TEXT]),
        ("string", b"\x08PAID", "bytes", [base64_changes.TEXT_AS_BYTES]),
        ("bytes", HELLO, "bytes", []),
        ("string", b"\x08PAID", "string", []),
    ],
)
def test_a_change_between_bytes_and_text_gets_one_warning(registry_url, old, body, new, remarks):
    _, warnings = produced_records(lines_of(framing.prefix(IDS[old]) + body), f"--schema {new}", registry_url)
    assert warnings == about_the_value(*remarks)


def test_base64_in_json_becomes_bytes_and_back_quietly(registry_url):
    as_json, as_avro = b'{"body":"aGVsbG8="}', framing.prefix(IDS["bytes"]) + HELLO
    (record, _), warnings = produced_records(lines_of(as_json, name="json"), "--schema bytes", registry_url)
    assert (record.value, warnings) == (as_avro, [])
    (record, _), warnings = produced_records(lines_of(as_avro), "--value-format json")
    assert (record.value, warnings) == (as_json, [])


@pytest.mark.parametrize(
    ("original", "edit", "result", "remarks"),
    [
        ([1, b"\1\2", AT], ["AQI=", "1970-01-01T00:00:01Z"], [b"\1\2", AT], []),
        ({"old": b"\1\2"}, {"new": "AQI=", "added": 1}, {"new": b"\1\2", "added": 1}, []),
        ({"ratio": 1.0, "n": 1}, {"n": 2, "ratio": 1}, {"n": 2, "ratio": 1.0}, []),
        ({"at": AT}, {"at": None}, {"at": None}, []),
        ({"user": {"id": 1}}, {"user": "ann"}, {"user": "ann"}, []),
        ({"user": {1: b"\1\2", 2: 0}}, {"user": {"1": "AQI=", "2": 5}}, {"user": {1: b"\1\2", 2: 5}}, []),
        ({"photo": b"\1\2"}, {"photo": "AQM="}, {"photo": "AQM="}, [message_pack_edits.EDITED_BINARY]),
        ({1: "a", "1": "b", "n": 1}, {"1": "b", "n": 2}, {"1": "b", "n": 2}, [message_pack_edits.MERGED_KEYS]),
    ],
    ids=[
        "removed item",
        "renamed key",
        "whole float",
        "null",
        "replaced map",
        "nested map",
        "edited binary",
        "equal keys",
    ],
)
def test_an_edit_of_message_pack_keeps_the_types_or_warns(original, edit, result, remarks):
    lines = lines_of(msgpack.packb(original), name="msgpack")
    edited = [json.dumps(json.loads(line) | {"value_decoded": edit}).encode() for line in lines]
    (record, _), warnings = produced_records(edited, "--value-format msgpack")
    assert (record.value, warnings) == (msgpack.packb(result), about_the_value(*remarks))


@pytest.mark.parametrize(
    ("schema", "valid", "invalid"),
    [
        ({"$schema": "http://json-schema.org/draft/2020-12/schema#", "unevaluatedProperties": False}, {}, {"a": 1}),
        ({"$schema": "https://json-schema.org/draft-04/schema#", "minimum": 0, "exclusiveMinimum": True}, 1, 0),
        ({"$schema": "http://json-schema.org/draft/2020-12/schema", "items": [{"type": "string"}]}, ["a"], [1]),
    ],
    ids=["http for https", "https for http", "valid only as draft 7"],
)
def test_either_scheme_names_a_draft_of_json_schema(tmp_path, monkeypatch, schema, valid, invalid):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "value.json").write_text(json.dumps(schema))
    valid_line, invalid_line = (json.dumps({"value": value}).encode() for value in (valid, invalid))
    assert json.loads(produced_records([valid_line], "--value-schema value.json")[0][0].value) == valid
    with pytest.raises(Failure, match="Line 1: value"):
        produced_records([invalid_line], "--value-schema value.json")
