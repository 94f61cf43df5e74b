"""Conversion between Protobuf and JSON.

The expected bytes are what the Protobuf runtime writes for a text-format message.
"""

import pytest
from google.protobuf import message_factory, text_format

from kcli.records.serialization import INVALID_TEXT, UNKNOWN_FIELDS, InvalidValue, Notation, Undecodable
from kcli.records.serialization.protobuf_codec import ProtobufSchema
from kcli.records.serialization.protobuf_json import ODD_FIELD
from kcli.text import exact_json
from kcli_schemas import InvalidSchema
from kcli_schemas.proto_compiler import compile_schema

SHOP = """
syntax = "proto3";
package shop;
import "confluent/type/decimal.proto";
import "google/protobuf/any.proto";
import "google/protobuf/duration.proto";
import "google/protobuf/field_mask.proto";
import "google/protobuf/source_context.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
import "google/type/money.proto";

message Order {
  int64 order_id = 1;
  map<string, Item> items = 2;
  message Item { uint32 count = 1; repeated float weights = 2; }
  enum State { NEW = 0; PAID = 1; }
  State state = 3;
  oneof payment { string card = 4; bytes token = 5; }
  optional int32 rank = 6;
  repeated Item gifts = 7;
}
message Known {
  google.protobuf.Timestamp at = 1;
  google.protobuf.Duration took = 2;
  google.protobuf.Struct extra = 3;
  google.protobuf.Int32Value count = 4;
  google.protobuf.Any detail = 5;
  google.protobuf.FieldMask mask = 6;
  google.type.Money money = 7;
  confluent.type.Decimal price = 8;
  google.protobuf.Value anything = 9;
  google.protobuf.SourceContext source = 10;
}
message Maps { map<bool, Order.Item> flags = 1; map<sint64, double> numbers = 2; }
"""
EMPTY_ORDER = {"order_id": "0", "items": {}, "state": "NEW", "gifts": []}
VALUES = [
    ("Order", "", EMPTY_ORDER),
    (
        "Order",
        'order_id: -5 state: PAID token: "\\377" rank: 0 items { key: "a" value { weights: [0.1, nan] } } gifts {}',
        {
            "order_id": "-5",
            "items": {"a": {"count": 0, "weights": [0.1, "NaN"]}},
            "state": "PAID",
            "token": "/w==",
            "rank": 0,
            "gifts": [{"count": 0, "weights": []}],
        },
    ),
    ("Order", "state: 7", EMPTY_ORDER | {"state": 7}),
    ("Known", "at { seconds: 1 nanos: 5000000 } took {}", {"at": "1970-01-01T00:00:01.005Z", "took": "0s"}),
    ("Known", 'extra { fields { key: "a" value { bool_value: true } } } count {}', {"extra": {"a": True}, "count": 0}),
    ("Known", 'mask { paths: "order_id" } anything { null_value: NULL_VALUE }', {"mask": "orderId", "anything": None}),
    ("Known", "money { units: 3 }", {"money": {"currency_code": "", "units": "3", "nanos": 0}}),
    ("Known", "source {}", {"source": {"file_name": ""}}),
    ("Known", 'price { value: "\\004\\322" scale: 2 }', {"price": "12.34"}),
    (
        "Known",
        'detail { type_url: "example.com/shop.Order.Item" value: "\\010\\002" }',
        {"detail": {"@type": "example.com/shop.Order.Item", "count": 2, "weights": []}},
    ),
    ("Known", 'detail { type_url: "a/Other" value: "x" }', {"detail": {"@type": "a/Other", "@bytes": "eA=="}}),
    (
        "Maps",
        "flags { key: true value {} } numbers { key: -1 value: 0.5 }",
        {"flags": {"true": {"count": 0, "weights": []}}, "numbers": {"-1": 0.5}},
    ),
]


def codec_of(name, notation=Notation.READABLE):
    schema = ProtobufSchema(compile_schema(SHOP), notation)
    return schema.codec_at(schema.indexes_of(name))


def written(name, text):
    message_class = message_factory.GetMessageClass(compile_schema(SHOP).pool.FindMessageTypeByName(f"shop.{name}"))
    return text_format.Parse(text, message_class()).SerializeToString()


@pytest.mark.parametrize(("name", "text", "value"), VALUES)
def test_protobuf_messages_are_decoded_to_json_and_encoded_back(name, text, value):
    data = written(name, text)
    assert list(codec_of(name).decode(data).items()) == list(value.items())
    assert codec_of(name).encode(value) == data


def test_confluents_notation_is_protobufs_json_mapping():
    data = written("Order", "order_id: 5")
    assert codec_of("Order", Notation.CONFLUENT).decode(data) == {
        "orderId": "5",
        "items": {},
        "state": "NEW",
        "gifts": [],
    }
    assert codec_of("Order").encode({"orderId": 5}) == data


def test_message_indexes_follow_the_proto_source_then_the_descriptor():
    """Java's serializer does not count the map entry type before Item; confluent-kafka's does."""
    schema = ProtobufSchema(compile_schema(SHOP), Notation.READABLE)
    assert schema.indexes_of("Item") == (0, 0)
    assert [schema.codec_at(indexes).name for indexes in ((0, 0), (0, 1))] == ["shop.Order.Item"] * 2
    with pytest.raises(Undecodable, match=r"no message at the indexes \[3\]"):
        schema.codec_at((3,))
    with pytest.raises(InvalidSchema, match=r"no message named Ordre\. Choose from shop\.Order, "):
        schema.indexes_of("Ordre")


@pytest.mark.parametrize(
    ("name", "value", "message"),
    [
        ("Order", {"gifts": [{}, {"count": -1}]}, "value.gifts[1].count: Value out of range: -1"),
        ("Order", {"items": {"a": 1}}, "value.items.a: expected an object (shop.Order.Item), not 1"),
        ("Order", {"state": "LOST"}, "value.state: Invalid enum value LOST for enum type shop.Order.State"),
        (
            "Order",
            {"card": "1", "token": ""},
            "value.token: only one field of the oneof payment may be set, and card is",
        ),
        ("Order", {"state": True}, "value.state: expected a value of the field's type, not true"),
        ("Known", {"detail": {"@type": "a/shop.Known", "price": "x"}}, "value.detail.price: expected a decimal"),
        ("Order", {"rnak": 1}, "value.rnak: shop.Order has no such field. Did you mean rank?"),
        ("Known", {"at": "today"}, "value.at: Failed to parse timestamp"),
        ("Order", {"token": "ab!cd"}, "value.token: expected bytes in base64"),
    ],
)
def test_invalid_protobuf_value_error_includes_its_path(name, value, message):
    with pytest.raises(InvalidValue) as error:
        codec_of(name).encode(value)
    assert error.value.describe("value").startswith(message)


@pytest.mark.parametrize("typed", ["+/8=", "-_8=", "+/8"])
def test_bytes_may_be_in_either_alphabet_of_base64(typed):
    assert codec_of("Order").encode({"token": typed}) == written("Order", r'token: "\373\377"')


def test_a_quoted_float_keeps_the_sign_of_its_exponent():
    expected = written("Order", 'items { key: "a" value { weights: 150 } }')
    assert codec_of("Order").encode({"items": {"a": {"weights": ["1.5e+2"]}}}) == expected


def test_bytes_that_are_not_the_protobuf_message_are_undecodable():
    with pytest.raises(Undecodable, match=r"not a message of the type shop\.Order"):
        codec_of("Order").decode(b"\xff")


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("at { seconds: 1700000000000 }", {"at": {"seconds": "1700000000000", "nanos": 0}}),
        ("took { seconds: 1 nanos: -1 }", {"took": {"seconds": "1", "nanos": -1}}),
        ('mask { paths: "orderId" }', {"mask": {"paths": ["orderId"]}}),
        ('extra { fields { key: "a" value { number_value: nan } } }', {"extra": {"a": {"@number": "NaN"}}}),
        ('detail { type_url: "a/shop.Order" value: "\\377" }', {"detail": {"@type": "a/shop.Order", "@bytes": "/w=="}}),
    ],
)
def test_invalid_well_known_type_does_not_prevent_decoding_other_fields(text, value):
    remarks = []
    assert codec_of("Known").decode(written("Known", f"{text} count {{}}"), remarks.append) == value | {"count": 0}
    assert remarks == [ODD_FIELD]


@pytest.mark.parametrize(
    "text",
    [
        "anything { number_value: inf }",
        'anything { string_value: "Infinity" }',
        'extra { fields { key: "a" value { list_value { values { number_value: -inf } values { bool_value: 1 } } } } }',
    ],
)
def test_protobuf_value_type_keeps_numbers_and_strings_distinct(text):
    data = written("Known", text)
    assert codec_of("Known").encode(codec_of("Known").decode(data)) == data


def test_invalid_utf8_string_does_not_prevent_decoding_other_fields():
    data, remarks = written("Order", 'order_id: 7 card: "cafe" items { key: "cafe" value { weights: 1 } }'), []
    value = codec_of("Order").decode(data.replace(b"cafe", b"caf\xe9"), remarks.append)
    items = {"caf\ufffd": {"count": 0, "weights": [1]}}
    assert (value, remarks) == (EMPTY_ORDER | {"order_id": "7", "card": "caf\ufffd", "items": items}, [INVALID_TEXT])


@pytest.mark.parametrize(("data", "count"), [(b"\x08\x01\x78\x01", 1), (b"\x3a\x02\x78\x01", 1), (b"\x08\x00", 0)])
def test_fields_missing_from_the_schema_are_reported(data, count):
    remarks = []
    codec_of("Order").decode(data, remarks.append)
    assert remarks == [UNKNOWN_FIELDS] * count


@pytest.mark.parametrize("typed", [b"9007199254740993", b"9007199254740993.0", b'"9007199254740993.0"'])
def test_a_long_number_is_not_rounded(typed):
    assert codec_of("Order").encode({"order_id": exact_json.loads(typed)}) == written("Order", f"order_id: {2**53 + 1}")


def test_confluent_style_json_includes_default_values_of_unset_proto2_fields():
    compiled = compile_schema(
        "message M { optional int32 a = 1 [default = 5]; optional string b = 2; optional M c = 3; }"
    )
    values = [
        ProtobufSchema(compiled, notation).codec_at((0,)).decode(b"")
        for notation in (Notation.CONFLUENT, Notation.READABLE)
    ]
    assert values == [{"a": 5, "b": ""}, {}]


@pytest.mark.parametrize(
    ("name", "value", "field"),
    [
        ("Order", {"state": 1.5}, "state"),
        ("Order.Item", {"weights": ["1e39"]}, "weights"),
        ("Maps", {"numbers": {"1": "1e999"}}, "numbers"),
        ("Known", {"took": "1.5e-3s"}, "took"),
        ("Known", {"at": "2026-01-31T12:30:01.5e-3Z"}, "at"),
    ],
)
def test_input_that_would_become_another_number_is_rejected(name, value, field):
    with pytest.raises(InvalidValue) as error:
        codec_of(name).encode(value)
    assert error.value.path == (field,)


@pytest.mark.parametrize(
    ("name", "lenient", "standard"),
    [
        ("Order", {"order_id": 2, "orderId": 2}, {"order_id": 2}),
        ("Order", {"state": 1.0}, {"state": "PAID"}),
        ("Order.Item", {"weights": ["1e3", "-Infinity"]}, {"weights": [1000, "-Infinity"]}),
        ("Known", {"took": "0.5e-3s"}, {"took": "0.000500s"}),
    ],
)
def test_lenient_input_that_has_one_meaning_is_accepted(name, lenient, standard):
    assert codec_of(name).encode(lenient) == codec_of(name).encode(standard)


def test_a_field_may_have_both_spellings_only_with_one_value():
    text = 'syntax = "proto3"; message M { string order_id = 1; repeated int32 item_ids = 2; }'
    codec = ProtobufSchema(compile_schema(text, {}), Notation.READABLE).codec_at((0,))
    assert codec.encode({"orderId": "a", "item_ids": [1], "itemIds": [1]}) == b"\n\1a\x12\1\1"
    for other in ("new", None):
        with pytest.raises(InvalidValue, match="order_id and orderId are the same field, with different values"):
            codec.encode({"order_id": "old", "orderId": other})


def test_an_integer_and_its_string_are_one_value_under_two_spellings():
    text = 'syntax = "proto3"; message M { int64 order_id = 1; }'
    codec = ProtobufSchema(compile_schema(text, {}), Notation.READABLE).codec_at((0,))
    assert codec.encode({"order_id": "5", "orderId": 5}) == b"\x08\5"
    with pytest.raises(InvalidValue, match="different values"):
        codec.encode({"order_id": "5", "orderId": 6})
