"""The layout of kcli's own tables."""

from kcli.text.tables import table_lines, table_text


def test_a_column_is_as_wide_as_its_widest_cell() -> None:
    rows = [("orders", "7", "ok"), ("a", "12345", "")]
    assert (
        table_text(("TOPIC", "LAG", "STATE"), rows, right={1})
        == "TOPIC     LAG  STATE\norders      7  ok\na       12345\n"
    )


def test_a_spacious_table_leaves_room_after_its_headings() -> None:
    assert table_lines(("ID", "NAME"), [("1", "a")], spacious=True) == ["ID    NAME", "1     a"]


def test_rows_need_no_headings_and_may_be_short() -> None:
    assert table_lines(None, [("prod", "a:9092"), ("x",)]) == ["prod  a:9092", "x"]


def test_wide_characters_and_accents_keep_the_columns_straight() -> None:
    assert table_lines(None, [("注文", "1"), ("e\u0301", "2")]) == ["注文  1", "e\u0301     2"]
