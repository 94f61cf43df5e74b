"""Which changes of committed offsets count as consumption, and which as an offset reset."""

from itertools import pairwise

import pytest

from kcli.monitor.resets import Resets
from tests.unit.kcli.monitor.polls import poll

GROUP = "broker 1\ntopic orders 1:1:1\nlog orders 0 0 1000 1 1\ngroup g Classic consumer Stable\n"
MEMBER = "member g m-1 orders:0\n"


@pytest.mark.parametrize(
    ("member", "offsets", "announced", "expected"),
    [
        pytest.param(MEMBER, [0, 10, 20], (), [False, False], id="members read"),
        pytest.param(MEMBER, [20, 10, 30], (), [True, False], id="members go back"),
        pytest.param("", [0, 500, 500], (), [True, False], id="one jump"),
        pytest.param("", [0, 10, 10, 20, 30], (), [True, False, False, False], id="consumers that are not members"),
        pytest.param("", [0, 10, 20], ("g",), [True, True], id="resets of the monitor"),
    ],
)
def test_committed_offset_change_is_classified_as_reset_or_consumption(
    tmp_path, member: str, offsets, announced, expected
) -> None:
    polls = [
        poll(tmp_path, f"{GROUP}{member}commit g orders 0 {offset}", 60_000 * minute)
        for minute, offset in enumerate(offsets)
    ]
    resets, is_reset = Resets(), []
    for previous, current in pairwise(polls):
        resets = resets.after(previous, current, announced)
        is_reset.append("g" in resets.since(current.clock_ms))
    assert is_reset == expected
