"""Results as tables that fit a terminal, as CSV and as JSON."""

import json

import pytest

from kcli.report import printable_json
from kcli.sql import render
from kcli.sql.render import Column
from kcli.text.tables import on_terminal

COLUMNS = [Column("offset", True), Column("value", False)]
ROWS = [("7", '{"id":4711,"status":"paid","note":"by the door"}'), ("8", None)]


def test_long_cells_are_wrapped_on_a_terminal():
    with on_terminal(40):
        page = render.table_page(COLUMNS, ROWS, with_heading=True)
    assert page.splitlines() == [
        "offset  value",
        '     7  {"id":4711,"status":"paid",',
        '        "note":"by the door"}',
        "     8  NULL",
    ]


def test_rows_are_printed_vertically_if_the_columns_do_not_fit():
    with on_terminal(30):
        page = render.table_page(COLUMNS, ROWS, with_heading=True)
    assert page.splitlines() == [
        "offset  7",
        'value   {"id":4711,',
        '        "status":"paid",',
        '        "note":"by the door"}',
        "",
        "offset  8",
        "value   NULL",
        "",
    ]


@pytest.mark.parametrize(
    ("text", "cell"), [("a\t=1+1", '"a\t=1+1"'), ("\n=1+1", '"\'\n=1+1"'), (" @a", "' @a"), ("-5", "-5")]
)
def test_no_cell_of_a_spreadsheet_becomes_a_formula(text, cell):
    assert render.csv_page([Column("note", False)], [(text,)], with_heading=False) == f"{cell}\n"


def test_nan_and_infinity_are_strings_in_json_output():
    line = r'{"a":NaN,"b":[-Infinity],"c":"\" NaN"}'
    assert json.loads(render.json_page([(line,)])) == {"a": "NaN", "b": ["-Infinity"], "c": '" NaN'}


def test_json_for_a_terminal_escapes_control_characters():
    assert printable_json('{"a":"ä\u009b\u202e\U000e0001"}\n') == '{"a":"ä\\u009b\\u202e\\udb40\\udc01"}\n'


def test_one_large_cell_does_not_pad_the_whole_page():
    rows = [("x" * (300_000 if offset == 700 else 10), str(offset)) for offset in range(1000)]
    page = render.table_page(COLUMNS[::-1], rows, with_heading=True)
    assert [tuple(line.split()) for line in page.splitlines()] == [("value", "offset"), *rows]
    assert len(page) < 6_000_000


@pytest.mark.parametrize("lengths", [[1] * 2000 + [2000], [30_000, 1, 1, 1], [3000] * 999 + [9000]])
def test_an_ordinary_page_is_aligned_as_a_whole(lengths):
    page = render.table_page(COLUMNS[::-1], [("x" * length, "7") for length in lengths], with_heading=True)
    assert {*map(len, page.splitlines())} == {max(lengths) + len("    offset")}
