"""The SQL types that keys and values get from their schemas, and from how a statement uses them."""

import datetime
import decimal
import json
import math
import random

import pytest

from kcli.errors import Failure
from kcli.records.registry import AVRO, JSON, PROTOBUF, Reference, RegistryUnreachable
from kcli.records.serialization import Notation
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.encoder import schema_encoder
from kcli.sql import database, json_order, plan
from kcli.sql.column_types import Typing
from kcli.sql.record_columns import to_arrow
from kcli.sql.topic_schemas import TopicSchemas
from kcli.sql.topic_table import TopicTable, publish_for
from tests.support.sample_data.memory_schemas import MemorySchemas
from tests.support.thorough import seeds

MILLIS = {"type": "long", "logicalType": "timestamp-millis"}


@pytest.fixture(scope="module")
def duck():
    with database.open_database(None, read_only=False) as opened:
        yield opened


def record(name="Order", /, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


def decimal_type(precision, scale):
    return {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}


class Topic:
    """The topic t, whose values are written with the latest version of its subject."""

    def __init__(self, duck):
        self._duck, self.schemas = duck, MemorySchemas()
        self._decoder = RecordDecoder(lambda: self.schemas, notation=Notation.NUMERIC)
        self._values, self._named, self.warnings = [], [], []

    def write(self, schema, *values, schema_type=AVRO, message=None, references=()):
        self.schemas.add("t-value", schema, schema_type, references)
        for value in values:
            decoded = self._decoder.value(schema_encoder(self.schemas, "t-value", message).encode(value))
            self._values.append(decoded.value.encode() if isinstance(decoded.value, str) else decoded.text)
            self._named.append(decoded.schema)
        return self

    def write_json(self, *values):
        self._values += [json.dumps(value).encode() for value in values]
        return self

    def query(self, statement):
        needs = plan.analyse(statement, ["t"], lambda expression, column: None)
        table, schemas = TopicTable(self._duck, "t", {"value": needs.columns["value"]}), TopicSchemas(self.schemas)
        table.append(to_arrow({"value": self._values}))
        declared = {"t": {"value": schemas.declared("t", "value", self._named)}}
        self.warnings = publish_for(self._duck, statement, {"t": table}, declared, Typing(needs.usage))
        self.warnings += schemas.problems
        json_order.check_order(self._duck, plan.parse(statement), ["t"])
        return self._duck.execute(statement).fetchall()

    def types(self):
        return {name: sql_type for name, sql_type, *_ in self.query("DESCRIBE SELECT value.* FROM t")}


@pytest.fixture
def topic(duck):
    return Topic(duck)


def test_avro_column_types_are_derived_from_the_schema_without_records(topic):
    node = record("Node", label="string", next=["null", "Node"])
    topic.write(
        record(
            id="int",
            total=["null", decimal_type(12, 2)],
            ratio="float",
            created=MILLIS,
            local={"type": "long", "logicalType": "local-timestamp-micros"},
            day={"type": "int", "logicalType": "date"},
            prices={"type": "map", "values": {"type": "array", "items": decimal_type(5, 1)}},
            node=node,
        )
    )
    assert topic.types() == {
        "id": "BIGINT",
        "total": "DECIMAL(12,2)",
        "ratio": "DOUBLE",
        "created": "TIMESTAMP WITH TIME ZONE",
        "local": "TIMESTAMP",
        "day": "DATE",
        "prices": "MAP(VARCHAR, DECIMAL(5,1)[])",
        "node": 'STRUCT("label" VARCHAR, "next" JSON)',
    }


PROTO = """syntax = "proto3";
    import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
    import "google/protobuf/wrappers.proto"; import "confluent/type/decimal.proto";
    message Order {
        google.protobuf.Timestamp created = 1; google.protobuf.Duration wait = 2; google.protobuf.Int64Value cents = 3;
        confluent.type.Decimal total = 4; repeated double ratios = 5; map<string, int64> counts = 6; uint64 id = 7;
        optional string coupon = 8;
    }
    message Refund { string reason = 1; }"""


def test_protobuf_field_types_are_mapped_to_sql_types(topic):
    first = {"created": "2026-01-01T00:00:00.500Z", "wait": "10s", "cents": "100", "total": "9.5", "ratios": ["NaN"]}
    second = {"created": "2026-01-01T00:00:00Z", "wait": "9s", "cents": "9", "total": "10.125", "id": str(2**64 - 1)}
    topic.write(PROTO, first, second, schema_type=PROTOBUF)
    assert topic.types() == {
        "created": "TIMESTAMP WITH TIME ZONE",
        "wait": "INTERVAL",
        "cents": "BIGINT",
        "total": "DECIMAL(38,3)",
        "ratios": "DOUBLE[]",
        "counts": "MAP(VARCHAR, BIGINT)",
        "id": "HUGEINT",
        "coupon": "VARCHAR",
    }
    assert topic.query("SELECT epoch_ms(max(value.created)) % 1000, max(value.wait), max(value.cents) FROM t") == [
        (500, datetime.timedelta(seconds=10), 100)
    ]
    assert topic.query("SELECT value.reason FROM t") == [(None,), (None,)]
    assert topic.warnings == []


def test_json_schema_gives_column_types_and_undeclared_fields_are_inferred(topic):
    topic.schemas.add("price", {"type": "number"}, JSON)
    schema = {
        "$id": "https://example.com/order.json",
        "definitions": {"time": {"type": ["string", "null"], "format": "date-time"}},
        "properties": {"created": {"$ref": "#/definitions/time"}, "price": {"$ref": "price.json"}},
        "allOf": [{"properties": {"tags": {"type": "array", "items": {"type": "integer"}}, "parent": {"$ref": "#"}}}],
    }
    order = {"created": "2026-01-01T01:00:00+01:00", "price": 3, "note": "extra"}
    topic.write(schema, order, schema_type=JSON, references=[Reference("price.json", "price", 1)])
    assert topic.types() == {
        "created": "TIMESTAMP WITH TIME ZONE",
        "price": "DOUBLE",
        "tags": "BIGINT[]",
        "parent": "JSON",
        "note": "VARCHAR",
    }


def test_nan_in_an_avro_double_field_stays_a_double(topic):
    topic.write(record(ratio="double"), *({"ratio": ratio} for ratio in (9.5, 10.5, "NaN")))
    ((smallest, largest, of_numbers),) = topic.query(
        "SELECT min(value.ratio), max(value.ratio), max(value.ratio) FILTER (isfinite(value.ratio)) FROM t"
    )
    assert (smallest, math.isnan(largest), of_numbers) == (9.5, True, 10.5)


@pytest.mark.parametrize(
    ("old_type", "old_value", "new_type", "new_value", "sql_type", "largest"),
    [
        ("int", 100, "double", 9.5, "DOUBLE", 100),
        (decimal_type(5, 1), "1000.5", decimal_type(4, 3), "9.125", "DECIMAL(7,3)", 1000.5),
        ("long", 10**18, decimal_type(4, 2), "9.25", "DECIMAL(21,2)", 10**18),
    ],
)
def test_field_with_different_types_across_versions_gets_a_common_type(
    topic, old_type, old_value, new_type, new_value, sql_type, largest
):
    topic.write(record(amount=old_type, old="long"), {"amount": old_value, "old": 1})
    topic.write(record(amount=new_type), {"amount": new_value})
    topic.write(record(amount=new_type, new=MILLIS))
    assert topic.types() == {"amount": sql_type, "new": "TIMESTAMP WITH TIME ZONE", "old": "BIGINT"}
    assert (topic.query("SELECT max(value.amount) FROM t"), topic.warnings) == ([(largest,)], [])


@pytest.mark.parametrize(("kind", "number"), [(decimal_type(4, 2), "9.25"), ("long", 9)])
def test_a_declared_string_is_never_compared_as_a_number(topic, kind, number):
    topic.write(record(version="string"), {"version": "1.1"}, {"version": "1.10"})
    topic.write(record(version=kind), {"version": number})
    assert topic.types() == {"version": "JSON"}
    with pytest.raises(Failure, match=r"value\.version of t has mixed types"):
        topic.query("SELECT value.version FROM t GROUP BY 1 ORDER BY 1")
    assert topic.query("SELECT max(TRY_CAST(value.version AS DOUBLE)) FROM t") == [(float(number),)]


def test_a_decimal_is_rounded_only_if_its_values_have_too_many_digits(topic):
    topic.write(record(total=decimal_type(76, 38)), {"total": "100.25"})
    assert (topic.types(), topic.warnings) == ({"total": "DECIMAL(38,2)"}, [])
    topic.write(record(total=decimal_type(76, 38)), {"total": f"9.{'3' * 38}"})
    assert topic.query("SELECT max(value.total) FROM t") == [(100.25,)]
    assert topic.warnings == ["value.total of t is rounded to a DOUBLE: a DECIMAL has only 38 digits."]


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("value.created > now() - INTERVAL 1000 YEARS", True),
        ("value.created > '2026-01-31 13:00'", False),
        ("value.created = '2026-01-31T12:30:00.000Z'", True),
        ("hour(value.created::TIMESTAMPTZ)", 12),
        ("value.created LIKE '2026-01-31T12%'", True),
        ("value.created >= '2026-01'", True),
        ("substr(value.created, 1, 13)", "2026-01-31T12"),
        ("value.created::VARCHAR", "2026-01-31T12:30:00.000Z"),
        ("value->>'created'", "2026-01-31T12:30:00.000Z"),
        ("hour(value.created) || value.created::VARCHAR", "122026-01-31 12:30:00+00"),
        ("value.tags.color", "red"),
        ("value.tags['color']", "red"),
        ("unnest(value.tags)", "red"),
    ],
)
def test_timestamps_also_work_as_strings_and_maps_as_objects(topic, expression, expected):
    schema = record(created=MILLIS, tags={"type": "map", "values": "string"})
    topic.write(schema, {"created": "2026-01-31T12:30:00Z", "tags": {"color": "red"}})
    assert topic.query(f"SELECT {expression} FROM t") == [(expected,)]


@pytest.mark.parametrize("condition", ["< now()", "= '1970-01-01T00:00:00Z'", "IN ('1970-01-01 00:00')"])
def test_times_that_do_not_fit_their_type_are_kept_and_compared_only_with_a_cast(topic, condition):
    topic.write(record(end=MILLIS), {"end": 0}, {"end": 2**63 - 1})
    assert topic.query("SELECT count(value.end) FROM t") == [(2,)]
    with pytest.raises(Failure, match="not valid times") as refusal:
        topic.query(f"SELECT count(*) FROM t WHERE value.end {condition}")
    cast = "TRY_CAST(value.end AS TIMESTAMPTZ)"
    assert cast in refusal.value.advice
    assert topic.query(f"SELECT count(*) FROM t WHERE {cast} {condition}") == [(1,)]
    assert topic.query("SELECT value.end::VARCHAR FROM t")[1] == (str(2**63 - 1),)


def test_avro_nanosecond_timestamps_keep_their_precision(topic):
    topic.write(record(time={"type": "long", "logicalType": "timestamp-nanos"}), {"time": 1}, {"time": 2})
    assert topic.query("SELECT count(DISTINCT value.time) FROM t") == [(2,)]


def test_field_common_to_the_records_of_an_avro_union_can_be_selected_directly(topic):
    event = [record("Opened", total=decimal_type(4, 2)), record("Closed", total=decimal_type(4, 2))]
    topic.write(record(what=event), {"what": {"Closed": {"total": "1.25"}}})
    assert topic.query('SELECT value.what."@type", value.what.total FROM t') == [("Closed", decimal.Decimal("1.25"))]


def test_value_with_a_primitive_avro_schema_gets_the_matching_sql_type(topic):
    topic.write('"long"', 9, 10)
    assert topic.query("SELECT max(value) FROM t") == [(10,)]
    assert topic.query("SELECT value FROM t WHERE value LIKE '1%'") == [("10",)]


def test_column_types_are_inferred_from_records_if_the_registry_is_down(topic):
    topic.write_json({"id": 1}).schemas.failure = RegistryUnreachable("It is down")
    assert topic.query("SELECT value.id FROM t") == [(1,)]
    assert topic.warnings == ["Cannot derive column types from a schema of t-value: It is down."]


@pytest.mark.parametrize(
    "statement",
    [
        "SELECT max(value.amount) FROM t",
        "SELECT arg_max(value.amount, t.value.amount) FROM t",
        "SELECT value.amount FROM t ORDER BY 1 DESC LIMIT 1",
        "SELECT value.amount FROM t ORDER BY ALL DESC LIMIT 1",
        "SELECT value['amount'] AS price FROM t ORDER BY price DESC LIMIT 1",
        "WITH prices AS (SELECT value.* FROM t) SELECT max(coalesce(amount, NULL)) FROM prices",
        "SELECT value.amount FROM t WHERE value.amount > 50",
    ],
)
def test_a_field_is_compared_as_a_number_only_if_all_its_values_are_numbers(topic, statement):
    topic.write_json(*({"amount": amount} for amount in (9.5, "100.25", None, 20)))
    assert (topic.query(statement), topic.warnings) == ([(100.25,)], [])
    with pytest.raises(Failure, match=r"value\.amount of t has mixed types"):
        topic.write_json({"amount": "1,000"}).query(statement)
    assert topic.query("SELECT max(TRY_CAST(value.amount AS DOUBLE)), count(value.amount) FROM t") == [(100.25, 4)]


@pytest.mark.parametrize(
    ("condition", "ids"),
    [
        ("value.id = 3", [3]),
        ("t.value.id IN (1, 3, -2)", [1, 3]),
        ("(3.0 = value['id'] OR value.ID = 1) AND value.id > 2", [3]),
    ],
)
def test_equality_with_a_number_needs_no_cast(topic, condition, ids):
    topic.write_json(*({"id": content} for content in (1, "A-2", 3, None, [3])))
    assert topic.query(f"SELECT value.id FROM t WHERE {condition} ORDER BY 1") == [(number,) for number in ids]
    assert topic.warnings == []


def test_equality_with_a_number_finds_the_numbers_of_a_union_with_strings(topic):
    topic.write(record(id=["long", "string"]), {"id": 2**53}, {"id": "A-2"}, {"id": 2**53 + 1})
    assert topic.query(f"SELECT value.id FROM t WHERE value.id = {2**53 + 1}") == [(2**53 + 1,)]
    with pytest.raises(Failure, match=r"value\.id of t has mixed types"):
        topic.write(record(id=["long", "string"]), {"id": "3"}).query("SELECT 1 FROM t WHERE value.id = 3")


@pytest.mark.parametrize(
    ("other_id", "rest"),
    [
        ("A-2", "WHERE value.id <> 3"),
        ("A-2", "WHERE value.id NOT IN (3)"),
        ("A-2", "WHERE value.id = 3 OR partition = 0"),
        ("A-2", "WHERE value.id = 3 UNION ALL SELECT value.id FROM t"),
        ("A-2", "WHERE 3 IN (value.id, 3)"),
        (True, "WHERE value.id = 1"),
        ("0x1", "WHERE value.id = 1"),
    ],
)
def test_equality_needs_a_cast_if_the_other_values_could_reach_the_result(topic, other_id, rest):
    with pytest.raises(Failure, match=r"value\.id of t has mixed types"):
        topic.write_json({"id": 1}, {"id": other_id}, {"id": 3}).query(f"SELECT value.id FROM t {rest}")


def test_numbers_beside_a_string_are_not_added_up(topic, duck):
    with pytest.raises(Failure, match=r"value of t has mixed types"):
        topic.write_json(9, 10, "n/a").query("SELECT sum(value) FROM t")
    with pytest.raises(Failure, match=r"value\.amount of t has mixed types"):
        Topic(duck).write_json({"amount": 1}, {"amount": "n/a"}).query("SELECT sum(value.amount) FROM t")


@pytest.mark.parametrize("statement", ["SELECT * FROM t", "SELECT value FROM t WHERE value IS NOT NULL"])
def test_a_record_of_another_format_is_kept_if_the_statement_needs_no_field(topic, statement):
    topic.write_json({"id": 1}, {"id": 2}, 3)
    assert topic.query(statement) == [('{"id":1}',), ('{"id":2}',), ('"3"',)]
    assert topic.query("SELECT value.id FROM t") == [(1,), (2,), (None,)]


def test_a_long_integer_beside_a_fraction_is_not_rounded(topic):
    topic.write_json({"id": 2**53 + 1, "ratio": 0.1234567890123456}, {"id": 0.5, "ratio": 1})
    assert topic.query("SELECT value.id FROM t") == [(2**53 + 1,), (decimal.Decimal("0.5"),)]
    assert topic.types() == {"id": "DECIMAL(38,1)", "ratio": "DOUBLE"}


def test_sql_max_compares_record_values_numerically_if_they_are_json_numbers(topic):
    topic.write_json(9, 10)
    assert (topic.query("SELECT max(value) FROM t"), topic.query("SELECT value FROM t")) == ([(10,)], [("9",), ("10",)])


def test_comparing_numbers_in_a_mixed_type_field_requires_a_cast(topic):
    topic.write_json({"extra": {"n": 9}}, {"extra": {"n": 10}}, {"extra": "none"})
    with pytest.raises(Failure, match=r"value\.extra of t has mixed types"):
        topic.query("SELECT max(value.extra.n) FROM t")
    assert topic.query("SELECT max(value.extra.n::DOUBLE) FROM t") == [(10,)]


def test_aggregate_over_a_mostly_string_field_with_numbers_is_rejected(topic):
    topic.write_json(*({"code": code} for code in ("a", "b", "c", 9)))
    assert len(topic.query("SELECT DISTINCT value.code FROM t ORDER BY 1")) == 4
    with pytest.raises(Failure, match=r"value\.code of t has mixed types"):
        topic.write_json({"code": 10}).query("SELECT max(value.code) FROM t")


def random_number(rng):
    """Return a random numeric Avro type, and a function that generates a (JSON, Python) pair for a value of it."""
    precision = rng.randint(1, 36)
    scale = rng.randint(0, precision)

    def new_decimal():
        limit = 10 ** rng.randint(1, precision)
        number = decimal.Decimal(f"{rng.randrange(1 - limit, limit)}e-{scale}")
        return f"{number:f}", number

    def new_double():
        number = rng.choice([math.inf, rng.uniform(-1000, 1000), float(rng.randint(0, 100)), rng.random() * 1e300])
        return "Infinity" if number == math.inf else number, number

    def new_long():
        return (rng.choice([rng.randint(-100, 100), rng.randrange(-(2**63), 2**63)]),) * 2

    return rng.choice(
        [(decimal_type(precision, scale), new_decimal)] * 2 + [("double", new_double), ("long", new_long)]
    )


@pytest.mark.parametrize("seed", seeds(8, thorough=40))
def test_nested_avro_numbers_keep_their_exact_values_and_sort_order(topic, seed):
    rng = random.Random(seed)
    avro_type, new_number = random_number(rng)
    values, numbers = zip(*(new_number() for _ in range(8)), strict=True)
    path = ""
    for level in range(rng.randint(0, 3)):
        avro_type, values, step = rng.choice(
            [
                ({"type": "array", "items": avro_type}, [[value] for value in values], "[1]"),
                ({"type": "map", "values": avro_type}, [{"k": value} for value in values], "['k']"),
                (record(f"Level{level}", f=["null", avro_type]), [{"f": value} for value in values], ".f"),
            ]
        )
        path = step + path
    topic.write(record(top=avro_type), *({"top": value} for value in values))
    assert topic.query(f"SELECT value.top{path} FROM t ORDER BY 1") == [(number,) for number in sorted(numbers)]
    assert topic.warnings == []


TWO_MESSAGES = """syntax = "proto3"; import "confluent/type/decimal.proto";
    message Order { string version = 1; confluent.type.Decimal amount = 2; Buyer by = 3; }
    message Refund { int32 version = 1; double amount = 2; Clerk by = 3; string reason = 4; }
    message Buyer { string name = 1; } message Clerk { int32 name = 1; string desk = 2; }"""
ORDERS = (
    {"version": "1.1", "amount": "0.10", "by": {"name": "07"}},
    {"version": "1.10", "amount": "12345678901234567.89"},
)


def test_a_message_without_records_types_only_the_fields_that_the_others_lack(topic):
    topic.write(TWO_MESSAGES, *ORDERS, schema_type=PROTOBUF)
    assert topic.query("SELECT value.version FROM t GROUP BY 1 ORDER BY 1") == [("1.1",), ("1.10",)]
    statement = "SELECT sum(value.amount), max(value.by.name), max(value.by.desk), max(value.reason) FROM t"
    assert topic.query(statement) == [(decimal.Decimal("12345678901234567.99"), "07", None, None)]
    assert topic.warnings == []


def test_a_decimal_that_shares_its_column_with_a_double_is_exact_if_a_decimal_can_hold_both(topic):
    topic.write(TWO_MESSAGES, *ORDERS, schema_type=PROTOBUF)
    topic.write(TWO_MESSAGES, {"amount": 0.5}, schema_type=PROTOBUF, message="Refund")
    assert topic.query("SELECT sum(value.amount) FROM t") == [(decimal.Decimal("12345678901234568.49"),)]
    assert topic.warnings == []
    topic.write(TWO_MESSAGES, {"amount": 1e40}, schema_type=PROTOBUF, message="Refund")
    assert topic.query("SELECT min(value.amount) FROM t") == [(0.1,)]
    assert topic.warnings == ["value.amount of t is rounded to a DOUBLE: a DECIMAL has only 38 digits."]


@pytest.mark.parametrize(("kind", "scalar"), [("long", 7), (MILLIS, "2026-01-31T12:30:00.000Z")])
def test_a_union_with_a_number_or_a_time_keeps_its_records(topic, kind, scalar):
    topic.write(record(buyer=[kind, record("Guest", name="string")]), {"buyer": scalar}, {"buyer": {"name": "ann"}})
    assert [json.loads(buyer) for (buyer,) in topic.query("SELECT value.buyer FROM t")] == [scalar, {"name": "ann"}]
    assert topic.warnings == []


@pytest.mark.parametrize(
    ("statement", "result"),
    [
        ("SELECT sum({}) FROM t", 16),
        ("SELECT count(*) FROM t JOIN range(8) r(id) ON {} <= r.id", 1),
        ("WITH sales(id) AS (SELECT {} FROM t) SELECT max(id) FROM sales", 9),
    ],
)
def test_a_statement_needs_a_cast_to_calculate_with_the_numbers_of_a_union(topic, statement, result):
    buyers = (7, 9, *[{"name": "ann"}] * 3)
    topic.write(record(buyer=["long", record("Guest", name="string")]), *({"buyer": buyer} for buyer in buyers))
    with pytest.raises(Failure, match="SQL would compare its numbers as strings"):
        topic.query(statement.format("value.buyer"))
    assert topic.query(statement.format("TRY_CAST(value.buyer AS DOUBLE)")) == [(result,)]


@pytest.fixture
def sales(topic):
    schema = record(buyer=["long", record("Guest", name="string")], id="int")
    return topic.write(schema, *({"buyer": buyer, "id": 1} for buyer in (10, 9, {"name": "ann"})))


@pytest.mark.parametrize(
    "statement",
    [
        "FROM t",
        "SELECT value.* FROM t LIMIT 5",
        "SELECT value.* FROM t ORDER BY 2",
        "SELECT value.buyer AS b, value.id + 1 AS n FROM t WHERE value.id > 0 ORDER BY value.id, n",
        "SELECT DISTINCT value FROM t",
        "SELECT * FROM (FROM t)",
    ],
)
def test_a_statement_that_does_not_compare_a_union_keeps_its_records(sales, statement):
    assert ("ann" in str(sales.query(statement)), sales.warnings) == (True, [])


def test_a_union_is_stored_and_exported_with_its_records(sales, duck, tmp_path):
    sales.query("CREATE OR REPLACE TEMP TABLE sales AS SELECT * FROM t")
    assert duck.execute("SELECT count(value.buyer) FROM sales").fetchall() == [(3,)]
    sales.query(f"COPY (SELECT value.buyer FROM t) TO '{tmp_path}/sales.csv'")
    assert "ann" in (tmp_path / "sales.csv").read_text()


@pytest.mark.parametrize(
    "statement",
    [
        "SELECT value.* FROM t ORDER BY 1",
        "SELECT value.* FROM t ORDER BY #1",
        "SELECT value.* FROM t ORDER BY ALL",
        "SELECT value.* FROM t ORDER BY value.buyer",
        "SELECT * FROM t ORDER BY value",
        "SELECT * FROM t ORDER BY t",
        "SELECT * FROM t AS s(v) ORDER BY v",
        "SELECT value AS v FROM t ORDER BY v",
        "SELECT value FROM t WHERE value['buyer'] > 9",
        "SELECT max(value) FROM t",
        "SELECT value FROM t ORDER BY (SELECT value)",
        "SELECT max([value.buyer]) FROM t",
        "SELECT max(MAP {'a': value.buyer}) FROM t",
        "SELECT max(COLUMNS('val.*')) FROM t",
    ],
)
def test_the_numbers_of_a_union_are_never_sorted_as_strings(sales, statement):
    with pytest.raises(Failure, match="SQL would compare its numbers as strings"):
        sales.query(statement)


@pytest.mark.parametrize(
    "condition",
    [
        "value.id::VARCHAR = 'A-17'",
        "value.id = 'A-17'",
        "value.id IN ('A-17', 'B')",
        "value.id LIKE 'A-%'",
        "lower(value.id) = 'a-17'",
        "starts_with(value.id, 'A')",
        "substr(value.id, 1, 2) = 'A-'",
        "split_part(value.id, '-', 1) = 'A'",
        "value.id->>'$' = 'A-17'",
        """value.id = '"A-17"'""",
        "json_type(value.id) = 'VARCHAR' AND value.id::VARCHAR <> ''",
    ],
)
def test_a_string_is_found_among_numbers(topic, condition):
    topic.write_json({"n": 1, "id": 17}, {"n": 2, "id": "A-17"}, {"n": 3, "id": 3})
    assert topic.query(f"SELECT value.n FROM t WHERE {condition}") == [(2,)]


@pytest.mark.parametrize(
    ("wrap", "field"),
    [
        (lambda n: {"sizes": [n]}, "value.sizes[1]"),
        (lambda n: {"items": [{"price": n}]}, "value.items[1].price"),
        (lambda n: {"unit-price": n}, 'value."unit-price"'),
    ],
)
def test_the_advised_cast_gives_the_numbers_of_a_mixed_field(topic, wrap, field):
    topic.write_json(*map(wrap, (9, 100, "n/a")))
    cast = f"TRY_CAST({field} AS DOUBLE)"
    with pytest.raises(Failure) as raised:
        topic.query(f"SELECT max({field}) FROM t")
    assert cast in raised.value.advice
    assert topic.query(f"SELECT max({cast}) FROM t") == [(100,)]


def test_the_numbers_in_whole_values_are_not_sorted_as_strings_beside_another_format(topic):
    topic.write_json(*({"id": number} for number in range(30)), "oops")
    with pytest.raises(Failure, match="SQL would compare its numbers as strings"):
        topic.query("SELECT max(value) FROM t")
    assert topic.query("SELECT max(value.id) FROM t") == [(29,)]
    assert len(topic.query("SELECT value FROM t ORDER BY value::VARCHAR")) == 31


def test_whole_values_without_numbers_are_sorted_beside_another_format(topic):
    topic.write_json(*({"id": name} for name in "abc" * 10), "oops")
    assert topic.query("SELECT max(value) FROM t") == [('{"id":"c"}',)]


def test_a_sum_over_a_stored_json_column_names_the_cast(topic, duck):
    topic.write_json(*({"amount": 1},) * 30, "oops")
    topic.query("CREATE OR REPLACE TEMP TABLE kept AS SELECT * FROM t")
    with pytest.raises(Failure) as raised, database.running_statement(duck):
        duck.execute("SELECT sum(value.amount) FROM kept")
    assert "TRY_CAST(value.amount AS DOUBLE)" in raised.value.advice
    assert duck.execute("SELECT sum(TRY_CAST(value.amount AS DOUBLE)) FROM kept").fetchall() == [(30,)]


@pytest.mark.parametrize("condition", ["{} = 'new'", "{} IN ('new')", "{} LIKE 'n%'", "upper({}) = 'NEW'"])
def test_a_string_in_a_stored_json_column_is_not_matched_with_its_quotes(topic, duck, condition):
    topic.write_json(*({"state": "new"},) * 30, "oops").query("CREATE OR REPLACE TEMP TABLE kept AS SELECT * FROM t")

    def count(condition):
        statement = f"SELECT count(*) FROM kept WHERE {condition}"
        json_order.check_order(duck, plan.parse(statement), ["kept"])
        return duck.execute(statement).fetchall()

    with pytest.raises(Failure, match="its strings have quotes") as raised:
        count(condition.format("value.state"))
    assert "(value.state->>'$')" in raised.value.advice
    for fitting in (condition.format("(value.state->>'$')"), "value.state LIKE '%ew%'", "value LIKE '{%'"):
        assert count(fitting) == [(30,)]


def test_a_string_is_found_in_a_field_that_a_schema_declares_as_a_number(topic):
    topic.write(record(id="long"), {"id": 17}).write_json({"id": "A-17"})
    assert topic.query("SELECT value.id::VARCHAR FROM t") == [("17",), ("A-17",)]


def test_a_mixed_field_with_objects_keeps_their_fields_beside_a_cast(topic):
    topic.write_json({"id": "A"}, {"id": {"n": 1}})
    assert topic.query("SELECT value.id.n FROM t WHERE value.id::VARCHAR LIKE '{%'") == [("1",)]
