import pytest

from kcli.monitor.text import groups_table, shortened, state_text
from kcli.text.tables import text_width
from tests.unit.kcli.monitor.polls import state_after

ORDERS = "broker 1\ntopic orders 1:1:1\nlog orders 0 0 100 1 1\n"


def test_a_table_of_groups_with_long_names_fits_a_terminal(tmp_path) -> None:
    name = f"{'payments-' * 20}eu"
    group = f"group {name} Classic consumer Stable\ncommit {name} orders 0 10"
    state = state_after(tmp_path, ORDERS + group, ORDERS + group)
    assert name in state_text(state, None, ())
    (row,) = [line for line in groups_table(state.groups, 80) if "Stable" in line]
    assert len(row) <= 80
    assert row.startswith("payments-")
    assert "…" in row


@pytest.mark.parametrize("name", ["注文処理サービス本番環境グループ", "注文" * 40, "e\u0301" * 40, "orders-" * 10])
def test_a_name_is_shortened_by_its_columns_and_not_by_its_characters(name: str) -> None:
    for width in range(12, 60):
        assert text_width(shortened(name, width)) <= width
