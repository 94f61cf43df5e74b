"""How the table of a list fits a terminal."""

import random
from operator import itemgetter

import pytest

from kcli.text.columns import COUNT, KEEP, NAME, Column
from kcli.text.fitting import draw
from kcli.text.tables import on_terminal, text_width

COLUMNS = [
    Column("topic", itemgetter(0), NAME),
    Column("partitions", itemgetter(1), COUNT, priority=1),
    Column("records", itemgetter(2), COUNT, priority=2),
    Column("status", itemgetter(3), hides_if_empty=True),
]
LONG = "fraud-detector-state-store-0007-changelog"


def drawn(rows, width, columns=COLUMNS):
    with on_terminal(width):
        return draw(columns, rows)


def test_a_pipe_gets_one_line_for_each_row():
    assert drawn([(LONG, 3, 10, None)], None) == [
        "TOPIC                                      PARTITIONS  RECORDS",
        "fraud-detector-state-store-0007-changelog           3       10",
    ]


def test_the_lowest_priority_is_dropped_first():
    assert drawn([("shop.orders", 3, 10, None)], 30) == ["TOPIC        RECORDS", "shop.orders       10"]


def test_a_rare_long_name_gets_its_own_line_and_costs_no_column():
    assert drawn([(LONG, 1, 2, None)] + [("shop.orders", 3, 10, None)] * 10, 45)[:4] == [
        "TOPIC        PARTITIONS  RECORDS",
        LONG,
        "                      1        2",
        "shop.orders           3       10",
    ]


def test_text_is_wrapped_between_words():
    assert drawn([("orders", 3, 10, "1 with no leader, 2 out of sync")], 42) == [
        "TOPIC   RECORDS  STATUS",
        "orders       10  1 with no leader, 2 out",
        "                 of sync",
    ]


def test_columns_that_must_stay_become_blocks():
    columns = [column._replace(priority=KEEP) for column in COLUMNS]
    assert drawn([("orders", 3, 10, None)], 20, columns) == ["TOPIC       orders", "PARTITIONS  3", "RECORDS     10"]


@pytest.mark.parametrize("seed", range(30))
def test_names_are_whole_and_only_they_exceed_the_terminal(seed):
    rng = random.Random(seed)

    def name():
        return "".join(rng.choices("ab.-订", k=rng.choice((3, 12, 30, 70))))

    columns = [*COLUMNS, Column("group", itemgetter(4), NAME)]
    rng.shuffle(columns)
    rows = [(name(), 3, 10**9, rng.choice((None, "out of sync " * 5)), name()) for _ in range(rng.randrange(15))]
    names = {row[index] for row in rows for index in (0, 4)}
    width = rng.randrange(25, 120)
    lines = drawn(rows, width, columns)
    assert names <= {word for line in lines for word in line.split()}
    assert {line for line in lines if text_width(line) > width} <= names
