"""Which rows a list selects, in which order, and with which columns."""

from operator import itemgetter

import pytest

from kcli.errors import UsageError
from kcli.text.columns import (
    COUNT,
    DURATION,
    NAME,
    SIZE,
    UNKNOWN,
    UNLIMITED,
    Column,
    at_least,
    at_most,
    config_column,
)
from kcli.text.listing import Listing, parse_query
from kcli.text.tables import on_terminal

DAY = 86_400_000
ROWS = [
    ("audit", UNLIMITED, at_most(600), 0, ("ann", "bob"), "Stable", "-1"),
    ("clicks", DAY, at_least(50), 5_000_000, (), "Empty", "1073741824"),
    ("orders", 30 * DAY, 100, 2_000, ("bob",), "Stable", "1000"),
    ("secret", UNKNOWN, UNKNOWN, None, UNKNOWN, UNKNOWN, UNKNOWN),
]
TOPICS = Listing(
    "topic",
    [
        Column("topic", itemgetter(0), NAME),
        Column(
            "retention",
            itemgetter(1),
            DURATION,
            lambda row: "compact" if row[0] == "audit" else None,
            words=["compact"],
        ),
        Column("records", itemgetter(2), COUNT),
        Column("size", itemgetter(3), SIZE, is_default=False),
        Column("readers", itemgetter(4), NAME, is_default=False),
        Column("state", itemgetter(5), hides_if_empty=True),
    ],
    lambda name: config_column(name, itemgetter(6), is_number=True) if name == "retention.bytes" else None,
)


@pytest.mark.parametrize(
    ("where", "selected", "undecided"),
    [
        (["retention>7d"], "audit orders", "secret"),
        (["retention <= 24h"], "clicks", "secret"),
        (["retention=forever"], "audit", "secret"),
        (["retention!=compact"], "clicks orders", "secret"),
        (["records=0"], "", "audit secret"),
        (["records!=0"], "clicks orders", "audit secret"),
        (["records<1k"], "audit orders", "clicks secret"),
        (["records>=50"], "clicks orders", "audit secret"),
        (["records>600"], "", "clicks secret"),
        (["size>1MB"], "clicks", ""),
        (["size<1MB"], "audit orders", ""),
        (["topic=*s"], "clicks orders", ""),
        (["name!='a*'"], "clicks orders secret", ""),
        (["topic=.*"], "", ""),
        (["topic=ORDERS"], "", ""),
        (["STATE==stable"], "audit orders", "secret"),
        (["readers=bob"], "audit orders", "secret"),
        (["readers!=a*"], "clicks orders", "secret"),
        (["retention.bytes>=1GiB"], "audit clicks", "secret"),
        (["retention.bytes=-1"], "audit", "secret"),
        (["records=100", "topic=o*"], "orders", ""),
    ],
)
def test_where_selects_only_rows_that_certainly_meet_it(where, selected, undecided):
    selection = parse_query(TOPICS, where=where).select(ROWS)
    assert [row[0] for row in selection.rows] == selected.split()
    assert [row[0] for row, _ in selection.undecided] == undecided.split()


@pytest.mark.parametrize(
    ("sort", "order"),
    [
        ("retention", "audit orders clicks secret"),
        ("-retention", "clicks orders audit secret"),
        ("records", "audit orders clicks secret"),
        ("-name", "secret orders clicks audit"),
        ("state", "clicks audit orders secret"),
    ],
)
def test_sort_puts_high_figures_first_and_unknown_ones_last(sort, order):
    assert [row[0] for row in parse_query(TOPICS, sort=sort).select(ROWS).rows] == order.split()


@pytest.mark.parametrize(
    ("options", "shown"),
    [
        ({}, "topic retention records state"),
        ({"columns": ["size,name"], "sort": "records"}, "size topic"),
        ({"columns": ["+size,readers"]}, "topic retention records size readers state"),
        ({"sort": "size", "where": ["retention.bytes>1"]}, "topic retention records size retention.bytes state"),
    ],
)
def test_the_options_decide_the_columns(options, shown):
    assert [column.name for column in parse_query(TOPICS, **options).shown] == shown.split()


@pytest.mark.parametrize(
    ("where", "message"),
    [
        ("size", "'size' is not one comparison"),
        ("topic!=a and size>1", "'topic!=a and size>1' is not one comparison"),
        ("topic!=a,size>1", "'topic!=a,size>1' is not one comparison"),
        ("topic!=", "'topic!=' is not one comparison"),
        ("retention>30", "'30' is not a value of retention"),
        ("topic>a", "'topic>a' compares text with >"),
        ("sise>1", "The list has no column 'sise'"),
    ],
)
def test_a_condition_that_is_unclear_is_rejected(where, message):
    with pytest.raises(UsageError) as raised:
        parse_query(TOPICS, where=[where])
    assert raised.value.message == message


def test_an_unknown_column_lists_the_known_ones():
    with pytest.raises(UsageError) as raised:
        parse_query(TOPICS, columns=["+sise"])
    assert raised.value.advice == (
        "Did you mean size? The columns are topic, retention, records, size, readers, state, and each config."
    )


def test_cells_have_units_only_on_a_terminal():
    columns = parse_query(TOPICS, columns=["retention,records,size,readers,retention.bytes"]).shown
    assert [column.cell(ROWS[1]) for column in columns] == ["86400000", ">=50", "5000000", "-", "1073741824"]
    with on_terminal(80):
        assert [[column.cell(row) for column in columns] for row in ROWS] == [
            ["compact", "<=600", "0 bytes", "ann, bob", "unlimited"],
            ["1d", ">=50", "5.0 MB", "-", "1GiB"],
            ["30d", "100", "2.0 kB", "bob", "1000B"],
            ["?", "?", "-", "?", "?"],
        ]
