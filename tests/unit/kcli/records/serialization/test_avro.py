"""Conversion between Avro and JSON.

The expected bytes are what fastavro writes for the schema, including logical types.
"""

import io
import json
import sys
from datetime import UTC, date, datetime, time
from decimal import Decimal
from uuid import UUID

import fastavro
import pytest

from kcli.records.serialization import INVALID_TEXT, InvalidValue, Notation, Undecodable
from kcli.records.serialization.avro_codec import AvroCodec
from kcli.text import exact_json
from kcli_schemas import InvalidSchema

ID = "123e4567-e89b-12d3-a456-426614174000"


def logical(underlying, name, /, **configs):
    return {"type": underlying, "logicalType": name, **configs}


def record(name, /, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


def codec_of(schema, notation=Notation.READABLE):
    return AvroCodec(json.dumps(schema), (), notation, is_framed=False)


def written(schema, datum):
    stream = io.BytesIO()
    fastavro.schemaless_writer(stream, schema, datum)
    return stream.getvalue()


MONEY = logical("bytes", "decimal", precision=30, scale=2)
MILLIS = logical("long", "timestamp-millis")
ITEM = record("shop.Item", sku="string", price=MONEY)
ORDER = record("shop.Order", id="long", items={"type": "array", "items": ITEM}, gift=["null", "Item"])
CHAIN = record("Link", at=MILLIS, next=["null", "Link"])
PETS = [record("Cat", name="string"), record("Dog", name="string", tricks="int")]
VALUES = [
    (MONEY, Decimal("-1234567890123456789012345678.90"), "-1234567890123456789012345678.90"),
    (logical("fixed", "decimal", name="F", size=4, precision=8, scale=3), Decimal("-0.001"), "-0.001"),
    (logical("bytes", "big-decimal"), b"\x04\x04\xd2\x04", "12.34"),
    (logical("string", "uuid"), UUID(ID), ID),
    (logical("fixed", "uuid", name="F", size=16), UUID(ID).bytes, ID),
    (logical("int", "date"), date(1969, 12, 31), "1969-12-31"),
    (logical("int", "time-millis"), time(1, 2, 3, 4000), "01:02:03.004"),
    (logical("long", "time-micros"), time(23, 59, 59, 999999), "23:59:59.999999"),
    (MILLIS, datetime(1969, 12, 31, 23, 59, 59, 999000, UTC), "1969-12-31T23:59:59.999Z"),
    (MILLIS, (1 << 63) - 1, (1 << 63) - 1),
    (logical("long", "timestamp-micros"), datetime(1, 1, 1, tzinfo=UTC), "0001-01-01T00:00:00.000000Z"),
    (logical("long", "timestamp-nanos"), 1_769_860_800_123_456_789, "2026-01-31T12:00:00.123456789Z"),
    (logical("long", "local-timestamp-millis"), 1_769_860_800_000, "2026-01-31T12:00:00.000"),
    (
        logical("fixed", "duration", name="F", size=12),
        b"\1\0\0\0\2\0\0\0\3\0\0\0",
        {"months": 1, "days": 2, "milliseconds": 3},
    ),
    (logical("string", "date"), "not a date", "not a date"),
    ("float", 0.1, 0.1),
    ("double", float("-inf"), "-Infinity"),
    ("bytes", b"\x00\xff", "AP8="),
    ({"type": "map", "values": ["null", "float"]}, {"a": None, "b": 2.7}, {"a": None, "b": 2.7}),
    (["null", logical("int", "date"), MILLIS], ("long", 5), "1970-01-01T00:00:00.005Z"),
    (["float", "double", "long"], ("double", 0.123456789012), 0.123456789012),
    (["bytes", "string", {"type": "enum", "name": "E", "symbols": ["A"]}], ("string", "abcd"), "abcd"),
    (PETS, ("Dog", {"name": "Rex", "tricks": 2}), {"name": "Rex", "tricks": 2}),
    (
        CHAIN,
        {"at": 0, "next": {"at": 1, "next": None}},
        {"at": "1970-01-01T00:00:00.000Z", "next": {"at": "1970-01-01T00:00:00.001Z", "next": None}},
    ),
]


@pytest.mark.parametrize(("schema", "datum", "value"), VALUES)
def test_avro_values_are_decoded_to_json_and_encoded_back(schema, datum, value):
    data = written(schema, datum)
    assert codec_of(schema).decode(data) == value
    assert codec_of(schema).encode(value) == data
    confluents = codec_of(schema, Notation.CONFLUENT)
    assert confluents.encode(confluents.decode(data)) == data


def test_confluents_notation_is_avros_json_encoding():
    data = codec_of(ORDER).encode({"id": 1, "items": [], "gift": {"sku": "a", "price": "2.55"}})
    value = {"id": 1, "items": [], "gift": {"shop.Item": {"sku": "a", "price": "\x00\xff"}}}
    assert codec_of(ORDER, Notation.CONFLUENT).decode(data) == value


@pytest.mark.parametrize(
    ("schema", "typed", "value"),
    [
        (MONEY, b"1234567890123456789.1", "1234567890123456789.10"),
        (MONEY, b'"1e3"', "1000.00"),
        (MILLIS, b'"2026-01-31 13:00+01:00"', "2026-01-31T12:00:00.000Z"),
        (MILLIS, b"1000", "1970-01-01T00:00:01.000Z"),
        (["null", "string"], b'{"string": "a"}', "a"),
        (ORDER, b'{"id": 1, "items": []}', {"id": 1, "items": [], "gift": None}),
    ],
)
def test_alternative_json_spellings_of_avro_values_are_accepted(schema, typed, value):
    codec = codec_of(schema)
    assert codec.decode(codec.encode(exact_json.loads(typed))) == value


def test_field_defaults_are_read_in_avro_json_notation():
    fields = [{"name": "price", "type": MONEY, "default": "\x64"}, {"name": "n", "type": ["int", "null"], "default": 7}]
    codec = codec_of({"type": "record", "name": "R", "fields": fields})
    assert codec.decode(codec.encode({})) == {"price": "1.00", "n": 7}


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"id": "1"}, 'value.id: expected a whole number, not "1"'),
        ({"id": True}, "value.id: expected a whole number, not true"),
        ({"id": 1 << 63}, "value.id: expected a whole number of 64 bits, not 9223372036854775808"),
        ({"items": [{"sku": "a"}]}, "value.items[0].price: it is missing, and has no default"),
        (
            {"gift": {"sku": "a", "price": 0.125}},
            "value.gift.price: expected at most 2 digits after the point, not 0.125",
        ),
        ({"gift": {"Item": {"sku": 1}}}, "value.gift.sku: expected a string, not 1"),
        ({"itmes": []}, "value.itmes: shop.Order has no such field. Did you mean items?"),
    ],
)
def test_invalid_avro_value_error_includes_its_path(changes, message):
    with pytest.raises(InvalidValue) as error:
        codec_of(ORDER).encode({"id": 1, "items": []} | changes)
    assert error.value.describe("value") == message


@pytest.mark.parametrize(
    ("schema", "data", "reason"),
    [
        (ORDER, b"\x02", "is too short"),
        ("long", b"\x02\x02", "longer than its schema"),
        (["null", "long"], b"\x08", "does not match"),
        (CHAIN, b"\x00\x02" * 200_000, "nested too deeply"),
    ],
    ids=["short", "long", "branch", "deep"],
)
def test_bytes_that_do_not_match_the_avro_schema_are_undecodable(schema, data, reason):
    with pytest.raises(Undecodable, match=reason):
        codec_of(schema).decode(data)


@pytest.mark.parametrize("text", ["{", '"Unknown"', '{"type": "record", "name": "R"}', "7"])
def test_invalid_avro_schema_is_rejected(text):
    with pytest.raises(InvalidSchema):
        AvroCodec(text, (), Notation.READABLE, is_framed=False)


EVENTS = [record("shop.Opened", account="string"), record("shop.Closed", account="string")]
LONGS = {"type": "map", "values": "long"}


@pytest.mark.parametrize(
    ("schema", "datum", "value"),
    [
        (EVENTS, ("shop.Opened", {"account": "a"}), {"shop.Opened": {"account": "a"}}),
        (EVENTS, ("shop.Closed", {"account": "a"}), {"shop.Closed": {"account": "a"}}),
        ([record("A", id="int"), record("B", id="string")], ("B", {"id": "a"}), {"id": "a"}),
        ([record("A", id="int", note=["null", "int"]), record("B", id="int")], ("B", {"id": 1}), {"id": 1}),
        (["int", "long"], ("int", 5), 5),
        (["int", "long"], ("long", 5), {"long": 5}),
        (["int", "long"], ("long", 1 << 40), 1 << 40),
        (["string", "bytes"], ("bytes", b"A"), {"bytes": "QQ=="}),
        (["double", "string"], ("string", "NaN"), {"string": "NaN"}),
        (["long", LONGS], ("map", {"long": 5}), {"long": 5}),
        (["int", "long", LONGS], ("map", {"long": 5}), {"map": {"long": 5}}),
    ],
)
def test_union_value_is_tagged_with_its_branch_only_if_ambiguous(schema, datum, value):
    data = written(schema, datum)
    assert (codec_of(schema).decode(data), codec_of(schema).encode(value)) == (value, data)


def test_value_matching_several_union_records_is_rejected():
    with pytest.raises(InvalidValue) as error:
        codec_of(record("Event", what=EVENTS)).encode({"what": {"account": "a"}})
    message = 'value.what: it matches shop.Opened and shop.Closed. Specify the branch: {"shop.Opened": ...}'
    assert error.value.describe("value") == message


def test_ambiguous_avro_union_record_is_decoded_with_a_type_field_in_numeric_notation():
    data = written(EVENTS, ("shop.Closed", {"account": "a"}))
    assert codec_of(EVENTS, Notation.NUMERIC).decode(data) == {"account": "a", "@type": "shop.Closed"}


def test_the_default_of_a_union_belongs_to_its_first_branch():
    fields = [
        {"name": "what", "type": EVENTS, "default": {"account": ""}},
        {"name": "size", "type": ["double", "long"], "default": 1},
    ]
    codec = codec_of({"type": "record", "name": "R", "fields": fields})
    assert exact_json.dumps(codec.decode(codec.encode({}))) == b'{"what":{"shop.Opened":{"account":""}},"size":1.0}'


def test_deep_unions_of_similar_records_do_not_take_exponential_time():
    inner = record("B", next=["null", "A", "B"], last="string")
    codec, value = codec_of(record("A", next=["null", "A", inner], last="int")), None
    for _ in range(60):
        value = {"next": value, "last": "b"}
    assert codec.decode(codec.encode({"next": value, "last": 1})) == {"next": value, "last": 1}


def test_invalid_avro_field_does_not_prevent_decoding_other_fields():
    codec, remarks = codec_of(record("R", id="long", text="string", sum=logical("bytes", "big-decimal"))), []
    value = codec.decode(b"\x0e\x08caf\xe9\x02\x7e", remarks.append)
    assert (value, remarks) == ({"id": 7, "text": "caf\ufffd", "sum": {"@bytes": "fg=="}}, [INVALID_TEXT])
    assert codec.encode(value).endswith(b"\x02\x7e")


def test_a_schema_may_have_comments():
    text = '// a "note\n{"type": /* for now */ "string", "doc": "http://a/*b"}'
    assert AvroCodec(text, (), Notation.READABLE, is_framed=False).decode(b"\x02a") == "a"


def test_only_long_recursive_records_need_the_private_reader_of_fastavro(monkeypatch):
    short_record = b"\x00\x02" * 3 + b"\x00\x00"
    value = codec_of(CHAIN).decode(short_record)
    monkeypatch.setitem(sys.modules, "fastavro._read_py", None)
    assert codec_of(CHAIN).decode(short_record) == value
    with pytest.raises(Undecodable, match="too long to decode safely"):
        codec_of(CHAIN).decode(b"\x00\x02" * 200_000)


def test_an_enum_may_have_the_symbols_that_java_accepts():
    state = {"type": "enum", "name": "State", "symbols": ["S1", "ÅPEN"]}
    schema = record("Case", states={"type": "array", "items": state})
    schema["fields"].append({"name": "last", "type": "State", "default": "ÅPEN"})
    codec = codec_of(schema)
    assert codec.encode({"states": ["ÅPEN", "S1"]}) == b"\4\2\0\0\2"
    assert codec.decode(b"\4\2\0\0\2") == {"states": ["ÅPEN", "S1"], "last": "ÅPEN"}
    with pytest.raises(InvalidValue, match="one of S1, ÅPEN"):
        codec.encode({"states": ["S0"]})


@pytest.mark.parametrize(
    ("text", "moment"),
    [
        ("20260131T123000.500Z", "2026-01-31T12:30:00.500Z"),
        ("2026-01-31 12:30:00,5 +01:00", "2026-01-31T11:30:00.500Z"),
        ("2026-01-31T12", "2026-01-31T12:00:00.000Z"),
        ("2026-W05-6T12:30-0130", "2026-01-31T14:00:00.000Z"),
        ("2026W052000000", "2026-01-27T00:00:00.000Z"),
        ("2026-W05-2000000000+01:00", "2026-01-26T23:00:00.000Z"),
        ("2026-W05-2 10:30:00.25", "2026-01-27T10:30:00.250Z"),
        ("2026-W05", "2026-01-26T00:00:00.000Z"),
        ("2026-01-27+12:30:45Z", "2026-01-27T12:30:45.000Z"),
        ("2026-01-27+00:00", "2026-01-27T00:00:00.000Z"),
        ("20260127000000000", "2026-01-27T00:00:00.000Z"),
    ],
)
def test_other_spellings_of_a_time_are_accepted(text, moment):
    assert codec_of(MILLIS).encode(text) == written(MILLIS, datetime.fromisoformat(moment))


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        (MILLIS, "1801011512345"),
        (MILLIS, "2026-01-27+01:00"),
        (MILLIS, "2026-01-27+01:00:00"),
        (MILLIS, "2026-01-27+12:30:45"),
        (MILLIS, "2026-01-31T12:30.5"),
        (MILLIS, "20260131123000"),
        (MILLIS, "20260131000000"),
        (MILLIS, "2026W05-2000000Z"),
        (logical("int", "time-millis"), "12.30"),
    ],
)
def test_a_text_that_python_takes_for_another_time_is_rejected(kind, text):
    with pytest.raises(InvalidValue) as error:
        codec_of(record("Event", at=kind)).encode({"at": text})
    assert error.value.describe("value").startswith("value.at: expected a time such as")
