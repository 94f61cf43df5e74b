"""The fast ways to encode Protobuf and JSON Schema give the bytes and the errors of the plain ways."""

import json
import random
from collections import Counter

import jsonschema
import pytest
from google.protobuf import message_factory

from kcli.records.serialization import InvalidValue, Notation, formats, json_keywords, protobuf_json, protobuf_setters
from kcli.records.serialization.json_codec import MANY_VALUES, JsonSchemaCodec
from kcli.records.serialization.json_precheck import precheck
from kcli.text import exact_json
from tests.support.call_counts import counted_calls

SCALARS = (
    *("null", "true", "false", "0", "1", "1.0", "-1", "-0.0", "3", "0.1", "0.07", "0.071", "19.99", "1e300", "1e-7"),
    *("2147483648", "9007199254740993", "9007199254740992.0", "18446744073709551615", "18446744073709551616"),
    *("0.10000000000000000001", "1.0000000000000000001", '""', '"a"', '"a\\n"', '"Zoë"', '"😀"', '"12"', '"-7"'),
    *('"١٢"', '"1_0"', '" 1"', '"1.5"', '"NaN"', '"PAID"', '"YQ=="', '"2026-01-31"', '"2026-01-31T12:00:00Z"'),
)
NAMES = ("a", "b", "pattern")
DRAFTS = (
    *(f"http://json-schema.org/draft-0{number}/schema#" for number in (6, 7)),
    *(f"https://json-schema.org/draft/{name}/schema" for name in ("2019-09", "2020-12")),
)
TYPES = ("null", "boolean", "integer", "number", "string", "array", "object")
PROTO = """
syntax = "{syntax}";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
message Order {{
  enum Status {{ OPEN = 0; PAID = 1; }}
  {label} int64 order_id = 1; {label} uint64 total = 2; {label} sint32 count = 3; {label} string note = 4;
  {label} double amount = 5; {label} float weight = 6; {label} bool is_paid = 7; {label} bytes token = 8;
  {label} Status status = 9; optional int32 rank = 10; {label} Order parent = 11; repeated Order parts = 12;
  repeated int32 sizes = 13; repeated string tags = 14; repeated Status history = 15; map<string, int64> stock = 16;
  oneof payment {{ string card = 17; Order voucher = 18; }}
  {label} google.protobuf.Timestamp time = 19; {label} google.protobuf.Value extra = 20;
  repeated google.protobuf.Int32Value limits = 21; {label} google.protobuf.NullValue nothing = 22;
}}
"""


def outcome(encode, *arguments):
    try:
        return encode(*arguments)
    except InvalidValue as error:
        return str(error)


def random_json(rng, names, depth=2):
    """Return the text of a JSON value."""
    kind = rng.choice(("scalar", "scalar", "array", "object")) if depth else "scalar"
    if kind == "array":
        return f"[{','.join(random_json(rng, names, depth - 1) for _ in range(rng.randrange(3)))}]"
    return random_object(rng, names, depth - 1) if kind == "object" else rng.choice(SCALARS)


def random_object(rng, names, depth):
    members = (f'"{name}":{random_json(rng, names, depth)}' for name in rng.sample(names, rng.randrange(3)))
    return f"{{{','.join(members)}}}"


def random_schema(rng, depth, references):
    def part():
        return random_schema(rng, depth - 1, references) if rng.random() < 0.9 else rng.random() < 0.5

    rules = [
        lambda: {"type": rng.sample(TYPES, rng.randint(1, 4))},
        lambda: {"required": rng.sample(NAMES, 1)},
        lambda: {rng.choice(("min", "max")) + rng.choice(("Length", "Items", "Properties")): 1},
        lambda: {rng.choice(("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum")): rng.choice((0, 1, 0.1))},
        lambda: {"multipleOf": rng.choice((3, 0.01))},
        lambda: {"enum": [json.loads(text) for text in rng.sample(SCALARS, 3)]},
        lambda: {"const": rng.choice((1, 0, 0.1, True, None, "a"))},
        lambda: {"pattern": rng.choice((r"^\d+$", "^a$", r"^\p{L}+$", r"^\w*$", "^.$"))},
        lambda: {"format": rng.choice(("date", "date-time", "hostname", "uuid"))},
        lambda: rng.choice(({"connect.index": 1}, {"$id": "part.json"}, {"uniqueItems": True}, {"title": "A"})),
        *(lambda reference=reference: {"$ref": reference} for reference in references),
    ]
    with_parts = [
        lambda: {"properties": {name: part() for name in rng.sample(NAMES, 2)}},
        lambda: {rng.choice(("items", "additionalProperties", "not")): part()},
        lambda: {rng.choice(("allOf", "anyOf", "oneOf")): [part(), part()]},
    ]
    chosen = rng.sample(rules + with_parts * 3 if depth else rules, 2)
    return {keyword: content for rule in chosen for keyword, content in rule().items()}


@pytest.mark.parametrize("draft", DRAFTS)
def test_a_json_value_has_the_same_outcome_after_many_others(draft):
    rng = random.Random(draft)
    outcomes = Counter()
    for _ in range(25):
        schema = random_schema(rng, 2, ["#/$defs/part"]) | {"definitions": {"part": random_schema(rng, 1, [])}}
        schema_text = json.dumps(schema | {"$schema": draft, "$id": "order.json"})
        codec = JsonSchemaCodec(schema_text, {}.get)
        values = [exact_json.loads(random_json(rng, NAMES).encode()) for _ in range(MANY_VALUES)]
        first = [outcome(codec.encode, value) for value in values]
        assert [outcome(codec.encode, value) for value in values] == first, schema_text
        outcomes.update(map(type, first))
    assert min(outcomes[bytes], outcomes[str]) > 500


@pytest.mark.parametrize("draft", DRAFTS)
def test_a_usual_json_schema_has_a_precheck(draft):
    fields = {"code": {"$ref": "#/$defs/code"}, "price": {"minimum": 0, "multipleOf": exact_json.LongFraction("0.01")}}
    schema = {"$schema": draft, "properties": fields, "$defs": {"code": {"pattern": r"^\p{Lu}+$", "connect.index": 0}}}
    accepts = precheck(json_keywords.as_in_java(jsonschema.validators.validator_for(schema))(schema))
    assert [*map(accepts, [{"code": "É", "price": 19.99}, {"code": "é"}, {"price": 0.071}])] == [True, False, False]


def test_after_many_values_the_slow_validator_sees_only_invalid_ones():
    schema = {"$id": "order.json", "$ref": "#/$defs/id", "$defs": {"id": {"type": "integer"}}}
    codec = JsonSchemaCodec(json.dumps(schema), {}.get)
    for number in range(MANY_VALUES):
        codec.encode(number)
    with counted_calls() as calls:
        assert [outcome(codec.encode, value) for value in (1, 2, "a")] == [b"1", b"2", "'a' is not of type 'integer'"]
    assert calls["JsonSchemaCodec._validate"] == 1


@pytest.mark.parametrize(
    "schema",
    [
        '{"maximum": 0.09999999999999999999}',
        '{"items": {"$ref": "#"}, "type": "array"}',
        '{"$ref": "#/$defs/a", "$defs": {"a": {"items": {"$ref": "#/$defs/a"}}}}',
        '{"items": {"$ref": "other.json"}}',
        '{"items": {"$ref": "#/$defs/missing"}}',
        '{"items": [{"type": "string"}]}',
        '{"pattern": "("}',
        '{"$schema": "http://json-schema.org/draft-04/schema#", "type": "integer"}',
    ],
)
def test_an_unusual_json_schema_has_the_same_outcomes_after_many_values(schema):
    codec = JsonSchemaCodec(schema, {}.get)
    values = [0.1, 1.0, "a", [1], json.loads("[" * 253 + "]" * 253)]
    first = [outcome(codec.encode, value) for value in values]
    for _ in range(MANY_VALUES):
        outcome(codec.encode, None)
    assert [outcome(codec.encode, value) for value in values] == first


@pytest.mark.parametrize(("syntax", "label"), [("proto3", ""), ("proto2", "optional")])
def test_protobuf_setters_fill_the_messages_that_the_plain_walk_fills(syntax, label, tmp_path):
    path = tmp_path / "order.proto"
    path.write_text(PROTO.format(syntax=syntax, label=label))
    codec = formats.protobuf_file(str(path), None, Notation.READABLE).codec_at((0,))
    message_class = message_factory.GetMessageClass(codec.descriptor)
    names = [*(field.name for field in codec.descriptor.fields), "orderId", "isPaid", "unknown"]

    def encode_plainly(value):
        protobuf_json.fill(message := message_class(), value)
        return protobuf_json.serialize(message)

    rng = random.Random(syntax)
    texts = [f'{{"{name}":{form % scalar}}}' for name in names for scalar in SCALARS for form in ("%s", "[%s]")]
    texts += [random_object(rng, names, 2) for _ in range(1_000)]
    texts += ['{"card":"a","voucher":{}}', '{"order_id":1,"orderId":2}', '{"parent":{"note":null},"parts":[{}]}']
    for text in texts:
        value = exact_json.loads(text.encode())
        expected = outcome(encode_plainly, value)
        assert outcome(codec.encode, value) == expected, text
        assert protobuf_setters.try_fill(message_class(), value) == isinstance(expected, bytes), text
