"""Reading with a subject, a version or a schema file that the user has named."""

import io
import json

import fastavro
import pytest

from kcli.records.registry import AVRO, PROTOBUF, RegistryError, RegistryUnreachable, Schema, SchemaVersion
from kcli.records.registry.directory import SchemaDirectory
from kcli.records.serialization import framing
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.formats import Format
from kcli.records.serialization.named_formats import MAX_VAIN_LOOKUPS
from kcli.records.serialization.prefixed_values import AMBIGUOUS_PREFIX
from tests.support.sample_data.memory_schemas import MemorySchemas


def record(name="Order", /, **fields):
    declared = [
        {"name": key, **(kind if isinstance(kind, dict) and "aliases" in kind else {"type": kind})}
        for key, kind in fields.items()
    ]
    return {"type": "record", "name": name, "fields": declared}


def renamed(old_name, kind):
    return {"type": kind, "aliases": [old_name]}


def enum(*symbols):
    return {"type": "enum", "name": "State", "symbols": list(symbols)}


def array(items):
    return {"type": "array", "items": items}


def time_type(unit):
    return {"type": "long", "logicalType": f"timestamp-{unit}"}


def avro(schema, datum):
    stream = io.BytesIO()
    fastavro.schemaless_writer(stream, schema, datum)
    return stream.getvalue()


def subject_with(*versions, schema_type=AVRO):
    schemas = MemorySchemas()
    for version in versions:
        schemas.add("s", f'syntax = "proto3"; {version}' if schema_type == PROTOBUF else version, schema_type)
    return schemas


def by_subject(schemas, name="s", message_type=None):
    return RecordDecoder(lambda: schemas, value_format=Format(subject=name, message_type=message_type))


def by_file(path, schema):
    path.write_text(json.dumps(schema))
    return RecordDecoder(lambda: None, value_format=Format("avro", str(path)))


OPENED = record("Opened", account="string")
CLOSED = record("Closed", account="string")
ACCOUNT = {"account": "a"}
EPOCH = "1970-01-01T00:00:00.000Z"
STATES = [record(state=enum("NEW", "PAID")), record(state=enum("NEW", "CANCELLED", "PAID"))]


@pytest.mark.parametrize(
    ("old", "new", "datum", "shown"),
    [
        (*STATES, {"state": "PAID"}, {"state": "PAID"}),
        (record(a="long", b="long"), record(b="long", a="long"), {"a": 1, "b": 2}, {"a": 1, "b": 2}),
        (record(old="long"), record(unrelated="long"), {"old": 1}, {"old": 1}),
        (
            record(mail="string", at="long"),
            record(email=renamed("mail", "string"), at=time_type("millis")),
            {"mail": "a", "at": 0},
            {"email": "a", "at": "1970-01-01T00:00:00.000Z"},
        ),
        (
            record(at=time_type("millis")),
            record(at=time_type("micros")),
            {"at": 1000},
            {"at": "1970-01-01T00:00:01.000Z"},
        ),
        (
            record(mail="string", email="string"),
            record(email=renamed("mail", "string")),
            {"mail": "a", "email": "b"},
            {"mail": "a", "email": "b"},
        ),
        (
            record(n="int", next=["null", "Order"]),
            record(count=renamed("n", "long"), added="string", next=["Order", "null"]),
            {"n": 1, "next": {"n": 2, "next": None}},
            {"count": 1, "next": {"count": 2, "next": None}},
        ),
        (
            record(event=["null", OPENED]),
            record(event=["null", OPENED, record("Closed", account="string")]),
            {"event": {"account": "a"}},
            {"event": {"Opened": {"account": "a"}}},
        ),
        (record(body="bytes"), record(body="string"), {"body": b"hello"}, {"body": "hello"}),
        (STATES[0], STATES[1] | {"name": "Sale", "aliases": ["Order"]}, {"state": "PAID"}, {"state": "PAID"}),
    ],
    ids=["enum", "order", "replaced", "alias", "unit", "both names", "recursive", "new branch", "bytes", "new name"],
)
def test_an_older_avro_record_keeps_its_values_under_the_names_of_the_subject(old, new, datum, shown):
    decoder = by_subject(subject_with(old, new))
    assert (decoder.value(framing.prefix(1) + avro(old, datum)).value, decoder.problems()) == (shown, [])


@pytest.mark.parametrize(
    ("old", "new", "datum", "shown"),
    [
        (record(a="string"), record(c=renamed("b", "string")), {"a": "x"}, {"a": "x"}),
        (record(a="string"), record(c={"type": "string", "aliases": ["a", "b"]}), {"a": "x"}, {"c": "x"}),
        (record(a=["null", array(OPENED)]), record(b=renamed("z", ["null", array(OPENED)])), {"a": []}, {"a": []}),
        (record(a=array("long")), record(b=renamed("z", array("string"))), {"a": [1]}, {"a": [1]}),
        (
            record(a=time_type("millis")),
            record(b=renamed("z", time_type("micros"))),
            {"a": 0},
            {"a": "1970-01-01T00:00:00.000Z"},
        ),
        (record(a="long"), record(inserted=renamed("z", "long"), b="long"), {"a": 1}, {"a": 1}),
        (
            record(a="long", b="long"),
            record(inserted=renamed("z", "long"), a="long"),
            {"a": 1, "b": 2},
            {"a": 1, "b": 2},
        ),
        (record(a="long", b="long"), record(c=renamed("b", "long"), d="long"), {"a": 1, "b": 2}, {"a": 1, "c": 2}),
    ],
    ids=[
        "last alias",
        "both aliases",
        "nested type",
        "other type",
        "other unit",
        "other length",
        "moved",
        "alias first",
    ],
)
def test_only_an_alias_renames_an_avro_field(old, new, datum, shown):
    assert by_subject(subject_with(old, new)).value(framing.prefix(1) + avro(old, datum)).value == shown


@pytest.mark.parametrize(
    ("old", "new", "shown"),
    [
        ("NEW PAID", "NEW CANCELLED", "PAID"),
        ("NEW PAID", "NEW CANCELLED SETTLED", "PAID"),
        ("NEW PAID LOST", "NEW CANCELLED PAID", "PAID"),
        ("NEW PAID LOST", "NEW LOST FOUND", "PAID"),
        ("NEW PAID", "PAID NEW", "PAID"),
    ],
)
def test_an_avro_symbol_is_the_one_that_was_written(old, new, shown):
    decoder = by_subject(subject_with(record(state=enum(*old.split())), record(state=enum(*new.split()))))
    assert decoder.value(framing.prefix(1) + b"\2").value == {"state": shown}


@pytest.mark.parametrize(
    ("old", "new", "datum", "shown"),
    [
        ({"type": "map", "values": "long"}, {"type": "map", "values": time_type("millis")}, {"k": 0}, {"k": EPOCH}),
        (["null", OPENED], ["null", CLOSED, record("Frozen", account="string")], ACCOUNT, ACCOUNT),
        (
            [OPENED, CLOSED],
            ["null", record("Changed", account="string") | {"aliases": ["Opened", "Closed"]}],
            ("Closed", ACCOUNT),
            {"Closed": ACCOUNT},
        ),
    ],
    ids=["values of a map", "removed branch", "merged branches"],
)
def test_a_nested_avro_type_is_shown_like_the_named_one_only_if_it_corresponds(old, new, datum, shown):
    decoder = by_subject(subject_with(record(field=old), record(field=new)))
    assert decoder.value(framing.prefix(1) + avro(record(field=old), {"field": datum})).value == {"field": shown}


def test_a_renamed_avro_record_with_the_same_field_names_is_a_version():
    decoder = by_subject(subject_with(STATES[0], STATES[1] | {"name": "Sale"}))
    assert decoder.value(framing.prefix(1) + avro(STATES[0], {"state": "PAID"})).value == {"state": "PAID"}


def test_a_subject_reads_the_ids_of_another_registry():
    """Here they mean a version that does not fit the bytes, or nothing."""
    schemas = subject_with(record(id="long"), record(id="long", n="long"))
    decoder = by_subject(schemas)
    values = [decoder.value(framing.prefix(schema_id) + b"\x0e\4").value for schema_id in (1, 99) * 2]
    assert (values, decoder.problems(), schemas.requests) == ([{"id": 7, "n": 2}] * 4, [], 4)


def hide_subjects(schema_id, context):
    raise RegistryError(403, 403, "Forbidden")


@pytest.mark.parametrize("lists_subjects", [True, False])
@pytest.mark.parametrize("name", ["s", "2"])
@pytest.mark.parametrize(
    ("schema_type", "other", "named", "body"),
    [
        (AVRO, record("Refund", refunded="int"), record("Payment", paid="int"), b"\2"),
        (PROTOBUF, "package a; message E { int32 x = 1; }", "package b; message E { int32 y = 1; }", b"\0\x08\1"),
    ],
    ids=["avro", "protobuf"],
)
def test_a_record_of_another_subject_stays_undecoded(schema_type, other, named, body, name, lists_subjects):
    schemas = subject_with(other, named, schema_type=schema_type)
    schemas.versions[0] = schemas.versions[0]._replace(subject="other")
    if not lists_subjects:
        schemas.subjects_using = hide_subjects
    decoder = by_subject(schemas, name)
    assert (decoder.value(framing.prefix(2) + body) is None, decoder.has_doubts) == (False, False)
    assert (decoder.value(framing.prefix(1) + body), decoder.has_doubts) == (None, True)
    shown = {"s": "s", "2": "the schema 2"}[name]
    assert decoder.problems()[0].startswith(f"1 value was not decoded: its schema 1 is not a version of {shown}.")


def test_the_versions_of_a_type_are_read_if_the_registry_does_not_list_their_subjects():
    schemas = subject_with(*STATES)
    schemas.subjects_using = hide_subjects
    assert by_subject(schemas).value(framing.prefix(1) + b"\2").value == {"state": "PAID"}


def test_an_avro_version_with_another_name_and_other_fields_keeps_its_own():
    decoder = by_subject(subject_with(record("Refund", refunded="int"), record("Payment", paid="int")))
    assert decoder.value(framing.prefix(1) + b"\2").value == {"refunded": 1}


DAY_KEY = record("db.days.Key", day={"type": "int", "logicalType": "date"})
ORDER_KEY = record("db.orders.Key", order="int")
DAY = {"day": "1970-01-02"}


@pytest.mark.parametrize(
    ("of_id", "named", "shown"),
    [
        (DAY_KEY, ORDER_KEY, DAY),
        (DAY_KEY, record("db.orders.Key", order="int", line="int"), DAY),
        (DAY_KEY, ORDER_KEY | {"name": "db.days.Key"}, DAY),
        (DAY_KEY, ORDER_KEY | {"aliases": ["db.days.Key"]}, DAY),
        (DAY_KEY | {"aliases": ["db.orders.Key"]}, ORDER_KEY, DAY),
        (DAY_KEY, record("db.orders.Key", order=renamed("day", time_type("millis"))), {"order": DAY["day"]}),
        (DAY_KEY, [DAY_KEY | {"name": "db.orders.Key"}], DAY),
    ],
    ids=["namesake", "no fit", "namespace", "alias", "writer's alias", "field alias", "union"],
)
def test_an_avro_version_that_shares_only_its_short_name_keeps_its_values(of_id, named, shown):
    decoder = by_subject(subject_with(of_id, named))
    values = [decoder.value(framing.prefix(1) + b"\2").value for _ in range(2)]
    assert (values, decoder.problems()) == ([shown] * 2, [])


def test_the_writers_union_is_no_namesake_of_the_named_record():
    decoder = by_subject(subject_with(["null", DAY_KEY], ORDER_KEY))
    assert decoder.value(framing.prefix(1) + b"\2\2").value == DAY


def test_an_avro_version_with_a_new_namespace_does_not_exchange_its_fields():
    old = record("bank.v1.Transfer", payer="string", payee="string")
    decoder = by_subject(subject_with(old, record("bank.v2.Transfer", payee="string", payer="string")))
    transfer = {"payer": "ann", "payee": "bob"}
    assert decoder.value(framing.prefix(1) + avro(old, transfer)).value == transfer


def test_the_named_subject_determines_the_registry_context_of_an_id(tmp_path):
    directory = SchemaDirectory(str(tmp_path))
    directory.add(SchemaVersion("t-value", 1, 1, Schema(AVRO, json.dumps(record(state=enum("A", "B"))))))
    for number, schema in enumerate(STATES, 1):
        directory.add(SchemaVersion(":.eu:s", number, number, Schema(AVRO, json.dumps(schema), context=".eu")))
    assert by_subject(directory, ":.eu:s@2").value(framing.prefix(1) + b"\2", (), "t").value == {"state": "PAID"}


@pytest.mark.parametrize("failure", [RegistryUnreachable("It is down"), RegistryError(403, 403, "Forbidden")])
def test_an_id_that_cannot_be_looked_up_leaves_its_record_undecoded(failure):
    schemas = subject_with(*STATES)
    decoder = by_subject(schemas)
    schemas.failure = failure
    assert (decoder.value(framing.prefix(2) + b"\0").value, decoder.has_doubts) == ({"state": "NEW"}, False)
    assert (decoder.value(framing.prefix(1) + b"\0"), decoder.has_doubts) == (None, True)
    assert decoder.problems()[-1].startswith("1 value was not decoded: ")


@pytest.mark.parametrize("failure", [None, RegistryError(403, 403, "Forbidden")])
def test_values_without_an_id_cost_few_lookups_and_do_not_hide_a_later_id(failure):
    old = record(note=["null", "string"], state=enum("NEW", "PAID"), name="string")
    new = record(note=["null", "string"], state=enum("NEW", "CANCELLED", "PAID"), name="string")
    schemas = subject_with(old, new)
    decoder = by_subject(schemas)
    schemas.failure = failure
    values = [{"note": None, "state": "PAID", "name": str(number)} for number in range(100, 400)]
    assert [decoder.value(avro(new, value)).value for value in values] == values
    assert (schemas.requests, decoder.problems()) == (1 + MAX_VAIN_LOOKUPS, [])
    schemas.failure = None
    assert decoder.value(framing.prefix(1) + avro(old, values[0])).value == values[0]


@pytest.mark.parametrize(
    ("written", "named", "data", "shown"),
    [
        (
            "message User { string mail = 1; }",
            "message User { string email = 1; int32 age = 2; }",
            b"\0\n\1a",
            {"email": "a", "age": 0},
        ),
        (
            "package a; message A { string a = 1; } message B { string b = 1; }",
            "package b; message B { string b = 1; } message A { string new = 1; }",
            b"\0\n\1x",
            {"new": "x"},
        ),
        ("message Old { string a = 1; }", "message New { string b = 1; }", b"\0\n\1x", {"b": "x"}),
        ("message A {} message B { string b = 1; }", "message A {}", b"\2\2\n\1x", {"b": "x"}),
        ("message B { string b = 1; } message A {}", "message A { string a = 1; }", b"\0\n\1x", {"b": "x"}),
        ("message A { int64 old = 1; }", "message A { int32 n = 1; }", b"\0\x08\7", {"n": 7}),
        (
            "message A { map<string, int64> n = 1; }",
            "message A { map<string, int32> n = 1; }",
            b"\0\n\x09\n\1a\x10\x87\x80\x80\x80\x10",
            {"n": {"a": "4294967303"}},
        ),
        ("message A { sint32 n = 1; }", "message A { int32 n = 1; }", b"\0\x08\1", {"n": -1}),
    ],
    ids=["field", "package", "message", "added message", "removed message", "small int64", "large int64", "zigzag"],
)
def test_a_protobuf_record_of_another_version_keeps_its_values(written, named, data, shown):
    decoder = by_subject(subject_with(written, named, schema_type=PROTOBUF))
    assert (decoder.value(framing.prefix(1) + data).value, decoder.problems()) == (shown, [])


@pytest.mark.parametrize(
    ("size", "shown"), [(b"\7", {"size": 7}), (b"\x80\x80\x80\x80\x10", {"bytes": str(1 << 32), "added": 1})]
)
def test_a_narrower_protobuf_field_does_not_turn_a_large_number_into_zero(size, shown):
    versions = ("message A { int64 bytes = 1; int32 added = 2; }", "message A { int32 size = 1; }")
    decoder = by_subject(subject_with(*versions, schema_type=PROTOBUF))
    assert decoder.value(framing.prefix(1, [0]) + b"\x08" + size + b"\x10\1").value == shown


def test_a_reused_protobuf_name_does_not_take_the_values_of_the_renamed_field():
    versions = ("message A { int32 price = 2; }", "message A { int32 price_cents = 2; double price = 3; }")
    schemas = subject_with(*versions, schema_type=PROTOBUF)
    assert by_subject(schemas).value(framing.prefix(1, [0]) + b"\x10\7").value == {"price_cents": 7, "price": 0}
    assert by_subject(schemas, "s@1").value(framing.prefix(2, [0]) + b"\x10\7").value == {"price": 7}


@pytest.mark.parametrize(
    ("written", "named", "shown"),
    [
        ("PAID = 1;", "CANCELLED = 1; PAID = 2;", "PAID"),
        ("PAID = 1; LOST = 2;", "LOST = 1; PAID = 2;", "PAID"),
        ("PAID = 1; LOST = 2;", "CANCELLED = 1; PAID = 2; LOST = 3;", "PAID"),
    ],
    ids=["inserted", "swapped", "shifted"],
)
def test_a_protobuf_enum_value_with_a_new_number_keeps_its_name(written, named, shown):
    versions = [f"message A {{ E e = 1; }} enum E {{ NEW = 0; {values} }}" for values in (written, named)]
    decoder = by_subject(subject_with(*versions, schema_type=PROTOBUF))
    assert decoder.value(framing.prefix(1, [0]) + b"\x08\1").value == {"e": shown}


def test_a_named_protobuf_message_reads_renumbered_fields_and_unknown_ids():
    versions = ("message A { int32 x = 1; int32 y = 2; }", "message A { int32 x = 2; int32 y = 1; }")
    decoder = by_subject(subject_with(*versions, schema_type=PROTOBUF), message_type="A")
    values = [decoder.value(framing.prefix(schema_id, [0]) + b"\x08\7").value for schema_id in (1, 2, 99)]
    assert values == [{"x": 7, "y": 0}, {"x": 0, "y": 7}, {"x": 0, "y": 7}]


def test_a_named_protobuf_message_is_not_replaced_by_another_message_with_the_same_field_names():
    messages = "message A { int32 x = 1; int32 y = 2; } message B { int32 x = 2; int32 y = 1; }"
    decoder = by_subject(subject_with(messages, f"{messages} message C {{}}", schema_type=PROTOBUF), message_type="A")
    assert decoder.value(framing.prefix(1, [1]) + b"\x08\7").value == {"x": 7, "y": 0}


def test_a_protobuf_record_from_another_registry_need_not_fit_the_version_that_has_its_id_here():
    versions = ("message A { int32 n = 1; A body = 2; }", "message A { int32 n = 1; bytes body = 2; }")
    decoder = by_subject(subject_with(*versions, schema_type=PROTOBUF))
    assert decoder.value(framing.prefix(1, [0]) + b"\x08\7\x12\1\xff").value == {"n": 7, "body": "/w=="}


def test_the_id_of_the_named_version_still_counts_after_many_values_without_an_id():
    schema = record(a="long", b="long", c="long", d="long", xs=array("long"))
    decoder = by_subject(subject_with(*[schema] * 12))
    for number in range(MAX_VAIN_LOOKUPS):
        decoder.value(avro(schema, {"a": 0, "b": 1, "c": 0, "d": number, "xs": [1]}))
    value = {"a": 5, "b": 4, "c": 3, "d": 2, "xs": [9]}
    # These bytes are also a whole value without an ID.
    assert decoder.value(framing.prefix(12) + avro(schema, value)).value == value


def test_a_schema_id_is_not_read_as_fields(tmp_path):
    schema = record(id="long", by="string", labels=array("string"))
    value = {"id": 42, "by": "ann", "labels": ["red"]}
    decoder = by_file(tmp_path / "post.avsc", schema)
    assert [decoder.value(start + avro(schema, value)).value for start in (framing.prefix(100_001), b"")] == [value] * 2
    assert decoder.problems() == []


def test_bytes_that_are_exact_with_and_without_an_id_are_fields_unless_the_record_or_earlier_ones_decide(tmp_path):
    schema = record(a="long", b="long", c="long", d="long", xs=array("long"))
    plain = {"a": 0, "b": 0, "c": 0, "d": 0, "xs": [5, 4, 3, 2, 1, 9]}
    after_id = {"a": 5, "b": 4, "c": 3, "d": 2, "xs": [9]}
    data = avro(schema, plain)
    assert data == framing.prefix(12) + avro(schema, after_id)

    decoder = by_file(tmp_path / "stats.avsc", schema)
    assert decoder.value(data, [("__value_schema_id", framing.prefix(3))]).value == plain
    assert decoder.problems() == []
    assert decoder.value(data).value == plain
    assert decoder.problems() == [f"1 value has {AMBIGUOUS_PREFIX}."]
    assert decoder.value(framing.prefix(12) + avro(schema, after_id | {"xs": []})).value == after_id | {"xs": []}
    assert decoder.value(data).value == after_id


def test_message_indexes_that_depend_on_the_serializer_need_a_type(tmp_path):
    """Python's serializer counts the entry type of the map, and Java's does not."""
    path = tmp_path / "order.proto"
    path.write_text('syntax = "proto3"; message Order { map<int32, int32> m = 1; message Line {} message Refund {} }')
    decoder = RecordDecoder(lambda: None, value_format=Format("protobuf", str(path)))
    names = [decoder.value(framing.prefix(1, indexes)).schema["message"] for indexes in ([0], [0, 0], [0, 2])]
    assert (names, decoder.problems()) == (["Order", "Order.Line", "Order.Refund"], [])
    assert (decoder.value(framing.prefix(1, [0, 1])), decoder.has_doubts) == (None, True)
    (problem,) = decoder.problems()
    assert problem.endswith("Add --value-type.")
    with_type = RecordDecoder(lambda: None, value_format=Format("protobuf", str(path), "Order.Line"))
    assert (with_type.value(framing.prefix(1, [0, 1])).value, with_type.has_doubts) == ({}, False)


def test_indexes_after_a_map_are_doubtful_only_for_an_unknown_id():
    nested = "message M { map<string, int32> m = 1; message A { int32 a = 1; } message B { int32 b = 1; } }"
    decoder = by_subject(subject_with(nested, schema_type=PROTOBUF))
    assert decoder.value(framing.prefix(1, (0, 1)) + b"\x08\1").value == {"b": 1}
    assert decoder.value(framing.prefix(99, (0, 1)) + b"\x08\1") is None
