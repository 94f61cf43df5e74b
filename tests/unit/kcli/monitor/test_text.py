from kcli.monitor.text import Window, groups_table, state_text
from tests.unit.kcli.monitor.polls import state_after

ORDERS = "broker 1\ntopic orders 1:1:1\nlog orders 0 0 100 1 1\n"


def test_a_table_of_groups_with_long_names_fits_a_terminal(tmp_path) -> None:
    name = f"{'payments-' * 20}eu"
    group = f"group {name} Classic consumer Stable\ncommit {name} orders 0 10"
    state = state_after(tmp_path, ORDERS + group, ORDERS + group)
    assert name in state_text(state, None, ())
    (row,) = [line for line in groups_table(state.groups, Window(80, None)).splitlines() if "Stable" in line]
    assert len(row) <= 80
    assert row.startswith("payments-")
    assert "..." in row
