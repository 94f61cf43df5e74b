"""The layout of kcli's own tables."""

from collections.abc import Sequence
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcli.text.tables import column_widths, labelled_lines, on_terminal, table_lines, table_text
from tests.support.thorough import tries


def test_a_column_is_as_wide_as_its_widest_cell() -> None:
    rows = [("orders", "7", "ok"), ("a", "12345", "")]
    assert (
        table_text(("TOPIC", "LAG", "STATE"), rows, right={1})
        == "TOPIC     LAG  STATE\norders      7  ok\na       12345\n"
    )


def test_table_with_the_spacious_option_has_wider_gaps_between_columns() -> None:
    assert table_lines(("ID", "NAME"), [("1", "a")], spacious=True) == ["ID    NAME", "1     a"]


def test_rows_need_no_headings_and_may_be_short() -> None:
    assert table_lines(None, [("prod", "a:9092"), ("x",)]) == ["prod  a:9092", "x"]


def test_wide_characters_and_accents_keep_the_columns_straight() -> None:
    assert table_lines(None, [("注文", "1"), ("e\u0301", "2")]) == ["注文  1", "e\u0301     2"]


HEADINGS = ("TOPIC", "UNDER-REPL", "PID", "WHY")
ROWS = [("payments.authorized.europe", "12", "4711", "not in sync on brokers 1, 2"), ("a", "0", "7", "")]


def fitted(columns: int, headings: Sequence[str] | None = HEADINGS, **layout: Any) -> list[str]:
    with on_terminal(columns):
        return table_lines(headings, ROWS, right={1, 2}, **layout)


def test_a_table_that_fits_a_terminal_is_the_same_as_in_a_pipe() -> None:
    assert fitted(80, spacious=True) == table_lines(HEADINGS, ROWS, right={1, 2}, spacious=True)


def test_narrow_table_drops_padding_and_optional_columns_first() -> None:
    assert fitted(70, spacious=True, optional={2}) == [
        "TOPIC                       UNDER-REPL  WHY",
        "payments.authorized.europe          12  not in sync on brokers 1, 2",
        "a                                    0",
    ]


def test_the_widest_cells_are_wrapped_between_words_or_parts_of_names() -> None:
    assert fitted(60) == [
        "TOPIC                 UNDER-REPL   PID  WHY",
        "payments.authorized.          12  4711  not in sync on",
        "europe                                  brokers 1, 2",
        "a                              0     7",
    ]


def test_cells_are_stacked_if_the_columns_would_be_too_narrow() -> None:
    assert fitted(40)[:5] == [
        "TOPIC       payments.authorized.europe",
        "UNDER-REPL  12",
        "PID         4711",
        "WHY         not in sync on brokers 1, 2",
        "",
    ]
    assert fitted(30, None)[:4] == ["payments.authorized.europe", "  12", "  4711", "  not in sync on brokers 1, 2"]


def test_labeled_line_wraps_with_a_hanging_indent_only_on_a_terminal() -> None:
    text = "the disk of /var/lib/kafka has less than 1 GB free"
    assert labelled_lines("h1  ", text) == [f"h1  {text}"]
    with on_terminal(40):
        assert labelled_lines("h1  ", text) == ["h1  the disk of /var/lib/kafka has less", "    than 1 GB free"]


CELLS = st.text("ab1 ,.-/注", max_size=60)


@settings(max_examples=tries(50, thorough=150), deadline=None)
@given(st.integers(1, 6).flatmap(lambda count: st.lists(st.tuples(*[CELLS] * count), min_size=2, max_size=4)))
@pytest.mark.parametrize("columns", [30, 80])
def test_any_table_fits_the_terminal_without_losing_characters(columns: int, rows: list[tuple[str, ...]]) -> None:
    with on_terminal(columns):
        lines = table_lines(None, rows, right={1})
        lines_with_headings = table_lines(rows[0], rows[1:], right={1})
    assert column_widths([line] for line in ["", *lines, *lines_with_headings])[0] <= columns
    assert sorted("".join(lines).replace(" ", "")) == sorted("".join(map("".join, rows)).replace(" ", ""))


def test_a_line_break_in_a_cell_does_not_begin_a_row_on_a_terminal() -> None:
    with on_terminal(80):
        assert table_lines(("GROUP", "STATE"), [("a\nb", "Empty")]) == ["GROUP  STATE", "a\\nb   Empty"]


def test_a_control_character_in_a_cell_does_not_shift_its_row_on_a_terminal() -> None:
    with on_terminal(80):
        assert table_lines(("GROUP", "STATE"), [("a\x1bb", "Empty")]) == ["GROUP   STATE", "a\\x1bb  Empty"]
