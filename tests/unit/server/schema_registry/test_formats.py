"""How schemas are formatted, and which changes are compatible. In the examples, the new schema reads the old one."""

import base64
import json

import pytest
from google.protobuf.descriptor_pb2 import FileDescriptorProto

from kcli_server.schema_registry.formats import AVRO, JSON, PROTOBUF, Source, Style
from kcli_server.schema_registry.formats.examinations import Compare, Rewrite, Validate, examine


def source(schema_type: str, schema: object, **imports: object) -> Source:
    def text(value: object) -> str:
        return value if isinstance(value, str) else json.dumps(value)

    return Source(schema_type, text(schema), tuple((name, text(value)) for name, value in imports.items()))


def kinds(old: Source, new: Source, *, lenient: bool = False) -> str:
    finding = examine(Compare(new, old, lenient))
    assert finding.error is None
    return " ".join(incompatibility.kind for incompatibility in finding.incompatibilities)


def error_of(schema: Source, *, is_strict: bool = True) -> str | None:
    return examine(Rewrite(schema, Style.CANONICAL)).error or examine(Validate(schema, is_strict)).error


def record(name: str = "R", aliases: tuple[str, ...] = (), **fields: object) -> dict:
    field_definitions = [
        {"name": key} | (value if isinstance(value, dict) and "default" in value else {"type": value})
        for key, value in fields.items()
    ]
    return {"type": "record", "name": name, "aliases": aliases, "fields": field_definitions}


def enum(*symbols: str, **attributes: str) -> dict:
    return {"type": "enum", "name": "E", "symbols": symbols, **attributes}


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (record(a="int"), record(a="double"), ""),
        (record(a="long"), record(a="int"), "TYPE_MISMATCH"),
        (record(), record(a={"default": None, "type": ["null", "int"]}), ""),
        (record(), record(a=["null", "int"]), "READER_FIELD_MISSING_DEFAULT_VALUE"),
        (record(a="int"), record(b={"default": 0, "type": "boolean", "aliases": ["a"]}), "TYPE_MISMATCH"),
        (record("n.A"), record("n.B"), "NAME_MISMATCH"),
        (record("n.A"), record("n.B", aliases=("A",)), ""),
        (record("n.A"), record("m.A"), ""),
        (record("A"), record("B", b="int"), "NAME_MISMATCH READER_FIELD_MISSING_DEFAULT_VALUE"),
        (enum("X", "Y"), enum("X"), "MISSING_ENUM_SYMBOLS"),
        (enum("X", "Y"), enum("X", default="X"), ""),
        (["null", "int"], ["null", "string"], "MISSING_UNION_BRANCH"),
        (["null", "int"], {"type": "long"}, "TYPE_MISMATCH"),
        ({"type": "fixed", "name": "F", "size": 1}, {"type": "fixed", "name": "F", "size": 2}, "FIXED_SIZE_MISMATCH"),
        ({"type": "int", "logicalType": "date"}, {"type": "long", "logicalType": "unheard-of"}, ""),
        (record(next=["null", "R"], a="int"), record(next=["null", "R"], a="long"), ""),
        ({"type": "map", "values": [record(a="long")]}, {"type": "map", "values": record(a="int")}, "TYPE_MISMATCH"),
        (record("n.A", b=record(".B", c=["null", "B"])), record("n.A", b=record(".B")), ""),
    ],
)
def test_avro_schema_change_reports_the_expected_incompatibilities(old, new, expected) -> None:
    assert kinds(source(AVRO, old), source(AVRO, new)) == expected


def test_canonical_avro_schema_is_formatted_as_by_the_java_avro_library() -> None:
    text = """\ufeff/* Licence */ {"owner": "x", "aliases": ["shop.Old"], "name": "shop.Order", "type": "record",
        "fields": [
        {"default": "//", "order": "ascending", "type": {"type": "string"}, "name": "a", "doc": "Größe"}, // one
        {"name": "b", "type": {"symbols": ["X"], "name": "E", "namespace": "shop", "type": "enum"}},
        {"name": "c", "type": {"items": "shop.E", "type": "array"}}]}"""
    assert examine(Rewrite(source(AVRO, text), Style.CANONICAL)).text == (
        '{"type":"record","name":"Order","namespace":"shop","fields":['
        '{"name":"a","type":"string","doc":"Größe","default":"//"},'
        '{"name":"b","type":{"type":"enum","name":"E","symbols":["X"]}},'
        '{"name":"c","type":{"type":"array","items":"E"}}],"owner":"x","aliases":["Old"]}'
    )


def test_an_imported_avro_type_is_defined_once_when_it_is_resolved() -> None:
    schema = source(AVRO, record("a.R", x="b.B", y="E"), E=enum("X"), B=record("b.B", e="E"))
    resolved = examine(Rewrite(schema, Style.RESOLVED)).text
    assert resolved.count("symbols") == 1
    assert kinds(source(AVRO, resolved), schema) == ""


@pytest.mark.parametrize(
    ("schema", "mistake"),
    [
        (record(a={"default": None, "type": "string"}), "Invalid default for field a: null is not of the type string"),
        (record(a={"default": "null", "type": ["null", "int"]}), '"null" is not of the type null or int'),
        (record(a=record("B", b={"default": 2**31, "type": "int"})), "Invalid default for field b"),
        (record(a={"default": {}, "type": record("B", b="int")}), "Invalid default for field a"),
        (record(a={"default": [1], "type": {"type": "array", "items": "string"}}), "Invalid default for field a"),
        (record("my-shop.R"), "Invalid namespace my-shop"),
    ],
)
def test_some_avro_mistakes_are_rejected_only_by_strict_validation(schema, mistake) -> None:
    assert mistake in error_of(source(AVRO, schema))
    assert error_of(source(AVRO, schema), is_strict=False) is None


def test_avro_forward_reference_is_rewritten_as_a_definition_at_first_use() -> None:
    schema = source(AVRO, record("n.R", a=["null", "E"], b=enum("X")))
    assert examine(Rewrite(schema, Style.CANONICAL)).text == (
        '{"type":"record","name":"R","namespace":"n","fields":['
        '{"name":"a","type":["null",{"type":"enum","name":"E","symbols":["X"]}]},{"name":"b","type":"E"}]}'
    )


def test_avro_numbers_are_written_as_by_java() -> None:
    schema = source(AVRO, '{"type": "int", "n": [1e10, -1.25e-4, 1e7, 9999999.5, 0.001, 0.0, 1e300, 10000000, "1e10"]}')
    assert examine(Rewrite(schema, Style.CANONICAL)).text == (
        '{"type":"int","n":[1.0E10,-1.25E-4,1.0E7,9999999.5,0.001,0.0,1.0E300,10000000,"1e10"]}'
    )


def test_avro_normalization_sorts_properties_and_converts_defaults() -> None:
    field = {"default": 1, "type": "double", "z": [{"b": 1, "a": {"d": 1, "c": 2}}]}
    assert examine(Rewrite(source(AVRO, record(a=field) | {"doc": ""}), Style.NORMALIZED)).text == (
        '{"type":"record","name":"R","fields":[{"name":"a","type":"double","default":1.0,"z":[{"a":{"c":2,"d":1},"b":1}]}]}'
    )


@pytest.mark.parametrize(
    ("schema_type", "schema"),
    [
        (AVRO, record(a={"default": 1, "type": ["null", "int"]}, b={"default": "NaN", "type": "float"})),
        (AVRO, [record("a.R"), record("b.R")]),
        (JSON, {"$schema": "https://json-schema.org/draft/2019-09/schema", "items": {"$id": "#/items"}}),
        (JSON, {"properties": {"schema": {"$ref": "http://json-schema.org/draft-07/schema#"}}}),
        (JSON, {"items": {"$ref": "https://json-schema.org/draft/2020-12/schema"}}),
        (JSON, {"items": {"examples": {"a": 1}}}),
        (JSON, {"items": {"$ref": "#/$defs/a"}, "definitions": {"a": {}}}),
        (JSON, {"pattern": r"^(?<name>\p{L}++)[(\]]\(\Q)\E]$"}),
    ],
)
def test_valid_schemas_pass_strict_validation(schema_type, schema) -> None:
    assert error_of(source(schema_type, schema)) is None


@pytest.mark.parametrize(
    ("schema_type", "schema", "reason"),
    [
        (AVRO, record("my-record"), "'my-record' is not a valid name"),
        (AVRO, record(a=record()), "Can't redefine: R"),
        (AVRO, {"type": "record", "name": "R", "fields": [{"name": "a", "type": "int"}] * 2}, "a already in use"),
        (AVRO, ["int", "int"], "int type already in Union"),
        (AVRO, ["int", ["long"]], "cannot contain other unions"),
        (AVRO, [enum("X"), "E"], "E type already in Union"),
        (AVRO, enum("X", "X"), "Duplicate symbol X"),
        (AVRO, record(a="E", b=enum("X"), c=enum("Y")), "Can't redefine: E"),
        (AVRO, record(a={"default": 1, "type": "int", "order": "up"}), "The order of the field a"),
        (AVRO, {"type": "array"}, 'has no "items"'),
        (AVRO, enum("X", default="Y"), "not among its symbols"),
        (AVRO, '{"type": "int", "note": "\\ud800"}', "surrogates not allowed"),
        (AVRO, "[" * 100_000, "nested too deeply"),
        (JSON, "[]", "is an object, true or false"),
        (JSON, '{"minimum": NaN}', "NaN is not a valid JSON number"),
        (JSON, {"$schema": "http://["}, "is not a URI"),
        *((JSON, {"items": {"pattern": pattern}}, "is not a 'regex'") for pattern in ("(", ")(", "[a", "a\\")),
        (JSON, {"patternProperties": {"(": {}}}, "is not a 'regex'"),
        (JSON, {"required": "a"}, "#/required"),
        (JSON, {"$ref": "#/definitions/missing"}, "neither in the schema nor among its references"),
        (JSON, {"$ref": "#"}, "nested too deeply"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_invalid_schemas_are_rejected_with_a_reason(schema_type, schema, reason) -> None:
    assert reason in error_of(source(schema_type, schema), is_strict=False)


TEXT, NUMBER, INTEGER = {"type": "string"}, {"type": "number"}, {"type": "integer"}


def open_object(required: tuple[str, ...] = (), **properties: object) -> dict:
    return {"type": "object", "properties": properties, "required": required}


def closed_object(required: tuple[str, ...] = (), **properties: object) -> dict:
    return open_object(required, **properties) | {"additionalProperties": False}


def tree(leaf: object) -> dict:
    return open_object(children={"type": "array", "items": {"$ref": "#"}}, value=leaf)


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (INTEGER, NUMBER, ""),
        (NUMBER, INTEGER, "TYPE_NARROWED"),
        (TEXT, NUMBER, "TYPE_CHANGED"),
        (TEXT, {}, ""),
        (TEXT, {"type": ["null", "string"]}, ""),
        ({"type": ["null", "string"]}, TEXT, "TYPE_CHANGED"),
        ({"oneOf": [TEXT, NUMBER]}, {"oneOf": [NUMBER, {"type": "null"}, TEXT]}, ""),
        ({"anyOf": [TEXT, NUMBER]}, {"anyOf": [TEXT]}, "SUM_TYPE_NARROWED"),
        ({"maxLength": 5, "minLength": 1}, {"maxLength": 4, "pattern": "a"}, "MAX_LENGTH_DECREASED PATTERN_ADDED"),
        ({"multipleOf": 0.3, "minimum": 1}, {"multipleOf": 0.1, "minimum": 0}, ""),
        ({"multipleOf": 2}, {"multipleOf": 4, "exclusiveMinimum": 0}, "EXCLUSIVE_MINIMUM_ADDED MULTIPLE_OF_EXPANDED"),
        ({"enum": [1, True]}, {"enum": [1]}, "ENUM_ARRAY_NARROWED"),
        ({"enum": [1]}, {"enum": [1.0, 2]}, ""),
        (TEXT | {"enum": ["a"]}, TEXT | {"enum": ["a", "b"]}, ""),
        (TEXT | {"enum": ["a"]}, TEXT, ""),
        (TEXT | {"enum": ["a", "b"]}, TEXT | {"enum": ["a"]}, "COMBINED_TYPE_SUBSCHEMAS_CHANGED"),
        ({"not": INTEGER}, {"not": NUMBER}, "NOT_TYPE_EXTENDED"),
        (open_object(a=TEXT), open_object(), ""),
        (open_object(), open_object(a=TEXT), "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
        (open_object(), closed_object(), "ADDITIONAL_PROPERTIES_REMOVED"),
        (closed_object(), closed_object(a=TEXT), ""),
        (closed_object(), closed_object(("a",), a=TEXT), "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"),
        (closed_object(), closed_object(("a",), a=TEXT | {"default": ""}), ""),
        (closed_object(a=TEXT), closed_object(), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"),
        (open_object(a=TEXT), open_object(("a",), a=TEXT), "REQUIRED_ATTRIBUTE_ADDED"),
        ({"patternProperties": {"^a": INTEGER}}, {"properties": {"ab": NUMBER}}, ""),
        ({"dependencies": {"a": ["b"]}}, {"dependencies": {"a": ["b", "c"]}}, "DEPENDENCY_ARRAY_EXTENDED"),
        ({"type": "array"}, {"items": TEXT, "uniqueItems": True}, "SCHEMA_ADDED UNIQUE_ITEMS_ADDED"),
        ({"items": [TEXT]}, {"items": [TEXT, TEXT]}, "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"),
        ({"prefixItems": [TEXT], "items": False}, {"prefixItems": [TEXT, TEXT], "items": False}, ""),
        (tree(INTEGER), tree(NUMBER), ""),
        (tree(NUMBER), tree(INTEGER), "TYPE_NARROWED"),
    ],
)
def test_json_schema_change_reports_the_expected_incompatibilities(old, new, expected) -> None:
    assert kinds(source(JSON, old), source(JSON, new)) == expected


def test_lenient_json_policy_allows_adding_and_removing_optional_properties() -> None:
    assert kinds(source(JSON, open_object(a=TEXT)), source(JSON, closed_object(b=TEXT)), lenient=True) == ""


def test_json_references_are_compared_by_their_content() -> None:
    schema = {"$id": "https://example.com/order.json", "items": {"$ref": "price#/$defs/amount"}}
    old, new = (source(JSON, schema, price={"$defs": {"amount": amount}}) for amount in (NUMBER, INTEGER))
    assert (kinds(old, new), kinds(new, old)) == ("TYPE_NARROWED", "")


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_either_scheme_names_the_draft_in_which_keywords_count_beside_a_reference(scheme) -> None:
    schema = {"$schema": f"{scheme}://json-schema.org/draft/2020-12/schema", "$defs": {"s": TEXT}, "$ref": "#/$defs/s"}
    old, new = (source(JSON, schema | {"maxLength": length}) for length in (10, 5))
    assert (kinds(old, new) != "", kinds(new, old)) == (True, "")


@pytest.mark.parametrize(
    "keywords",
    [
        {"minimum": 0, "exclusiveMinimum": True},
        {"definitions": {"id": {"$id": "#id", "type": "string"}}, "properties": {"id": {"$ref": "#id"}}},
    ],
    ids=["only draft 4", "identifiers of draft 7"],
)
def test_a_schema_with_the_other_scheme_is_read_in_the_draft_that_it_fits(keywords) -> None:
    schema = source(JSON, {"$schema": "https://json-schema.org/draft-04/schema#", **keywords})
    assert (error_of(schema), kinds(schema, schema)) == (None, "")


def test_shared_json_schema_definitions_are_compared_only_once() -> None:
    definitions = {f"d{n}": open_object(**{name: {"$ref": f"#/$defs/d{n + 1}"} for name in "ab"}) for n in range(60)}
    old, new = ({"$ref": "#/$defs/d0", "$defs": definitions | {"d60": leaf}} for leaf in (NUMBER, INTEGER))
    assert set(kinds(source(JSON, old), source(JSON, new)).split()) == {"TYPE_NARROWED"}


PROTOBUF_CHANGES = {  # the old and the new body of a message, and what is wrong
    "Renamed": ("int32 a = 1; string b = 2;", "uint64 c = 1; bytes d = 2; bool e = 3;", ""),
    "Scalar": ("int32 a = 1;", "sint32 a = 1;", "FIELD_SCALAR_KIND_CHANGED 1"),
    "Kind": ("bytes a = 1;", "Renamed a = 1;", "FIELD_KIND_CHANGED 1"),
    "Named": ("Scalar a = 1;", "Renamed a = 1;", "FIELD_NAMED_TYPE_CHANGED 1"),
    "Enum": ("int32 a = 1;", "enum E { X = 0; } E a = 1;", ""),
    "Labels": ("optional int32 a = 1; optional string b = 2;", "repeated int32 a = 1; repeated string b = 2;",
               "FIELD_NUMERIC_LABEL_CHANGED 1"),
    "Map": ("map<string, int32> a = 1;", "map<string, float> b = 1;", "FIELD_SCALAR_KIND_CHANGED 1"),
    "Nested": ("message Inner { message Core {} }", "", "MESSAGE_REMOVED Inner"),
    "OneIn": ("int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }", ""),
    "TwoIn": ("int32 a = 1; int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }", "MULTIPLE_FIELDS_MOVED_TO_ONEOF o"),
    "Joins": ("oneof o { int32 a = 1; } int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }",
              "FIELD_MOVED_TO_EXISTING_ONEOF o"),
    "Leaves": ("oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", "ONEOF_FIELD_REMOVED o/2"),
    "Gone": ("oneof o { int32 a = 1; } optional int32 b = 2;", "", ""),
    "Imported": ("Money a = 1;", "Money a = 1;", "FIELD_SCALAR_KIND_CHANGED 1/1, FIELD_NAMED_TYPE_CHANGED 1"),
}  # fmt: skip


def test_protobuf_schema_change_reports_the_expected_incompatibilities() -> None:
    """All cases share one pair of files, since compiling a file starts a process."""

    def file(side: int, cents: str) -> Source:
        messages = "".join(f"message {name} {{ {bodies[side]} }}" for name, bodies in PROTOBUF_CHANGES.items())
        money = f"syntax = 'proto3'; message Money {{ {cents} cents = 1; }}"
        return source(PROTOBUF, f"syntax = 'proto3'; import 'money'; {messages}", money=money)

    problems = {name: [] for name in PROTOBUF_CHANGES}
    for kind, description in examine(Compare(file(1, "double"), file(0, "int64"))).incompatibilities:
        name, _, path = description.partition("'#/")[2].removesuffix("')").partition("/")
        problems[name].append(f"{kind} {path}")
    assert {name: ", ".join(descriptions) for name, descriptions in problems.items()} == {
        n: c[2] for n, c in PROTOBUF_CHANGES.items()
    }


def test_protobuf_package_and_required_field_changes_are_incompatible() -> None:
    old = source(PROTOBUF, "package a; message M { required int32 a = 1; }")
    new = source(PROTOBUF, "package b; message M { required int32 b = 2; }")
    assert kinds(old, new) == "PACKAGE_CHANGED REQUIRED_FIELD_REMOVED REQUIRED_FIELD_ADDED"


def test_protobuf_descriptor_lists_declared_nested_messages_before_map_entry_types() -> None:
    schema = source(PROTOBUF, "syntax = 'proto3'; message M { map<string, N> b = 2; message N {} int32 a = 1; }")
    file = FileDescriptorProto.FromString(base64.b64decode(examine(Rewrite(schema, Style.SERIALIZED)).text))
    assert [nested.name for nested in file.message_type[0].nested_type] == ["N", "BEntry"]
    assert "int32 a = 1;\n  map<string, .M.N> b = 2;" in examine(Rewrite(schema, Style.NORMALIZED)).text
