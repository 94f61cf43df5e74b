"""Large numbers in consumed lines. jq 1.6 rounds all numbers to doubles, and prints 10.0 as 10."""

import json
from decimal import Decimal
from pathlib import Path

import pytest

from kcli.client.connection import Connection
from kcli.commands.console_producer.line_format import read_line_format
from kcli.errors import Failure, UsageError
from kcli.records.registry import JSON, PROTOBUF
from kcli.records.serialization import framing
from kcli.records.serialization.encoder import format_encoder, schema_encoder
from kcli.records.serialization.formats import Format
from kcli_protocol.records.batch import Record
from tests.support.running.parsing import parse_request
from tests.support.running.record_lines import consumed_lines, produced_records, saved_registry
from tests.support.sample_data.memory_schemas import MemorySchemas

ID = 1234567890123456789
ROUNDED_ID = 1234567890123456800
ORDER = {"id": ID, "price": 10.0, "note": "old", "items": [{"id": 2**63 - 1, "note": "old"}]}
ITEM = {
    "type": "record",
    "name": "Item",
    "fields": [{"name": "id", "type": "long"}, {"name": "note", "type": "string"}],
}
TYPES = {"id": "long", "price": "double", "note": "string", "items": {"type": "array", "items": ITEM}}
SCHEMA = {"type": "record", "name": "Order", "fields": [{"name": name, "type": TYPES[name]} for name in TYPES]}
SCHEMAS = MemorySchemas()
SCHEMAS.add("avro", SCHEMA)
SCHEMAS.add("json", {}, JSON)
RESTORE = "--large-numbers restore"
AS_WRITTEN = "--large-numbers as-written"
RELEASED_LINES = Path(__file__).with_name("released_lines.jsonl")


def through_jq(line, edit=lambda value: None):
    def number(text):
        return int(Decimal(repr(float(text)))) if float(text).is_integer() else float(text)

    fields = json.loads(line, parse_int=number, parse_float=number)
    edit(fields["value_decoded"])
    return json.dumps(fields, sort_keys=True).encode()


def with_fields(line, **fields):
    """Replace fields of a line, or remove those that are None."""
    changed = json.loads(line) | fields
    return json.dumps({name: content for name, content in changed.items() if fields.get(name, 0) is not None}).encode()


class Way:
    """A way to store, print and produce an order."""

    def __init__(self, name, directory):
        self.registry_url = saved_registry(SCHEMAS, directory / "registry")
        file = directory / "order.avsc"
        file.write_text(json.dumps(SCHEMA))
        avro = Format("avro", str(file))
        stored_format, self._prefix, self.printed_format, self.options = {
            "file": (avro, b"", avro, f"--value-schema {file.as_posix()}"),
            "avro ID": (avro, framing.prefix(1), Format(), "--schema avro"),
            "json ID": (Format("json"), framing.prefix(2), Format(), "--schema json"),
            "json": (Format("json"), b"", Format("json"), "--value-format json"),
            "msgpack": (Format("msgpack"), b"", Format("msgpack"), "--value-format msgpack"),
        }[name]
        self._encoder = format_encoder(stored_format)

    def data(self, value):
        return self._prefix + self._encoder.encode(value)

    def line(self, value):
        record = Record(0, 0, None, self.data(value), ())
        return consumed_lines([record], SCHEMAS, value_format=self.printed_format)[0]

    def produced(self, line, option=""):
        (record,), warnings = produced_records([line], f"{self.options} {option}", self.registry_url)
        return record.value, warnings

    def decoded(self, data):
        (line,) = consumed_lines([Record(0, 0, None, data, ())], SCHEMAS, value_format=self.printed_format)
        return json.dumps(json.loads(line)["value_decoded"], sort_keys=True)


@pytest.fixture(params=["file", "avro ID", "json ID", "json", "msgpack"])
def way(request, tmp_path):
    return Way(request.param, tmp_path)


def rejection(line, options="", registry_url=""):
    with pytest.raises(Failure) as raised:
        produced_records([line], options, registry_url)
    return raised.value


def mask(order):
    order["note"] = order["items"][0]["note"] = "new"


MASKED = ORDER | {"note": "new", "items": [{"id": 2**63 - 1, "note": "new"}]}


# Lines that need no option


def test_a_line_without_large_numbers_may_pass_through_jq(way):
    order = ORDER | {"id": 2**53 - 1, "items": []}
    line = through_jq(way.line(order))
    assert way.produced(line) == (way.data(order), [])
    assert produced_records([line], "")[0][0].value == way.data(order)


def test_reworded_numbers_keep_their_text_also_in_an_edited_list():
    record = Record(0, 0, None, b'{"price":1.0,"items":[{"price":2.0,"note":"old"}]}', ())
    (line,) = consumed_lines([record], value_format=Format("json"))
    edited = through_jq(line, lambda value: value["items"][0].update(note="new", count=2))
    for option in ("", RESTORE, AS_WRITTEN):
        (sent,), warnings = produced_records([edited], f"--value-format json {option}")
        assert (sent.value, warnings) == (b'{"items":[{"count":2,"note":"new","price":2.0}],"price":1.0}', [])


def test_a_tool_that_keeps_integers_may_reword_the_other_numbers(way):
    line = with_fields(way.line(ORDER), value_decoded=ORDER | {"price": 10})
    assert produced_records([line], "")[0][0].value == way.data(ORDER)
    assert way.produced(line) == (way.data(ORDER), [])


@pytest.mark.parametrize(
    "edit",
    [{"note": "new"}, {"id": 7}, {"items": []}, {"id": 2**63 - 1}, {"items": [{"id": ID, "note": "a"}] * 2}],
    ids=["another field", "a small number", "removed", "moved", "copied"],
)
def test_an_exact_tool_may_keep_move_or_remove_large_numbers(way, edit):
    assert way.produced(with_fields(way.line(ORDER), value_decoded=ORDER | edit)) == (way.data(ORDER | edit), [])


def test_an_exact_tool_may_edit_a_list_of_numbers_that_share_a_double(way):
    items = [{"id": ROUNDED_ID + step, "note": "old"} for step in (-1, 0, 1)]
    edited = ORDER | {"items": items[::-1]}
    line = with_fields(way.line(ORDER | {"items": items}), value_decoded=edited)
    assert way.produced(line) == (way.data(edited), [])


def test_a_generated_line_may_have_any_number(way):
    order = ORDER | {"id": ROUNDED_ID}
    line = json.dumps({"key": ROUNDED_ID, "value": order}).encode()
    data, warnings = way.produced(line)
    assert (way.decoded(data), warnings) == (way.decoded(way.data(order)), [])


def test_a_line_of_kcat_may_have_any_number():
    (sent,), _ = produced_records([b'{"offset":1,"payload":{"id":%d}}' % ROUNDED_ID], "")
    assert sent.value == b'{"id":%d}' % ROUNDED_ID


def test_an_unedited_line_may_have_a_header_that_looks_like_its_rounded_id(way):
    line = with_fields(way.line(ORDER), headers={"id": str(ROUNDED_ID)})
    assert way.produced(line) == (way.data(ORDER), [])


def test_a_new_fraction_and_a_new_large_double_are_sent():
    (line,) = consumed_lines([Record(0, 0, None, b'{"a":1.5,"b":2e22}', ())], value_format=Format("json"))
    edited = with_fields(line, value_decoded="EDIT").replace(b'"EDIT"', b'{"a":1.50000000000000000001,"b":3e22}')
    assert produced_records([edited], "--value-format json")[0][0].value == b'{"a":1.50000000000000000001,"b":3e22}'


def test_a_large_double_of_protobuf_is_no_rounded_integer_in_a_line_that_names_no_schema(tmp_path):
    schemas = MemorySchemas()
    schemas.add("sizes", 'syntax = "proto3"; message Size { double bytes = 1; string note = 2; }', PROTOBUF)
    encoder = schema_encoder(schemas, "sizes")
    old, new = (encoder.encode({"bytes": 1.5e16, "note": note}) for note in ("old", "new"))
    (line,) = consumed_lines([Record(0, 0, None, old, ())], schemas)
    edited = through_jq(with_fields(line, value_schema=None), lambda value: value.update(note="new"))
    (record,), warnings = produced_records([edited], "--schema sizes", saved_registry(schemas, tmp_path / "registry"))
    assert (record.value, warnings) == (new, [])


# Rounded numbers


@pytest.mark.parametrize(("exact", "rounded"), [(ID, ROUNDED_ID), (2**60, 1152921504606847000), (-ID, -ROUNDED_ID)])
def test_a_rounded_number_is_rejected_with_both_numbers_and_both_options(way, exact, rounded):
    line = through_jq(way.line(ORDER | {"id": exact, "items": []}))
    failure = rejection(line, way.options, way.registry_url)
    assert failure.message == f"Line 1: value_decoded.id is {rounded}, but was consumed as {exact}."
    assert failure.advice == (
        "If a tool such as jq has only rounded it, add --large-numbers restore. "
        "To send the line's number, add --large-numbers as-written."
    )
    for registry_url in (way.registry_url, ""):
        assert rejection(line, "", registry_url).advice == failure.advice


def test_only_the_checksum_shows_the_rounding_without_the_consumers_schema_file(tmp_path):
    failure = rejection(through_jq(Way("file", tmp_path).line(ORDER)))
    assert failure.message.endswith(f"id is {ROUNDED_ID}, but the checksum shows that the line's numbers are rounded.")


def test_restore_keeps_the_bytes_of_a_line_that_was_only_passed_on(way):
    line = through_jq(way.line(ORDER))
    assert way.produced(line, RESTORE)[0] == way.data(ORDER)
    for registry_url in (way.registry_url, ""):
        assert produced_records([line], RESTORE, registry_url)[0][0].value == way.data(ORDER)


def test_restore_keeps_the_digits_beside_an_edit_and_warns_once(way):
    line = through_jq(way.line(ORDER), mask)
    records, warnings = produced_records([line, line], f"{way.options} {RESTORE}", way.registry_url)
    assert [way.decoded(record.value) for record in records] == [way.decoded(way.data(MASKED))] * 2
    assert warnings == [
        "Warning: from line 1 on, rounded numbers such as value_decoded.id are sent as they were consumed. "
        "That also undoes a small change by jq, such as += 1."
    ]


def test_as_written_sends_an_edit_that_looks_rounded(way):
    order = ORDER | {"id": ROUNDED_ID}
    line = with_fields(way.line(ORDER | {"id": ROUNDED_ID - 1}), value_decoded=order)
    assert way.produced(line, AS_WRITTEN) == (way.data(order), [])


def test_as_written_does_not_send_the_old_bytes(way):
    line = through_jq(way.line(ORDER))
    failure = rejection(line, AS_WRITTEN, way.registry_url)
    assert failure.message.endswith("and the bytes of value would be sent.")
    assert failure.advice.startswith("To send value_decoded, add ")


def test_as_written_does_not_send_the_old_bytes_to_keep_a_schema_id(tmp_path):
    line = through_jq(Way("avro ID", tmp_path).line(ORDER | {"items": []}))
    options = Way("file", tmp_path).options
    assert "would lose its schema ID" in rejection(line, f"{options} {AS_WRITTEN}").message
    assert produced_records([line], f"{options} {RESTORE}")[0][0].value.startswith(framing.prefix(1))


def test_a_long_key_and_a_long_fraction_are_large_numbers():
    record = Record(0, 0, ID.to_bytes(8), b'{"n":1,"rate":0.10000000000000000001}', ())
    (line,) = consumed_lines([record], key_format=Format("long"), value_format=Format("json"))
    assert rejection(through_jq(line)).message == f"Line 1: key_decoded is {ROUNDED_ID}, but was consumed as {ID}."
    assert rejection(with_fields(line)).message.endswith("rate is 0.1, but was consumed as 0.10000000000000000001.")
    edit = through_jq(line, lambda value: value.update(n=2))
    (sent,), _ = produced_records([edit], f"--key-format long --value-format json {RESTORE}")
    assert (sent.key, sent.value) == (record.key, b'{"n":2,"rate":0.10000000000000000001}')


def test_neighbors_with_one_double_are_restored_by_name_but_not_in_an_edited_list(way):
    order = ORDER | {"items": [{"id": ID + 1, "note": "a"}, {"id": ID + 2, "note": "b"}]}
    data, _ = way.produced(through_jq(way.line(order), lambda value: value.update(note="new")), RESTORE)
    assert way.decoded(data) == way.decoded(way.data(order | {"note": "new"}))
    with pytest.raises(Failure, match=rf"value_decoded.items\[0\].id is {ROUNDED_ID}, but was consumed as"):
        way.produced(through_jq(way.line(order), lambda value: value["items"].reverse()), RESTORE)


def test_a_rounded_number_does_not_pass_as_its_removed_neighbor(way):
    order = ORDER | {"id": 7, "items": [{"id": ROUNDED_ID, "note": "a"}, {"id": ID, "note": "b"}]}
    with pytest.raises(Failure, match=f"is {ROUNDED_ID}, but was consumed as {ID}"):
        way.produced(through_jq(way.line(order), lambda value: value["items"].pop(0)), RESTORE)


def test_a_conversion_compares_with_what_the_registry_reads(tmp_path):
    way = Way("avro ID", tmp_path)
    way.options = "--schema json"
    for line, option in (
        (with_fields(way.line(ORDER), value_decoded=MASKED), ""),
        (through_jq(way.line(ORDER), mask), RESTORE),
    ):
        assert json.loads(way.produced(line, option)[0][5:]) == MASKED


# New numbers


@pytest.mark.parametrize("new_id", [ID + 1, ID + 10_000, ROUNDED_ID + 256_000])
def test_a_new_large_integer_needs_as_written(way, new_id):
    order = ORDER | {"id": new_id}
    line = with_fields(way.line(ORDER), value_decoded=order)
    for option in ("", RESTORE):
        failure = rejection(line, f"{way.options} {option}", way.registry_url)
        assert failure.message == f"Line 1: value_decoded.id is {new_id}, but was consumed as {ID}."
        assert failure.advice == (
            "If your tool keeps all digits, as Python does for integers, add --large-numbers as-written. "
            "jq may round such a number, and --large-numbers restore cannot restore this one."
        )
    assert way.produced(line, AS_WRITTEN) == (way.data(order), [])


@pytest.mark.parametrize(
    ("edit", "problem"),
    [
        ({"at": 2**53}, f"at is {2**53}, which the consumed record does not have"),
        ({"id": 2.5e30}, f"id is 2.5e+30, but was consumed as {10**30 + 1}"),
    ],
)
def test_a_new_field_and_an_integer_with_an_exponent_are_new_numbers(edit, problem):
    (line,) = consumed_lines([Record(0, 0, None, b'{"id":%d}' % (10**30 + 1), ())], value_format=Format("json"))
    edited = with_fields(line, value_decoded={"id": 10**30 + 1} | edit)
    assert rejection(edited, "--value-format json").message == f"Line 1: value_decoded.{problem}."


def test_a_new_integer_does_not_hide_a_fraction_that_python_has_rounded():
    value = b'{"id":%d,"rate":0.12345678901234567890123}' % ID
    (line,) = consumed_lines([Record(0, 0, None, value, ())], value_format=Format("json"))
    edited = with_fields(line, value_decoded=json.loads(value) | {"id": ID + 1})
    assert rejection(edited, "--value-format json").message == (
        f"Line 1: value_decoded.id is {ID + 1}, but was consumed as {ID}, "
        "and value_decoded.rate seems to be rounded to 0.12345678901234568."
    )


def test_an_edit_of_the_last_digit_is_not_sent_without_the_schema(way):
    line = with_fields(way.line(ORDER), value_decoded=ORDER | {"id": ID + 1})
    failure = rejection(line, AS_WRITTEN)
    assert ("the bytes of value would be sent" in failure.message, "del(" in failure.advice) == (True, False)


def test_a_line_without_its_bytes_needs_its_checksum_or_as_written(way):
    line = with_fields(way.line(ORDER), value=None, value_base64=None, value_schema=None)
    if "-" in json.loads(line)["value_checksum"]:
        assert way.produced(line) == (way.data(ORDER), [])
    line = with_fields(line, value_checksum=None)
    failure = rejection(line, f"{way.options} {RESTORE}", way.registry_url)
    assert failure.message == f"Line 1: value_decoded.id is {ID}, which kcli cannot compare with the consumed record."
    assert way.produced(line, AS_WRITTEN) == (way.data(ORDER), [])


def test_a_value_that_a_tool_has_parsed_cannot_be_compared():
    (line,) = consumed_lines([Record(0, 0, None, b'{"id":%d}' % ID, ())])
    parsed = with_fields(line, value={"id": ROUNDED_ID})
    assert rejection(parsed).message.startswith(f"Line 1: value.id is {ROUNDED_ID}, which kcli cannot compare")
    assert produced_records([parsed], AS_WRITTEN)[0][0].value == b'{"id":%d}' % ROUNDED_ID
    assert produced_records([with_fields(line, value={"id": 7})], "")[0][0].value == b'{"id":7}'
    parser = read_line_format(parse_request("produce t --input json"), Connection((), {}), 1 << 20).parser
    assert (parser.parse_together([line, parsed]), parser.parse_together([line]) is None) == (None, False)


def test_the_decoded_field_may_take_the_place_of_the_value(tmp_path):
    way = Way("json", tmp_path)
    line = with_fields(way.line(ORDER), value=ORDER, value_decoded=None)
    assert produced_records([line], "")[0][0].value == way.data(ORDER)


# Copies


@pytest.mark.parametrize(
    ("copy", "place"),
    [
        ({"key": ROUNDED_ID}, "the key"),
        ({"key": f"order-{ROUNDED_ID}"}, "the key"),
        ({"headers": {"id": str(ROUNDED_ID)}}, "the header id"),
        ({"value_decoded": ORDER | {"id": ROUNDED_ID, "note": str(ROUNDED_ID)}}, "a string in value_decoded"),
        ({"key": ROUNDED_ID, "value_decoded": ORDER | {"id": 0}}, "the key"),
    ],
)
def test_a_copy_of_a_rounded_number_needs_as_written(way, copy, place):
    line = with_fields(through_jq(way.line(ORDER | {"items": []})), **copy)
    for option in ("", RESTORE):
        failure = rejection(line, f"{way.options} {option}", way.registry_url)
        assert failure.message == (
            f"Line 1: {place} has {ROUNDED_ID}, which may be the rounded form of {ID} in the consumed value."
        )
    assert way.produced(line, AS_WRITTEN)[0]


def test_a_copy_of_a_rounded_number_is_rejected_without_the_decoded_field(tmp_path):
    way = Way("avro ID", tmp_path)
    line = with_fields(way.line(ORDER), key=ROUNDED_ID, value_decoded=None)
    assert "the rounded form of" in rejection(line, "", way.registry_url).message


def test_a_copy_of_a_rounded_number_is_rejected_without_the_consumers_schema_file(tmp_path):
    line = through_jq(Way("file", tmp_path).line(ORDER))
    assert produced_records([with_fields(line, key=str(ID))], RESTORE)[0][0].key == b"%d" % ID
    assert rejection(with_fields(line, key=ROUNDED_ID), RESTORE).message == (
        f"Line 1: the key has {ROUNDED_ID}, which may be a rounded number of value_decoded."
    )


def test_a_rounded_copy_in_a_new_typed_key_is_rejected(way):
    line = with_fields(through_jq(way.line(ORDER)), key_decoded=ROUNDED_ID)
    failure = rejection(line, f"{way.options} --key-format long {RESTORE}", way.registry_url)
    assert failure.message.startswith(f"Line 1: the key has {ROUNDED_ID}")


def test_an_exact_copy_of_a_number_that_looks_rounded_needs_no_schema_file(tmp_path):
    line = with_fields(Way("file", tmp_path).line(ORDER | {"id": ROUNDED_ID}), key=str(ROUNDED_ID))
    assert produced_records([line], "")[0][0].key == b"%d" % ROUNDED_ID


def test_a_key_that_looks_rounded_is_no_copy_of_another_number(way):
    line = with_fields(through_jq(way.line(ORDER)), key=str(ROUNDED_ID + 256_000))
    assert way.produced(line, RESTORE)[0] == way.data(ORDER)


@pytest.mark.parametrize("order_id", [ID, ROUNDED_ID, 2**60])
def test_a_key_with_the_exact_id_is_no_rounded_copy(way, order_id):
    order = ORDER | {"id": order_id}
    assert way.produced(with_fields(through_jq(way.line(order)), key=str(order_id)), RESTORE)[0] == way.data(order)


def test_a_copy_of_a_number_that_only_looks_rounded_is_sent_without_the_consumers_schema_file(tmp_path):
    line = through_jq(Way("file", tmp_path).line(ORDER | {"id": ROUNDED_ID, "items": []}))
    (sent,), warnings = produced_records([with_fields(line, key=ROUNDED_ID)], "")
    assert (sent.key, warnings) == (str(ROUNDED_ID).encode(), [])


def test_no_advice_sends_a_value_that_jq_has_parsed_and_rounded(tmp_path):
    line = through_jq(Way("json", tmp_path).line(ORDER))
    failure = rejection(with_fields(line, value=json.dumps({"id": ROUNDED_ID, "note": "new"})))
    assert f"value was edited, and {ROUNDED_ID} in it may have been rounded" in failure.message
    assert failure.advice.startswith("Edit value_decoded instead")


# Exports of earlier releases


@pytest.mark.parametrize("name", ["file", "avro ID", "json"])
def test_lines_of_earlier_releases_keep_their_bytes(name, tmp_path):
    """Version 2.0.0 has printed ORDER in these ways. The lines of 1.x are the same without the checksum."""
    way = Way(name, tmp_path)
    (line,) = [line for line in RELEASED_LINES.read_bytes().splitlines() if json.loads(line)["key"] == name]
    assert produced_records([line], "")[0][0].value == way.data(ORDER)
    if name == "json":  # it needs only the quick checksum
        assert json.loads(way.line(ORDER))["value_checksum"] == json.loads(line)["value_checksum"]
    for old_line in (line, with_fields(line, value_checksum=None)):
        assert way.produced(old_line) == (way.data(ORDER), [])
        assert f"but was consumed as {ID}" in rejection(through_jq(old_line), way.options, way.registry_url).message
        assert way.produced(through_jq(old_line), RESTORE)[0] == way.data(ORDER)
        if name != "file":
            assert produced_records([old_line], "", way.registry_url)[0][0].value == way.data(ORDER)
            assert json.loads(produced_records([old_line], "--schema json", way.registry_url)[0][0].value[5:]) == ORDER


def test_a_line_that_3_0_0_has_printed_with_a_schema_file_keeps_its_bytes_without_the_file(tmp_path):
    (line,) = [line for line in RELEASED_LINES.read_bytes().splitlines() if json.loads(line)["key"] == "file of 3.0.0"]
    data = Way("file", tmp_path).data(ORDER)
    assert produced_records([line], "")[0][0].value == data
    assert produced_records([through_jq(line)], RESTORE)[0][0].value == data


def test_the_option_needs_json_lines():
    with pytest.raises(UsageError, match="--large-numbers is for the lines of consume --json"):
        read_line_format(parse_request(f"produce t {RESTORE}"), Connection((), {}), 1 << 20)
