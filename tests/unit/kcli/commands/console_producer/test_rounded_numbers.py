"""Lines that have passed through jq 1.6, which rounds all numbers to doubles and prints 10.0 as 10."""

import json
from decimal import Decimal
from pathlib import Path

import pytest

from kcli.errors import Failure
from kcli.records.registry import JSON, PROTOBUF
from kcli.records.serialization import framing
from kcli.records.serialization.encoder import format_encoder, schema_encoder
from kcli.records.serialization.formats import Format
from kcli_protocol.records.batch import Record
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

    def produced(self, line):
        (record,), warnings = produced_records([line], self.options, self.registry_url)
        return record.value, warnings


@pytest.fixture(params=["file", "avro ID", "json ID", "json", "msgpack"])
def way(request, tmp_path):
    return Way(request.param, tmp_path)


@pytest.mark.parametrize("order", [ORDER, ORDER | {"id": 2**60, "items": []}, ORDER | {"id": 7, "items": []}])
def test_a_line_that_was_only_passed_on_keeps_its_bytes(way, order):
    line = through_jq(way.line(order))
    assert way.produced(line)[0] == way.data(order)
    for registry_url in (way.registry_url, ""):
        assert produced_records([line], "", registry_url)[0][0].value == way.data(order)


def test_a_tool_that_keeps_integers_may_reword_the_other_numbers(way):
    line = with_fields(way.line(ORDER), value_decoded=ORDER | {"price": 10})
    assert produced_records([line], "")[0][0].value == way.data(ORDER)
    assert way.produced(line) == (way.data(ORDER), [])


def test_an_edit_of_other_fields_keeps_the_digits_and_says_so(way):
    def edit(order):
        order["note"] = order["items"][0]["note"] = "new"

    data, (warning,) = way.produced(through_jq(way.line(ORDER), edit))
    edited = ORDER | {"note": "new", "items": [{"id": 2**63 - 1, "note": "new"}]}
    printed = consumed_lines([Record(0, 0, None, data, ())], SCHEMAS, value_format=way.printed_format)[0]
    assert json.dumps(json.loads(printed)["value_decoded"], sort_keys=True) == json.dumps(edited, sort_keys=True)
    assert "was rounded, as by jq. It is sent as it was consumed" in warning


@pytest.mark.parametrize("old_id", [ID, ROUNDED_ID])
def test_an_edit_of_the_last_digit_is_sent_only_with_the_schema(way, old_id):
    order = ORDER | {"id": old_id + 1}
    line = with_fields(way.line(ORDER | {"id": old_id}), value_decoded=order)
    assert way.produced(line) == (way.data(order), [])
    with pytest.raises(Failure, match="the bytes of value would be sent") as raised:
        produced_records([line], "")
    assert "del(" not in raised.value.advice


def test_an_edit_of_the_last_digit_is_noticed_beside_a_number_that_looks_rounded(way):
    order = ORDER | {"items": [{"id": ROUNDED_ID, "note": "old"}]}
    with pytest.raises(Failure, match="the bytes of value would be sent"):
        produced_records([with_fields(way.line(order), value_decoded=order | {"id": ID + 1})], "")


def test_an_edit_that_looks_rounded_is_not_undone_after_an_edit_of_the_last_digit(way):
    orders = [ORDER | {"id": old_id, "items": []} for old_id in (ID, ROUNDED_ID - 1)]
    edits = [order | {"id": order["id"] + 1} for order in orders]
    lines = [with_fields(way.line(order), value_decoded=edit) for order, edit in zip(orders, edits, strict=True)]
    with pytest.raises(Failure, match="Line 2: a number in value_decoded looks rounded") as raised:
        produced_records(lines, way.options, way.registry_url)
    assert "remove the fields value, value_base64 and value_checksum" in raised.value.advice
    lines = [with_fields(line, value=None, value_base64=None, value_checksum=None) for line in lines]
    records, _ = produced_records(lines, way.options, way.registry_url)
    assert [record.value for record in records] == [way.data(edit) for edit in edits]


@pytest.mark.parametrize("edit", [{"price": 2.5}, {"id": ID + 10_000}, {"id": 2**63 - 1}])
def test_a_rounded_number_is_restored_after_other_edits_with_all_digits(way, edit):
    lines = [with_fields(way.line(ORDER), value_decoded=ORDER | edit), through_jq(way.line(ORDER))]
    records, _ = produced_records(lines, way.options, way.registry_url)
    assert [record.value for record in records] == [way.data(ORDER | edit), way.data(ORDER)]


def test_an_edit_of_the_last_digits_of_a_fraction_does_not_stop_the_restoration(tmp_path):
    way = Way("json", tmp_path)
    edited = way.line(ORDER).replace(b'"price":10.0', b'"price":10.00000000000000000001')
    records, _ = produced_records([edited, through_jq(way.line(ORDER))], way.options)
    assert (b"10.00000000000000000001" in records[0].value, records[1].value) == (True, way.data(ORDER))


def test_a_large_double_of_protobuf_is_no_rounded_integer_in_a_line_that_names_no_schema(tmp_path):
    schemas = MemorySchemas()
    schemas.add("sizes", 'syntax = "proto3"; message Size { double bytes = 1; string note = 2; }', PROTOBUF)
    encoder = schema_encoder(schemas, "sizes")
    old, new = (encoder.encode({"bytes": 1.5e16, "note": note}) for note in ("old", "new"))
    (line,) = consumed_lines([Record(0, 0, None, old, ())], schemas)
    edited = through_jq(with_fields(line, value_schema=None), lambda value: value.update(note="new"))
    (record,), warnings = produced_records([edited], "--schema sizes", saved_registry(schemas, tmp_path / "registry"))
    assert (record.value, warnings) == (new, [])


def test_a_computed_number_is_sent_only_without_the_checksum(way):
    line = with_fields(way.line(ORDER), value_decoded=ORDER | {"id": ROUNDED_ID + 1000})
    with pytest.raises(Failure, match=f"Line 1: {ROUNDED_ID + 1000} in value_decoded may have been rounded") as raised:
        way.produced(line)
    assert raised.value.advice.endswith("remove value_checksum.")
    data, (warning,) = way.produced(with_fields(line, value_checksum=None))
    assert (data, "may have been rounded" in warning) == (way.data(ORDER | {"id": ROUNDED_ID + 1000}), True)


def test_neighbors_with_one_double_are_restored_by_name_but_not_in_an_edited_list(way):
    order = ORDER | {"items": [{"id": ID + 1, "note": "a"}, {"id": ID + 2, "note": "b"}]}
    data, _ = way.produced(through_jq(way.line(order), lambda value: value.update(note="new")))
    printed = consumed_lines([Record(0, 0, None, data, ())], SCHEMAS, value_format=way.printed_format)[0]
    assert json.loads(printed)["value_decoded"] == order | {"note": "new"}
    with pytest.raises(Failure, match="may have been rounded"):
        way.produced(through_jq(way.line(order), lambda value: value["items"].reverse()))


def test_a_line_without_a_checksum_is_rejected_if_its_bytes_show_the_rounding(way):
    order = ORDER | {"id": 7, "items": [{"id": ID + 1, "note": "a"}, {"id": ID + 2, "note": "b"}]}
    line = with_fields(way.line(order), value_checksum=None)
    with pytest.raises(Failure, match=f"Line 1: {ROUNDED_ID} in value_decoded may have been rounded") as raised:
        way.produced(through_jq(line, lambda value: value["items"].reverse()))
    assert raised.value.advice.endswith("remove the fields value and value_base64 of that line.")
    edited = order | {"items": [{"id": ROUNDED_ID, "note": "a"}]}
    assert way.produced(with_fields(line, value_decoded=edited, value=None, value_base64=None))[0] == way.data(edited)


def test_a_conversion_rejects_rounded_numbers_but_not_a_number_that_looks_so(tmp_path):
    way = Way("avro ID", tmp_path)
    way.options = "--schema json"
    with pytest.raises(Failure, match="may have been rounded"):
        way.produced(through_jq(way.line(ORDER)))
    order = ORDER | {"id": ROUNDED_ID, "items": []}
    data, warnings = way.produced(way.line(order))
    assert (json.loads(data[5:]), warnings) == (order, [])
    for items in ([], ORDER["items"]):
        line = with_fields(way.line(order | {"items": items}), value_decoded=order | {"items": items, "note": "new"})
        data, (warning,) = way.produced(line)
        assert (json.loads(data[5:])["id"], "may have been rounded" in warning) == (ROUNDED_ID, True)


COPIES = [
    {"key": ROUNDED_ID},
    {"key": f"order-{ROUNDED_ID}"},
    {"headers": {"id": str(ROUNDED_ID)}},
    {"value_decoded": ORDER | {"id": ROUNDED_ID, "note": str(ROUNDED_ID)}},
    {"key": ROUNDED_ID, "value_decoded": ORDER | {"id": 0}},
]


@pytest.mark.parametrize("copy", COPIES)
def test_a_copy_of_a_rounded_number_is_sent_only_without_the_checksum(way, copy):
    line = with_fields(through_jq(way.line(ORDER)), **copy)
    with pytest.raises(Failure, match=f"Line 1: {ROUNDED_ID} in value_decoded may .* has a copy of it"):
        way.produced(line)
    assert way.produced(with_fields(line, value_checksum=None))[0]


def test_a_copy_of_a_rounded_number_is_rejected_without_the_consumers_schema_file(tmp_path):
    line = through_jq(Way("file", tmp_path).line(ORDER))
    assert produced_records([with_fields(line, key=str(ID))], "")[0]
    with pytest.raises(Failure, match=f"Line 1: {ROUNDED_ID} in value_decoded may .* has a copy of it"):
        produced_records([with_fields(line, key=ROUNDED_ID)], "")


def test_a_key_that_looks_rounded_is_no_copy_of_another_number(way):
    line = with_fields(through_jq(way.line(ORDER)), key=str(ROUNDED_ID + 256_000))
    assert way.produced(line)[0] == way.data(ORDER)


def test_a_rounded_copy_needs_no_schema_if_kcli_can_read_the_bytes(tmp_path):
    way = Way("avro ID", tmp_path)
    with pytest.raises(Failure) as raised:
        produced_records([with_fields(through_jq(way.line(ORDER)), key=ROUNDED_ID)], "", way.registry_url)
    assert raised.value.advice.endswith("If the copy is right, remove value_checksum.")


def test_a_rounded_copy_in_a_new_typed_key_is_rejected(way):
    line = through_jq(way.line(ORDER))
    options = f"{way.options} --key-format long"
    (sent,), _ = produced_records([with_fields(line, key_decoded=ID)], options, way.registry_url)
    assert sent.key == ID.to_bytes(8)
    with pytest.raises(Failure, match="has a copy of it"):
        produced_records([with_fields(line, key_decoded=ROUNDED_ID)], options, way.registry_url)


def test_an_exact_key_beside_a_rounded_number_passes_with_the_advised_schema(tmp_path):
    way = Way("file", tmp_path)
    order = ORDER | {"id": ROUNDED_ID}
    line = with_fields(through_jq(way.line(order)), key=str(ROUNDED_ID))
    with pytest.raises(Failure) as raised:
        produced_records([line], "")
    assert "If the copy is right, add the consumer's --value-schema FILE" in raised.value.advice
    assert way.produced(line)[0] == way.data(order)


def test_a_copy_of_a_number_that_only_looks_rounded_is_sent_without_the_consumers_schema_file(tmp_path):
    line = through_jq(Way("file", tmp_path).line(ORDER | {"id": ROUNDED_ID, "items": []}))
    (sent,), warnings = produced_records([with_fields(line, key=ROUNDED_ID)], "")
    assert (sent.key, warnings) == (str(ROUNDED_ID).encode(), [])


def test_a_copy_of_a_rounded_number_gets_one_warning_in_a_plain_format_without_its_bytes(tmp_path):
    line = with_fields(through_jq(Way("json", tmp_path).line(ORDER)), key=ROUNDED_ID, value=None)
    _, warnings = produced_records([line, line], "--value-format json")
    (warning,) = [warning for warning in warnings if "copied" in warning]
    assert f"{ROUNDED_ID} may have been rounded, as by jq, and copied from value_decoded" in warning


@pytest.mark.parametrize("order_id", [ID, ROUNDED_ID, 2**60])
@pytest.mark.parametrize("name", ["avro ID", "json ID", "json", "msgpack"])
def test_a_key_with_the_exact_id_is_no_rounded_copy(name, order_id, tmp_path):
    way = Way(name, tmp_path)
    line = with_fields(through_jq(way.line(ORDER | {"id": order_id})), key=str(order_id))
    (sent,), warnings = produced_records([line], "", way.registry_url)
    assert (sent.key, warnings) == (b"%d" % order_id, [])


@pytest.mark.parametrize("order_id", [ID, ROUNDED_ID])
def test_the_schema_file_shows_that_a_key_has_the_exact_id(order_id, tmp_path):
    way = Way("file", tmp_path)
    line = with_fields(through_jq(way.line(ORDER | {"id": order_id})), key=str(order_id))
    assert way.produced(line)[0] == way.data(ORDER | {"id": order_id})


def test_no_advice_sends_a_value_that_jq_has_parsed_and_rounded(tmp_path):
    line = through_jq(Way("json", tmp_path).line(ORDER))
    with pytest.raises(Failure, match=f"value was edited, and {ROUNDED_ID} in it may have been rounded") as raised:
        produced_records([with_fields(line, value=json.dumps({"id": ROUNDED_ID, "note": "new"}))], "")
    assert raised.value.advice.startswith("Edit value_decoded instead")


def test_a_long_key_and_a_long_fraction_keep_their_digits():
    record = Record(0, 0, ID.to_bytes(8), b'{"n":1,"rate":0.10000000000000000001}', ())
    (line,) = consumed_lines([record], key_format=Format("long"), value_format=Format("json"))
    edit = through_jq(line, lambda value: value.update(n=2))
    (sent,), _ = produced_records([edit], "--key-format long --value-format json")
    assert (sent.key, sent.value) == (record.key, b'{"n":2,"rate":0.10000000000000000001}')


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
        assert way.produced(through_jq(old_line))[0] == way.data(ORDER)
        if name != "file":
            assert produced_records([through_jq(old_line)], "")[0][0].value == way.data(ORDER)


def test_a_line_that_3_0_0_has_printed_with_a_schema_file_keeps_its_bytes_without_the_file(tmp_path):
    (line,) = [line for line in RELEASED_LINES.read_bytes().splitlines() if json.loads(line)["key"] == "file of 3.0.0"]
    records, _ = produced_records([line, through_jq(line)], "")
    assert [record.value for record in records] == [Way("file", tmp_path).data(ORDER)] * 2
