"""Which partitions, offsets and columns an SQL statement has to read."""

import random
from functools import partial

import pytest

from kcli.errors import Failure
from kcli.sql import database
from kcli.sql.conditions import EVERY_RECORD, Interval, Window, window_in
from kcli.sql.plan import COLUMNS, analyse
from kcli.sql.statements import quote_names

NOW_MS, HOUR_MS = 1_800_000_000_000, 3_600_000
TOPICS = {"orders", "payments", "Mixed", "mixed"}


@pytest.fixture(scope="module")
def duck():
    with database.open_database(None, read_only=False) as opened:
        database.set_clock(opened, NOW_MS)
        yield opened


@pytest.fixture
def needs(duck):
    return lambda statement: analyse(quote_names(statement, TOPICS), TOPICS, partial(database.evaluate, duck))


@pytest.mark.parametrize(
    ("where", "window"),
    [
        ("offset > 5 AND offset <= 9", Window(offset=Interval(6, 9))),
        ("5.5 < o.offset AND (value.id = 1 AND offset BETWEEN 0 AND 4 * 2)", Window(offset=Interval(6, 8))),
        ("offset IN (7, 3) OR (partition = 1 AND offset = 99)", Window(offset=Interval(3, 7))),
        ("timestamp > now() - INTERVAL 1 HOUR", Window(timestamp=Interval(first=NOW_MS - HOUR_MS + 1))),
        ("timestamp <= current_timestamp", Window(timestamp=Interval(last=NOW_MS))),
        ("timestamp < '1970-01-01 01:00'", Window(timestamp=Interval(last=HOUR_MS - 1))),
        ("timestamp >= '1970-01-01T03:00:00+02:00'", Window(timestamp=Interval(first=HOUR_MS))),
        ("partition IN (1, 2)", None),
        ("offset > 5 AND offset < 6", None),
        ("offset = 5 OR value.id = 1", EVERY_RECORD),
        ("NOT offset = 5", EVERY_RECORD),
        ("offset NOT IN (5)", EVERY_RECORD),
        ("offset > random() * 100", EVERY_RECORD),
        ("offset > (SELECT 5)", EVERY_RECORD),
        ("offset > partition", EVERY_RECORD),
        ("value.offset = 5 AND o.value.timestamp = 5", EVERY_RECORD),
    ],
)
def test_where_clause_narrows_the_range_that_is_read_from_a_partition(needs, where, window):
    assert window_in(needs(f"SELECT 1 FROM orders o WHERE {where}").topics["orders"], 0) == window


def random_condition(rng, depth):
    if depth and rng.random() < 0.7:
        parts = [random_condition(rng, depth - 1) for _ in range(rng.randint(2, 3))]
        return f"{rng.choice(['', '', '', 'NOT '])}({rng.choice([' AND ', ' AND ', ' OR ']).join(parts)})"
    column = rng.choice(["partition", "offset", "offset"])
    low, high = (rng.choice([rng.randint(-1, 9), rng.randint(0, 9) + 0.5, f"'{rng.randint(0, 9)}'"]) for _ in "ab")
    operator = rng.choice(["=", "<", "<=", ">", ">=", "<>"])
    forms = [f"{column} {operator} {low}", f"{low} {operator} {column}", f"{column} BETWEEN {low} AND {high}"]
    return rng.choice([*forms, f"{column} IN ({low}, {high})"])


@pytest.mark.slow
def test_no_record_that_a_condition_selects_is_left_out(needs, duck):
    rng, narrowed = random.Random(1), 0
    records = 'WITH orders AS (FROM range(3) p(partition), range(10) o("offset")) '
    for _ in range(60):
        query = f"SELECT partition, offset FROM orders WHERE {random_condition(rng, 2)}"
        windows = [window_in(needs(query).topics["orders"], partition) for partition in range(3)]
        narrowed += windows != [EVERY_RECORD] * 3
        for partition, offset in duck.execute(records + quote_names(query, ())).fetchall():
            assert windows[partition], query
            assert windows[partition].offset.first <= offset <= windows[partition].offset.last, query
    assert narrowed > 20


@pytest.mark.parametrize(
    ("statement", "offsets"),
    [
        ("COPY (FROM orders WHERE offset = 1) TO 'x.csv'", {"orders": (1, 1)}),
        ("CREATE TABLE payments AS FROM ORDERS WHERE offset = 1", {"orders": (1, 1)}),
        ("FROM orders o JOIN payments p ON o.key = p.key WHERE p.offset = 1", {"orders": None, "payments": (1, 1)}),
        ("FROM orders WHERE offset = 1 UNION FROM orders WHERE offset = 4", {"orders": (1, 4)}),
        ("FROM orders a, orders b WHERE a.offset = 1", {"orders": None}),
        ("WITH orders AS (FROM orders WHERE offset = 1) FROM orders", {"orders": (1, 1)}),
        ("WITH payments AS (FROM orders WHERE offset = 1), b AS (FROM payments) FROM b", {"orders": (1, 1)}),
        ("FROM t ASOF JOIN orders o ON t.timestamp >= o.timestamp WHERE o.offset = 1", {"orders": None}),
        ("FROM orders o ASOF JOIN t ON t.timestamp >= o.timestamp WHERE o.offset = 1", {"orders": None}),
        ("SELECT 1 FROM t ANTI JOIN orders o ON t.key = o.key WHERE offset = 1", {"orders": None}),
        ('FROM orders o("offset", a) WHERE offset = 1', {"orders": None}),
        ("EXPLAIN ANALYZE FROM orders WHERE offset = 1", {"orders": (1, 1)}),
        ("FROM 'orders.csv', kcli.lag, range(3)", {}),
        ("syntax of a later DuckDB with orders WHERE offset = 1", {"orders": None}),
    ],
)
def test_offsets_to_read_cover_every_reference_to_a_topic_in_the_statement(needs, statement, offsets):
    expected = {topic: Interval(*interval or ()) for topic, interval in offsets.items()}
    assert {topic: window_in(condition, 0).offset for topic, condition in needs(statement).topics.items()} == expected


@pytest.mark.parametrize(
    ("statement", "columns"),
    [
        ("SELECT count(*) FROM orders", {}),
        ("SELECT value.a.b, o.value.c FROM orders o WHERE key = ''", {"value": {"a", "c"}, "key": None}),
        ("SELECT value.a, len(value), value_bytes FROM orders", {"value": None, "value_bytes": None}),
        ("SELECT * FROM orders", dict.fromkeys(COLUMNS)),
        ("SELECT value.* FROM orders", dict.fromkeys(COLUMNS)),
        ("SELECT o FROM orders o", dict.fromkeys(COLUMNS)),
        ("SELECT COLUMNS('k.*') FROM orders", dict.fromkeys(COLUMNS)),
        ("SELECT #4 FROM orders", dict.fromkeys(COLUMNS)),
        ("SUMMARIZE orders", dict.fromkeys(COLUMNS)),
    ],
)
def test_only_the_columns_and_fields_that_are_used_are_read(needs, statement, columns):
    assert needs(statement).columns == columns


@pytest.mark.parametrize(
    ("statement", "row_limit"),
    [
        ("SELECT key FROM orders WHERE value.id = 1 LIMIT 3", 3),
        ("DESCRIBE orders", 0),
        ("FROM orders ORDER BY offset DESC LIMIT 3", None),
        ("SELECT DISTINCT key FROM orders LIMIT 3", None),
        ("SELECT key, count(*) FROM orders GROUP BY 1 LIMIT 3", None),
        ("SELECT count(*) OVER () FROM orders LIMIT 3", None),
        ("FROM orders WHERE key NOT IN (SELECT key FROM payments) LIMIT 3", None),
        ("FROM orders LIMIT 3 PERCENT", None),
    ],
)
def test_sql_limit_stops_consuming_early_only_if_the_query_needs_no_further_records(needs, statement, row_limit):
    assert needs(statement).row_limit == row_limit


@pytest.mark.parametrize(
    ("statement", "message"),
    [
        ("DELETE FROM orders", "kcli sql only reads topics: it cannot change orders."),
        ("INSERT INTO orders (key) VALUES ('a')", "kcli sql only reads topics: it cannot change orders."),
        ("COPY orders FROM 'x.csv'", "kcli sql only reads topics: it cannot change orders."),
        ("CREATE VIEW v AS FROM orders", "A view or macro cannot use the topic orders"),
        ("FROM Mixed a, mixed b", "SQL cannot distinguish topics whose names differ only in case."),
    ],
)
def test_an_invalid_statement_is_rejected_before_anything_is_consumed(needs, statement, message):
    with pytest.raises(Failure, match=message):
        needs(statement)
