"""The output of kcli lag fits the terminal, and omitted rows are counted."""

import pytest

from kcli.client.model.groups import GroupLag, PartitionLag
from kcli.groups.render import lag
from kcli.groups.render.lag import Window
from kcli.text.tables import text_width

ROW = PartitionLag("orders", 0, 3, 1_000_000, 999_997, 5_160_000, 1_700_000_780_000)


def groups(*names: str) -> list[GroupLag]:
    return [GroupLag(name, "Stable", 12, (ROW,), 1234.5, 999.5) for name in names]


def test_groups_with_names_of_ordinary_length_fit_80_columns() -> None:
    assert max(map(len, lag.groups(groups("orders-enrichment")).splitlines())) <= 80


def test_lag_table_taller_than_the_terminal_ends_with_the_number_of_omitted_rows() -> None:
    many = groups(*(f"g{at}" for at in range(30)))
    lines = lag.groups(many, Window(80, 10)).splitlines()
    assert (len(lines), lines[0][:5], lines[8][:2], lines[9]) == (10, "GROUP", "g7", "and 22 more")
    assert len(lag.groups(many, Window(80, 31)).splitlines()) == 31
    assert len(lag.groups(many, Window(80, None)).splitlines()) == 31


def test_a_table_leaves_room_for_the_text_after_it() -> None:
    notes = ("x" * 100, *(f"g{at} is behind" for at in range(20)))
    assert lag.footer(notes, Window(80, 18)) == (
        (notes[0], *notes[1:4], "and 17 more of such lines"),
        Window(80, 12),
    )
    assert lag.footer(notes[1:3], Window(80, 18)) == (notes[1:3], Window(80, 16))


def test_long_names_are_cut_on_terminals_only() -> None:
    name = "connect-mirror-of-the-orders-of-all-regions-eu-west-1"
    lines = lag.groups(groups(name, "app"), Window(80, None)).splitlines()
    assert max(map(len, lines)) == 80
    assert lines[1].startswith("connect-")
    assert "-eu-west-1  Stable" in lines[1]
    assert name in lag.groups(groups(name))


def test_narrow_lag_table_drops_the_unread_since_column_before_cutting_group_names() -> None:
    def table(columns: int) -> str:
        return lag.partitions(groups("orders-enrichment"), lambda ms: "2023-11-14T22:26:20Z", Window(columns, None))

    assert "2023-11-14T22:26:20Z" in table(120)
    assert "UNREAD SINCE" not in table(85)
    assert "orders-enrichment" in table(85)
    assert max(map(len, table(70).splitlines())) <= 70


@pytest.mark.parametrize("name", ["注文処理サービス本番環境グループ", "注文" * 40, "e\u0301" * 40, "orders-" * 10])
def test_a_group_name_is_shortened_by_its_columns_and_not_by_its_characters(name: str) -> None:
    for columns in range(76, 120):
        assert max(map(text_width, lag.groups(groups(name), Window(columns, None)).splitlines())) <= columns
