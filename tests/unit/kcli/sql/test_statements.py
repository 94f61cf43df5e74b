"""The text of queries: statements, and names that SQL would misread."""

import pytest

from kcli.sql.statements import is_complete, quote_names, split

TOPICS = {"orders", "orders.DLT", "orders-eu.v1", "order", "2026", "range"}


@pytest.mark.parametrize(
    ("typed", "quoted"),
    [
        ("SELECT offset FROM t ORDER BY offset", 'SELECT "offset" FROM t ORDER BY "offset"'),
        ("SELECT max(Offset) FROM t WHERE offset - 1 > 5", 'SELECT max("Offset") FROM t WHERE "offset" - 1 > 5'),
        ("FROM t ORDER BY offset LIMIT 1 OFFSET 2", 'FROM t ORDER BY "offset" LIMIT 1 OFFSET 2'),
        ("FROM t OFFSET (1 + 1)", "FROM t OFFSET (1 + 1)"),
        ("SELECT 'größe offset', offset -- offset\nFROM t", "SELECT 'größe offset', \"offset\" -- offset\nFROM t"),
        ("FROM orders.DLT d JOIN orders-eu.v1 ON true", 'FROM "orders.DLT" d JOIN "orders-eu.v1" ON true'),
        ("FROM /* ü */ order", 'FROM /* ü */ "order"'),
        ("DESCRIBE 2026", 'DESCRIBE "2026"'),
        ('FROM "orders.DLT", range(3)', 'FROM "orders.DLT", range(3)'),
        ("FROM range(3)", "FROM range(3)"),
        ("FROM kcli.lag", "FROM kcli.lag"),
    ],
)
def test_offset_column_and_topic_names_are_quoted_automatically_in_sql(typed, quoted):
    assert quote_names(typed, TOPICS) == quoted


def test_sql_script_is_split_at_semicolons_outside_literals_and_comments():
    text = "-- first; really\r\nSELECT ';' ;;\r\n/* ; */ SELECT 'ü'\r\n"
    assert split(text) == ["SELECT ';'", "SELECT 'ü'"]
    assert split(" -- nothing\n") == []


@pytest.mark.parametrize(
    ("text", "expected"),
    [("SELECT 1;", True), ("SELECT 1; -- done", True), ("SELECT 1", False), ("SELECT 'a;", False), ("", False)],
)
def test_a_statement_is_complete_with_its_semicolon(text, expected):
    assert is_complete(text) == expected
