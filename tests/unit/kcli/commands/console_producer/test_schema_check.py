"""Without a format, the producer sends a line's bytes only if they mean what its decoded fields say."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from kcli.errors import Failure
from kcli.records.registry import JSON
from kcli.records.serialization import Notation, framing
from kcli.records.serialization.encoder import schema_encoder
from kcli.records.serialization.formats import AUTOMATIC, Format
from kcli_protocol.records.batch import Record
from tests.support.running.record_lines import consumed_lines, produced_records, saved_registry
from tests.support.sample_data.memory_schemas import MemorySchemas

SCHEMAS = MemorySchemas()
for subject, field in (("s", "n"), ("other", "cents")):
    SCHEMAS.add(subject, {"type": "record", "name": "R", "fields": [{"name": field, "type": ["null", "long"]}]})
SCHEMAS.add("json", {}, JSON)
LARGE = 2**60 + 1
RECORD = Record(0, 0, (5).to_bytes(8), framing.prefix(1) + b"\2" + framing.varint(LARGE), ())
(LINE,) = consumed_lines([RECORD], SCHEMAS)


@pytest.fixture(scope="module")
def registry_url(tmp_path_factory):
    return saved_registry(SCHEMAS, tmp_path_factory.mktemp("schemas"))


def test_unedited_lines_need_no_format(registry_url):
    lines = [
        LINE,
        *consumed_lines([RECORD], SCHEMAS, key_format=Format("long"), value_format=Format("hex")),
        *consumed_lines([RECORD], SCHEMAS, value_format=Format(subject="s")),
        *consumed_lines([RECORD], SCHEMAS, notation=Notation.CONFLUENT),
    ]
    records, warnings = produced_records(lines, "", registry_url)
    assert ({(record.key, record.value) for record in records}, warnings) == ({(RECORD.key, RECORD.value)}, [])


@pytest.mark.parametrize("rounded", [b"1152921504606847000", b"1.152921504606847e+18"])
def test_a_rounded_line_keeps_its_bytes_on_request(registry_url, rounded):
    line = LINE.replace(b"%d" % LARGE, rounded)
    with pytest.raises(Failure, match=f"but was consumed as {LARGE}"):
        produced_records([line], "", registry_url)
    (record,), _ = produced_records([line], "--large-numbers restore", registry_url)
    assert record.value == RECORD.value


@pytest.mark.parametrize("number", [7, LARGE + 1])
def test_an_edit_needs_the_schema(registry_url, number):
    edit = LINE.replace(b"%d" % LARGE, b"%d" % number)
    with pytest.raises(Failure, match=f'read it as {{"n":{LARGE}}}, not as its value_decoded'):
        produced_records([edit], "", registry_url)
    (record,), _ = produced_records([edit], "--schema s --large-numbers as-written", registry_url)
    assert record.value == framing.prefix(1) + b"\2" + framing.varint(number)


@pytest.mark.parametrize(("schema_id", "problem"), [(2, 'read it as {"cents":'), (99, "cannot decode it")])
def test_an_id_that_means_another_schema_or_none_is_sent_only_without_the_registry(registry_url, schema_id, problem):
    source = MemorySchemas()
    source.versions.append(SCHEMAS.versions[0]._replace(id=schema_id))
    original = RECORD._replace(value=framing.prefix(schema_id) + RECORD.value[5:])
    lines = consumed_lines([original] * 2, source)
    with pytest.raises(Failure, match=f"schema ID {schema_id} of the value, consumers of this cluster {problem}"):
        produced_records(lines, "", registry_url)
    records, (warning,) = produced_records(lines, "")
    assert [record.value for record in records] == [original.value] * 2
    assert f"keeps its bytes and its schema ID {schema_id} unchecked" in warning


@pytest.mark.parametrize("status", [403, 500])
def test_a_restore_needs_no_working_registry(status):
    class FailingRegistry(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(status)
            self.end_headers()
            self.wfile.write(b'{"error_code": %d, "message": "No"}' % status)

    with HTTPServer(("127.0.0.1", 0), FailingRegistry) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            records, (warning,) = produced_records([LINE] * 2, "", f"http://127.0.0.1:{server.server_port}")
        finally:
            server.shutdown()
    assert ([record.value for record in records], "schema ID 1 unchecked" in warning) == ([RECORD.value] * 2, True)


def test_an_edit_of_json_with_a_schema_id_is_noticed_without_the_registry():
    (line,) = consumed_lines([Record(0, 0, None, framing.prefix(3) + b"[1]", ())], SCHEMAS)
    with pytest.raises(Failure, match="Line 2: the bytes of value would be sent"):
        produced_records([line, line.replace(b'"value_decoded":[1]', b'"value_decoded":[2]')], "")


@pytest.mark.parametrize(
    ("line", "part"),
    [
        (b'{"value": "[1]", "value_decoded": [2]}', "value"),
        (b'{"key": null, "key_decoded": [2], "value": "a"}', "key"),
        (b'{"value_base64": "/w==", "value_decoded": {"id": 1}}', "value"),
        (b'{"key": "[1]", "key_decoded": [2], "value": "a"}', "key"),
        (b'{"value": "edited text", "value_decoded": "text"}', "value"),
        (b'{"value": "a", "value_decoded": [2], "value_schema": {"type": "AVRO", "id": 1}}', "value"),
    ],
)
def test_a_decoded_field_that_no_format_reads_is_rejected(line, part):
    with pytest.raises(Failure, match=f"the bytes of {part} would be sent"):
        produced_records([line], "")


@pytest.mark.parametrize(
    "line",
    [
        rb'{"value": "{\"a\": 1.0, \"b\": 2}", "value_decoded": {"b":2,"a":1}}',
        b'{"value": [1], "value_decoded": [1]}',
        b'{"value": null, "value_decoded": null}',
        b'{"value": "new text", "value_schema": {"type": "AVRO", "id": 1}}',
    ],
)
def test_a_line_whose_fields_agree_is_sent(line):
    assert produced_records([line], "")[1] == []


@pytest.mark.parametrize(
    ("fields", "options", "sent"),
    [
        ({"value": None}, "--value-format json", None),
        ({"value": {"n": 2}}, "--value-format json", b'{"n":2}'),
        ({"value": None, "value_schema": {"type": "AVRO", "id": 1}}, "--schema s", None),
        ({"value": '{"n": 2}', "value_schema": {"type": "AVRO", "id": 1}}, "--schema s", framing.prefix(1) + b"\2\4"),
    ],
)
def test_an_evident_edit_of_the_raw_field_is_sent_only_without_the_decoded_one(registry_url, fields, options, sent):
    edit = json.dumps({"offset": 0, "value_decoded": {"n": 1}, **fields}).encode()
    problem = "value_decoded would be sent, but value differs" if sent else "Line 1 is a tombstone"
    with pytest.raises(Failure, match=problem):
        produced_records([edit], options, registry_url)
    advised = json.dumps({"offset": 0, "value": fields["value"]}).encode()
    assert produced_records([advised], options, registry_url)[0][0].value == sent


def test_a_key_with_a_schema_is_not_removed_in_its_raw_field():
    line = b'{"key": null, "key_decoded": [1], "key_schema": {"type": "JSON", "id": 3}, "value": "a"}'
    with pytest.raises(Failure, match="key_decoded would be sent, but key differs"):
        produced_records([line], "--key-format json")


@pytest.mark.parametrize(
    "fields",
    [
        {"value": "[1]"},
        {"value": [2]},
        {"value": None, "value_base64": "/w=="},
        {"value": "[1]", "value_schema": {"type": "JSON", "guid": "0" * 32}},
        {"key": None, "key_decoded": 7},
    ],
)
def test_an_edit_of_the_decoded_field_is_sent(fields):
    line = json.dumps({"offset": 0, "value_decoded": [2], **fields}).encode()
    (record,), _ = produced_records([line], "--key-format json --value-format json")
    assert record.value == b"[2]"


def changed(line, *, without=(), **fields):
    return json.dumps(
        {name: item for name, item in (json.loads(line) | fields).items() if name not in without}
    ).encode()


@pytest.mark.parametrize("decoded", [{"n": 7}, {"n": None}, {}])
def test_an_edit_of_avro_is_noticed_without_the_registry(decoded):
    edit = changed(LINE, value_decoded=decoded)
    with pytest.raises(Failure, match="Line 2: the bytes of value would be sent"):
        produced_records([LINE, edit], "")
    assert produced_records([changed(edit, without=["value_decoded"])], "")[0][0].value == RECORD.value


@pytest.mark.parametrize(
    "reworded",
    [
        '{"a":-0,"b":5,"c":1e+17,"d":1152921504606847000,"e":"\\u00fc"}',
        '{"e": "ü", "d": 1.152921504606847e+18, "c": 100000000000000000, "b": 5.00, "a": 0}',
    ],
)
def test_a_restore_without_the_registry_accepts_lines_that_a_tool_has_reworded(reworded):
    schemas = MemorySchemas()
    schemas.add("s", {"type": "map", "values": ["long", "double", "string"]})
    value = schema_encoder(schemas, "s").encode({"a": -0.0, "b": 5.0, "c": 1e17, "d": LARGE, "e": "ü"})
    (line,) = consumed_lines([Record(0, 0, None, value, ())], schemas)
    line = changed(line, value_decoded="HERE").replace(b'"HERE"', reworded.encode())
    assert produced_records([line], "--large-numbers restore")[0][0].value == value


def test_lines_that_were_printed_with_a_schema_file_need_it_only_after_an_edit(tmp_path):
    file = tmp_path / "numbers.avsc"
    file.write_text('{"type": "array", "items": "long"}')
    values = [b"\2" + framing.varint(number) + b"\0" for number in (LARGE, 7)]
    records = [Record(0, 0, None, value, ()) for value in values]
    line, other_line = consumed_lines(records, value_format=Format("avro", schema_file=str(file)))
    produced, warnings = produced_records([line, other_line], "")
    assert ([record.value for record in produced], warnings) == (values, [])
    edits = [line.replace(b"%d" % LARGE, b"%d" % (LARGE + 1)), changed(other_line, value="\2\4\0")]
    for edit in edits:
        with pytest.raises(Failure, match="the bytes of value would be sent"):
            produced_records([edit], "")


def test_lines_without_checksums_are_restored_and_edited(registry_url):
    line = changed(LINE, without=["value_checksum"])
    assert produced_records([line], "")[0][0].value == RECORD.value
    (record,), _ = produced_records([changed(line, value_decoded={"n": 2})], "--schema s", registry_url)
    assert record.value == framing.prefix(1) + b"\2\4"


@pytest.mark.parametrize(
    ("name", "options", "old", "new"),
    [
        ("json", "--value-format json", b"[1]", b"[2]"),
        ("hex", "--value-format hex", b"\xff", b"\xfe"),
        ("int", "--value-format int", b"\0\0\0\1", b"\0\0\0\2"),
        (AUTOMATIC, "--schema s", RECORD.value, framing.prefix(1) + b"\2\x80\1"),
    ],
)
def test_an_edit_of_the_raw_field_is_never_ignored(registry_url, name, options, old, new):
    records = [Record(0, 0, None, value, ()) for value in (old, new)]
    old_line, new_line = map(json.loads, consumed_lines(records, SCHEMAS, value_format=Format(name)))
    raw_name = "value" if "value" in old_line else "value_base64"
    edit = json.dumps(old_line | {raw_name: new_line[raw_name]}).encode()
    with pytest.raises(Failure, match=f"value_decoded would be sent, but {raw_name} differs"):
        produced_records([edit], options, registry_url)
    assert produced_records([changed(edit, without=["value_decoded", "value_schema"])], "")[0][0].value == new
    assert produced_records([changed(edit, without=[raw_name])], options, registry_url)[0][0].value == old
    both_edited = changed(edit, value_decoded=new_line["value_decoded"])
    assert produced_records([both_edited], options, registry_url)[0][0].value == new


@pytest.mark.parametrize("options", ["", "--value-format json", "--value-format text", "--schema s"])
def test_no_advice_gives_a_tombstone_a_value(registry_url, options):
    (tombstone,) = consumed_lines([Record(0, 0, b"ann", None, ())], SCHEMAS)
    with pytest.raises(Failure, match="Line 1 is a tombstone, to which an edit has added") as raised:
        produced_records([changed(tombstone, value_decoded={"n": 1})], options, registry_url)
    assert raised.value.advice.endswith("jq -c 'if .value_decoded then EDIT else . end'")
    deletion = changed(LINE, value=None, without=["value_base64"])
    with pytest.raises(Failure, match="Line 1 is a tombstone, since its value is null") as raised:
        produced_records([deletion], options, registry_url)
    assert "remove value_decoded" in raised.value.advice
    records, _ = produced_records([tombstone, changed(deletion, without=["value_decoded"])], options, registry_url)
    assert [record.value for record in records] == [None, None]


def test_the_checksum_selects_one_advice(registry_url):
    (line,) = consumed_lines([Record(0, 0, None, b"[1]", ())], value_format=Format("json"))
    advice_by_edit = {
        changed(line, value="[2]"): "To send the bytes, filter the lines with: jq -c 'del(.value_decoded)'",
        changed(line, value_decoded=[2]): (
            "To send value_decoded, add the consumer's --value-format or --value-schema FILE, or --schema SUBJECT."
        ),
        changed(LINE, value_decoded={"n": 2}): (
            "To encode value_decoded with a schema from this cluster's registry, add --schema SUBJECT."
        ),
    }
    for edit, advice in advice_by_edit.items():
        with pytest.raises(Failure) as raised:
            produced_records([edit], "", registry_url)
        assert raised.value.advice == advice
