"""A short campaign: at least six kills of a real cluster under load, and no violated guarantee.

It is bounded by faults, not by time: on a slow machine it takes longer, but proves just as much.
"""

from pathlib import Path

import pytest

from tests.campaigns.chaos.campaign import Campaign, Plan

PLAN = Plan(kinds=("kill",), min_faults=7, min_records=2_000, pace=0.3, rate=100)
SEED = 4


@pytest.mark.timeout(600)
@pytest.mark.long
def test_acknowledged_records_survive_kills_of_any_node(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    report = Campaign(PLAN, tmp_path, SEED, print).run()
    story = f"seed {SEED}, in {tmp_path}\n{capsys.readouterr().out}"
    assert not report.anomalies, "\n".join([story, *map(str, report.anomalies[:10])])
    assert not report.void(PLAN), story
    assert sum(fault.kind == "kill" for fault in report.faults) >= 6, story
