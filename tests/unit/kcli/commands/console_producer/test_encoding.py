"""The producer rejects a consumed record that it would encode with a loss, and only such a record."""

import json
import shlex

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
RAW_FIELDS = ("value", "value_base64")
AT = msgpack.Timestamp(1)


@pytest.fixture(scope="module")
def registry_url(tmp_path_factory):
    return saved_registry(SCHEMAS, tmp_path_factory.mktemp("schemas"))


def lines_of(value, headers=(), name="auto"):
    """Return two equal lines, to show that the first changes nothing for the second."""
    return consumed_lines([Record(0, 0, None, value, headers)] * 2, SCHEMAS, value_format=Format(name))


def produced_after_advice(lines, options, remarks, registry_url=""):
    """Return the first record. If the lines are rejected with a remark, their raw fields are removed."""
    for remark in remarks:
        with pytest.raises(Failure) as rejection:
            produced_records(lines, options, registry_url)
        assert rejection.value.message == f"Line 1: the value has {remark}."
        kept = [[field for field in json.loads(line).items() if field[0] not in RAW_FIELDS] for line in lines]
        lines = [json.dumps(dict(fields)).encode() for fields in kept]
    records, warnings = produced_records(lines, options, registry_url)
    assert warnings == []
    return records[0]


@pytest.mark.parametrize(("value", "headers"), [(framing.prefix(IDS["string"]) + HELLO, ()), (HELLO, (ID_HEADER,))])
def test_a_conversion_to_another_format_drops_the_schema_id_quietly(value, headers):
    (record, _), warnings = produced_records(lines_of(value, headers), "--value-format json")
    assert (record.value, record.headers, warnings) == (b'{"body":"hello"}', (), [])


def test_a_prefix_that_is_typed_in_hex_replaces_the_id_in_a_header():
    line = lines_of(HELLO, (ID_HEADER,), "hex")[0].replace(b'"value_decoded":"', b'"value_decoded":"0000000001')
    (record,), warnings = produced_records([line], "--value-format hex")
    assert (record.value, record.headers, warnings) == (framing.prefix(1) + HELLO, (), [])


def test_a_key_whose_id_would_leave_its_header_is_rejected(registry_url):
    original = Record(0, 0, HELLO, b"v", (("__key_schema_id", ID_HEADER[1]),))
    (line,) = consumed_lines([original], SCHEMAS)
    with pytest.raises(Failure, match="the key's schema ID would move from a header into the key"):
        produced_records([line], "--key-schema string", registry_url)
    without_header = json.dumps(json.loads(line) | {"headers": []}).encode()
    assert produced_records([without_header], "--key-schema string", registry_url)[0][0].key == ID_HEADER[1] + HELLO


@pytest.mark.parametrize("name", ["text", "json"])
def test_unchanged_bytes_keep_the_header_with_their_schema_id(name):
    headers = (("a", b"1"), ID_HEADER, ("b", None))
    lines = [*consumed_lines([Record(0, 0, None, b"[1]", headers)]), *lines_of(b"[1]", headers, name)]
    records, _ = produced_records(lines, f"--value-format {name}")
    assert {(record.value, record.headers) for record in records} == {(b"[1]", headers)}


def produced_protobuf(directory, data, old, new):
    """Consume `data` with a schema file, replace some text in its decoded field, and produce it with that file."""
    path = directory / "m.proto"
    path.write_text('syntax = "proto3"; message M { string name = 1; }')
    (line,) = consumed_lines([Record(0, 0, None, data, ())], value_format=Format("protobuf", str(path), "M"))
    options = f"--value-schema {shlex.quote(str(path))} --value-type M"
    return produced_records([line.replace(b'"%b"}' % old, b'"%b"}' % new)], options)[0][0].value


@pytest.mark.parametrize("prefix", [b"", framing.prefix(7, [0])])
def test_an_edit_that_would_drop_unknown_protobuf_fields_is_rejected(tmp_path, prefix):
    with pytest.raises(Failure, match="the value has fields that are not in the schema, and would be lost"):
        produced_protobuf(tmp_path, prefix + b"\n\3ann\x10\5", b"ann", b"bob")


@pytest.mark.parametrize(("name", "data"), [(b"ann", b"\5\n\3ann"), (b"anna", b"\6\n\4anna")])
def test_a_delimited_protobuf_message_keeps_its_length(tmp_path, name, data):
    assert produced_protobuf(tmp_path, b"\5\n\3ann", b"ann", name) == data


def test_a_string_may_become_the_base64_of_another_field():
    line = lines_of(msgpack.packb({"name": "ann", "ratio": 0.0}), name="msgpack")[0].replace(b'"ann"', b'"AAAA"')
    record = produced_after_advice([line], "--value-format msgpack", [])
    assert record.value == msgpack.packb({"name": "AAAA", "ratio": 0.0})


@pytest.mark.parametrize(("last", "remarks"), [(b"hello", []), ("aGVsbG8=", [base64_changes.BYTES_AS_TEXT])])
def test_all_strings_of_a_large_record_are_checked(last, remarks):
    words = [f"id{number:06}" for number in range(3 * base64_changes.MAX_SEARCHES)]
    original, payload = msgpack.packb(["old", *words, b"hello"]), msgpack.packb(["new", *words, last])
    reported = []
    base64_changes.report(json.dumps(["new", *words, "aGVsbG8="]).encode(), original, payload, reported.append)
    assert reported == remarks


@pytest.mark.parametrize(
    ("old", "body", "new", "remarks"),
    [
        ("bytes", HELLO, "string", [base64_changes.BYTES_AS_TEXT]),
        ("bytes", b"\x06ann", "string", [base64_changes.BYTES_AS_TEXT]),
        ("bytes", b"\x08anna", "string", [base64_changes.BYTES_AS_TEXT]),
        ("string", b"\x08PAID", "bytes", [base64_changes.TEXT_AS_BYTES]),
        ("bytes", b"\x02A", "string", [base64_changes.BYTES_AS_TEXT]),
        ("bytes", b"\x02\x08", "string", [base64_changes.BYTES_AS_TEXT]),  # the length of its base64 is that byte too
        ("string", b"\x08QQ==", "bytes", [base64_changes.TEXT_AS_BYTES]),
        ("bytes", b"\x02A", "bytes", []),
        ("string", b"\x08QQ==", "string", []),
        ("bytes", HELLO, "bytes", []),
        ("string", b"\x08PAID", "string", []),
    ],
)
def test_a_change_between_bytes_and_text_is_rejected(registry_url, old, body, new, remarks):
    record = produced_after_advice(lines_of(framing.prefix(IDS[old]) + body), f"--schema {new}", remarks, registry_url)
    assert (record.value == framing.prefix(IDS[new]) + body) == (not remarks)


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
def test_an_edit_of_message_pack_keeps_the_types_or_is_rejected(original, edit, result, remarks):
    lines = lines_of(msgpack.packb(original), name="msgpack")
    edited = [json.dumps(json.loads(line) | {"value_decoded": edit}).encode() for line in lines]
    assert produced_after_advice(edited, "--value-format msgpack", remarks).value == msgpack.packb(result)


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
