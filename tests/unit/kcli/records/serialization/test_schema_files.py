"""Schema files are used as they lie in an application's repository."""

import json
from pathlib import Path

import pytest

from kcli.errors import ConfigurationError
from kcli.records.consoles.format_options import FormatOptions, chosen_format
from kcli.records.serialization import VALUE, InvalidValue
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.encoder import format_encoder
from kcli_protocol.primitives import uvarint


@pytest.fixture(autouse=True)
def in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(files):
    for name, content in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(content if isinstance(content, str) else json.dumps(content))


def format_of(path, type_name=None):
    return chosen_format(VALUE, FormatOptions(None, None, None, None, path, type_name), "t")


def encoded(value, path, type_name=None):
    return format_encoder(format_of(path, type_name)).encode(value)


def decoder_of(path, type_name=None):
    return RecordDecoder(lambda: None, value_format=format_of(path, type_name))


def record(name, /, **fields):
    declared = [{"name": field, "type": kind} for field, kind in fields.items()]
    return {"type": "record", "name": name, "namespace": "shop", "fields": declared}


def size(*symbols):
    return {"type": "enum", "name": "shop.Size", "symbols": symbols}


ORDER = record("Order", item="Item", size="Size")
ITEM = record("Item", size="shop.Size")
LARGE = {"item": {"size": "L"}, "size": "L"}


@pytest.mark.parametrize(
    "files",
    [
        {"s/order.avsc": ORDER, "s/item.avsc": ITEM, "s/size.avsc": size(*"SML"), "s/broken.avsc": '{"type": '},
        {"s/order.json": ORDER, "s/types.json": [ITEM, size(*"SML")], "s/package.json": {"name": "shop"}},
        {
            "avro/a/order.avsc": ORDER,
            "avro/a/old.avsc": record("Old", size=size(*"SL")),
            "avro/b/types.avsc": [ITEM, size(*"SML")],
        },
        {"order.avsc": ORDER, "item.avsc": record("Item", size=size(*"SML")), "size.avsc": size(*"SML") | {"doc": "a"}},
        {"order.avsc": record("Order", item="Item", size=size(*"SML")), "item.avsc": ITEM, "size.avsc": size(*"SL")},
    ],
    ids=["beside", "named json", "not inside another type", "equal copies", "own definition"],
)
def test_an_avro_type_is_found_at_the_top_level_of_a_neighbor(files):
    save(files)
    path = next(iter(files))
    assert (encoded(LARGE, path), decoder_of(path).value(b"\4\4").value) == (b"\4\4", LARGE)


@pytest.mark.parametrize(
    "files",
    [
        {"order.avsc": ORDER, "item.avsc": ITEM, "size-1.avsc": size(*"SL"), "size-2.avsc": size(*"SML")},
        {"order.avsc": ORDER, "item.avsc": record("Item", size=size(*"SL")), "size.avsc": size(*"SML")},
        {"order.avsc": record("Order", size=size(*"SML"), item="Item"), "item.avsc": record("Item", size=size(*"SL"))},
    ],
    ids=["two neighbors", "inside a used type", "own definition"],
)
def test_two_definitions_of_an_avro_type_are_rejected(files):
    save(files)
    with pytest.raises(ConfigurationError, match=r"define the Avro type shop\.Size differently"):
        encoded(LARGE, "order.avsc")


def test_a_primitive_type_is_the_same_in_its_long_form():
    items = {"a.avsc": record("Item", n="int"), "b.avsc": record("Item", n={"type": "int"})}
    save({"order.avsc": record("Order", item="Item"), **items})
    assert encoded({"item": {"n": 1}}, "order.avsc") == b"\2"


def test_avro_files_may_refer_to_each_other_and_have_defaults():
    member = record("Member", team=["null", "Team"])
    member["fields"].append({"name": "age", "type": "int", "default": 3})
    save({"team.avsc": record("Team", lead="Member"), "member.avsc": member})
    assert encoded({"lead": {"team": {"lead": {"team": None}}}}, "team.avsc") == b"\2\0\6\6"


@pytest.mark.parametrize(("type_name", "data"), [("shop.Order", b"\4\4"), ("Order", b"\4\4"), ("union", b"\0\4\4")])
def test_a_list_of_avro_definitions_needs_a_type(type_name, data):
    save({"all.avsc": [ORDER, ITEM, size(*"SML")]})
    assert (encoded(LARGE, "all.avsc", type_name), decoder_of("all.avsc", type_name).value(data).value) == (data, LARGE)
    with pytest.raises(ConfigurationError, match="lists Avro types") as rejection:
        decoder_of("all.avsc")
    assert rejection.value.advice.endswith("union or with one of these: shop.Order, shop.Item, shop.Size")
    with pytest.raises(ConfigurationError, match="it has no type named Cart"):
        decoder_of("all.avsc", "Cart")


@pytest.mark.parametrize("branches", [["null", size("S")], ["shop.Item", "shop.Size"]])
def test_a_list_with_a_primitive_or_a_name_is_a_union(branches):
    save({"union.avsc": branches, "types.avsc": [ITEM, size("S")]})
    assert encoded("S", "union.avsc") == b"\2\0"


def test_the_content_tells_an_avro_schema_from_a_json_schema():
    about_records = {"title": "record", "type": "object", "properties": {"type": {"const": "record"}}}
    save({"a.json": ITEM, "b.avro": ITEM, "c.json": about_records, "d.json": "{"})
    assert [format_of(path).name for path in ("a.json", "b.avro", "c.json", "d.json")] == ["avro"] * 2 + ["json"] * 2


def test_avro_idl_must_be_converted():
    save({"shop.avdl": "protocol Shop { record Order { long id; } }"})
    with pytest.raises(ConfigurationError, match=r"it is Avro IDL\. Convert it"):
        decoder_of("shop.avdl")


COMMON = {"$ref": "../core/common.json#/definitions/id"}


@pytest.mark.parametrize(
    "schema",
    [
        {"items": COMMON},
        {"$id": "order.json", "items": COMMON},
        {"$id": "urn:shop:order", "items": COMMON},
        {"$id": "https://schemas.invalid/order.json", "items": COMMON},
        {"$ref": "#/definitions/ids", "definitions": {"ids": {"items": COMMON}}},
        {
            "$id": "https://schemas.invalid/v1/events/order.json",
            "items": {"$ref": "https://schemas.invalid/v1/core/id.json"},
        },
        {"$id": "https://schemas.invalid/a/order.json", "items": {"$ref": "https://schemas.invalid/v2/count.json"}},
        {"items": {"$ref": "flat/count.json"}},
        {"items": {"$ref": "id.json"}, "definitions": {"id": {"$id": "id.json", "type": "integer"}}},
    ],
    ids=[
        "no id",
        "relative id",
        "urn",
        "unlike the directories",
        "root ref",
        "url",
        "url by name",
        "by name",
        "bundled",
    ],
)
def test_a_reference_leads_to_the_file_at_its_path_rather_than_to_a_namesake(schema):
    namesakes = {"events/common.json": {"definitions": {"id": {}}}, "events/id.json": {}}
    core = {"core/common.json": {"definitions": {"id": {"$ref": "id.json"}}}, "core/id.json": {"type": "integer"}}
    save({"events/order.json": schema, "events/count.json": {"type": "integer"}, **namesakes, **core})
    assert encoded([7], "events/order.json") == b"[7]"
    with pytest.raises(InvalidValue, match="is not of type 'integer'"):
        encoded(["seven"], "events/order.json")


FLOW = 'syntax = "proto3"; message Flow { uint32 kind = 1; bytes address = 2; uint32 packets = 3; string host = 4; }'


def delimited(message):
    return uvarint(len(message)) + message


def test_protobuf_behind_its_length_is_decoded_rightly_or_not_at_all():
    save({"flow.proto": FLOW})
    decoder = decoder_of("flow.proto")
    for length in range(1, 200):
        host = b"\x22" + delimited(b"a" * length)
        flow = {"kind": 1, "address": "", "packets": 5, "host": "a" * length}
        for message in (b"\x08\1\x18\5" + host, b"\x18\5\x08\1" + host):
            assert [decoder.value(data).value for data in (message, delimited(message))] == [flow] * 2
        assert decoder.value(delimited(b"\x08\1\x18\5" + host + b"\x28\1")) is None, "it has an unknown field"


@pytest.mark.parametrize(
    ("fields", "data", "shown"),
    [
        ("string name = 1;", b"\n\x09abcdefghi", {"name": "abcdefghi"}),
        ("uint32 a = 1; string b = 2;", b"\x08\x12\x12\5abcde", {"a": 18, "b": "abcde"}),
        ("string name = 1;", b"\x10\1\x1a\x0dunknown field", {"name": ""}),
    ],
)
def test_a_protobuf_tag_is_not_taken_for_a_length(fields, data, shown):
    save({"m.proto": f'syntax = "proto3"; message M {{ {fields} }}'})
    assert decoder_of("m.proto").value(data).value == shown
