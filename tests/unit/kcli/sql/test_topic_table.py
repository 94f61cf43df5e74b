"""The SQL types that keys and values get from their contents."""

import duckdb
import pytest

from kcli.sql import database
from kcli.sql.column_types import Typing
from kcli.sql.field_usage import FieldUsage
from kcli.sql.record_columns import to_arrow
from kcli.sql.statements import quote
from kcli.sql.topic_table import TopicTable


@pytest.fixture(scope="module")
def duck():
    with database.open_database(None, read_only=False) as opened:
        yield opened


def query(duck, values, expression, fields=None):
    table = TopicTable(duck, "t", {"value": fields})
    for value in values:
        table.append(to_arrow({"value": [value]}))
    warnings = table.publish(Typing(FieldUsage()), {})
    rows = duck.execute(f"SELECT {expression} FROM t").fetchall()
    table.drop()
    return [row[0] for row in rows], warnings


@pytest.mark.parametrize(
    ("values", "expression", "expected"),
    [
        ([b'{"a": {"b": [1, 2]}}', None], "value.a.b[2]", [2, None]),
        ([b'{"a": 1}', b'\n {"late": "x"}'], "value.late", [None, "x"]),
        ([b'{"a": 1, "b": 2}'], "value.a - value.b", [-1]),
        ([b'{"a": 1}', b'{"a": -1}'], "typeof(value.a)", ["BIGINT", "BIGINT"]),
        ([b'{"a": 1}', b'{"a": 2.5}'], "value.a", [1.0, 2.5]),
        ([b'{"a": 18446744073709551615}'], "value.a", [2**64 - 1]),
        ([b'{"id": 1, "ID": 2}'], "value->>'ID'", ["2"]),
        ([b'{"it\'s \\"so\\"": "007"}'], 'value."it\'s ""so"""', ["007"]),
        ([b'{"a": null}'], "value.a", [None]),
        ([b"[1, 2]"], "list_sum(value)", [3]),
        ([b"1", "größe".encode(), b""], "value", ["1", "größe", ""]),
        ([b"text", b"more", b"\xff"], "value", ["text", "more", r"\xFF"]),
        ([b"\0\0\0\1", b"\xff", b"a"], "value", [b"\0\0\0\1", b"\xff", b"a"]),
        ([None], "value.a.b", [None]),
    ],
)
def test_value_type_is_inferred_as_struct_string_or_bytes(duck, values, expression, expected):
    assert query(duck, values, expression) == (expected, [])


@pytest.mark.parametrize("field", ["status", "STATUS"])
def test_projected_json_field_is_matched_case_insensitively(duck, field):
    assert query(duck, [b'{"status": "paid", "id": 1}'], f"value.{field}", {field}) == (["paid"], [])


@pytest.mark.parametrize(
    ("values", "fields", "expected"),
    [
        ([b'{"a": 1, "b": "x", "c": 0}', b'{"b": "y"}', None], ["a", "b"], [(1, "x"), (None, "y"), (None, None)]),
        ([b'{"a": "null", "b": 0}', b'{"a": null}', b'\n{"a": "\\u00e4\\n"}'], ["a"], [("null",), (None,), ("ä\n",)]),
        ([b'{"a": {"b": [1.50]}, "c": 0}'], ["a"], [({"b": [1.5]},)]),
        ([b'{"a": 18446744073709551615, "b": 0}'], ["a"], [(2**64 - 1,)]),
        ([b'{"a": null, "A": null, "B": 2}'], ["b"], [(2,)]),
        ([b'{"it\'s ~/\\"": 1, "b": 0}'], ["it's ~/\""], [(1,)]),
        ([b'{"0": 1}', b"[2]"], ["0"], [(1,), (None,)]),
    ],
)
def test_projected_json_fields_keep_their_values(duck, values, fields, expected):
    expression = f"row({', '.join(f'value.{quote(name)}' for name in fields)})"
    assert query(duck, values, expression, fields) == (expected, [])


def test_error_for_a_mistyped_field_suggests_the_similar_field_name(duck):
    with pytest.raises(duckdb.BinderException, match='"status"'):
        query(duck, [b'{"id": 1, "status": "paid"}'], "value.id, value.statu", {"id", "statu"})


def test_record_with_invalid_json_does_not_abort_the_duckdb_transaction(duck):
    duck.execute("BEGIN")
    assert query(duck, [b'{"a": 1}', b'{"a": '], "value.a", {"a"})[0] == [1, None]
    duck.execute("COMMIT")


def test_field_with_numbers_and_strings_gets_the_json_type(duck):
    warning = "value.a of t has numbers and other values, so its type is JSON."
    assert query(duck, [b'{"a": 1}', b'{"a": "x"}'], "value.a") == (["1", '"x"'], [warning])


@pytest.mark.parametrize("nested", [b"[" * 2000 + b"]" * 2000, b'{"a":' * 2000 + b"1" + b"}" * 2000])
def test_deeply_nested_field_does_not_affect_the_types_of_other_fields(duck, nested):
    assert query(duck, [b'{"id": 1, "deep": %b}' % nested, b'{"id": 2}'], "value.id + 1") == ([2, 3], [])


@pytest.mark.parametrize("fields", [None, {"a"}])
def test_non_json_records_in_a_json_topic_are_null_with_a_warning(duck, fields):
    warning = "value is NULL for 2 records of t without a JSON object or array. The column value_bytes has the bytes."
    values = [b'{"a": 1}', b'{"a": ', b'{"a": 3}', b"\xff"]
    assert query(duck, values, "value.a", fields) == ([1, None, 3, None], [warning])


def test_missing_or_out_of_range_timestamp_is_null(duck):
    table = TopicTable(duck, "t", {"timestamp": None})
    table.append(to_arrow({"timestamp": [-1, None, 1500, 1_800_000_000_000_000_000]}))
    table.publish(Typing(FieldUsage()), {})
    assert duck.execute("SELECT epoch_ms(timestamp) FROM t").fetchall() == [(None,), (None,), (1500,), (None,)]
    table.drop()
