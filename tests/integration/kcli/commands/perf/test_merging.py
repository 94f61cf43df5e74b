"""Merging the results of real runs."""

import json
from pathlib import Path

import pytest

from tests.support.fake_admin.world import run
from tests.support.running.consoles import Kcli, fill, numbers


@pytest.mark.parametrize("tool", ["producer-perf-test", "consumer-perf-test"])
def test_merged_runs_can_be_compared_and_plotted(kcli: Kcli, tool: str, tmp_path: Path) -> None:
    fill(kcli.cluster, *numbers(50))
    first, second, both = (tmp_path / f"{name}.json" for name in ("first", "second", "both"))
    for path in (first, second):
        path.write_bytes(kcli(f"{tool} --topic t --num-records 50 --output json")[0])
    out, _, code = run(["perf", "merge", str(first), str(second)], None, tmp_path)
    both.write_text(out)
    assert (json.loads(out)["records"], code) == (100, 0)
    assert run(["perf", "compare", str(first), str(both)], None, tmp_path)[1:] == ("", 0)
    assert run(["perf", "plot", str(both)], None, tmp_path)[1:] == ("", 0)
