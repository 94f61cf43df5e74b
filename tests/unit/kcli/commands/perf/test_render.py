"""Tables and plots of runs."""

import json
from pathlib import Path

import pytest

from kcli.commands.perf import render
from kcli.commands.perf.plan import ComparedMeasure
from tests.support import ROOT
from tests.support.fake_admin.world import run

THROUGHPUT = ComparedMeasure("records/s", 40182.4, 131029.0, 3.2608, 0.566, "faster", "records/s")


def test_comparison_shows_measures_differences_and_cautions() -> None:
    rows = [THROUGHPUT, ComparedMeasure("", None, 0.125, None, None, "", "latency max, ms")]
    assert render.comparison(rows, [("acks", "1", "all")], ["Mind the load."], ("a", "b")) == (
        "                      a        b    ratio     noise    second is\n"
        "records/s        40,182  131,029    3.26x  ± 56.6 %       faster\n"
        "latency max, ms       -     0.13        -         -\n"
        "\n"
        "What differs:\n"
        "        a    b\n"
        "acks    1  all\n"
        "\n"
        "Mind the load.\n"
    )


def test_plot_draws_an_outage_as_wide_as_it_was_long(tmp_path: Path) -> None:
    """Up to 0.7, an interval lasted until the next record. In the first 4 s, a trickle is no outage."""
    result = json.loads((ROOT / "tests/fixtures/perf/consumer-perf-test.jsonl").read_text().splitlines()[-1])
    series = [
        {"start_ms": 1000 * start_s, "elapsed_ms": 1000 * seconds, "records": size // 100, "bytes": size}
        for start_s, seconds, size in [(0, 4, 100), (4, 1, 10 << 20), (5, 6, 0), (11, 1, 5 << 20)]
    ]
    (tmp_path / "run.json").write_text(json.dumps(result | {"elapsed_ms": 12_000, "series": series}))
    lines = run(["perf", "plot", "run.json"], None, tmp_path)[0].splitlines()
    assert [lines[index] for index in (0, 1, 7, 12, 13, 14)] == [
        "run.json: MiB/s over 12.00 s",
        "     10.00 |                    █████",
        "      5.00 |                    █████                              █████",
        "           |▁▁▁▁▁▁▁▁▁▁▁▁▁▁▁▁▁▁▁▁█████                              █████",
        "     MiB/s +--------------+--------------+--------------+--------------+",
        "           0            3 s            6 s            9 s           12 s",
    ]


@pytest.mark.parametrize(
    ("complete", "warning"), [(True, ""), (False, "Warning: The result is incomplete: a run failed or ended early.\n")]
)
def test_plot_warns_of_an_incomplete_result(tmp_path: Path, complete: bool, warning: str) -> None:
    result = json.loads((ROOT / "tests/fixtures/perf/producer-perf-test.jsonl").read_text().splitlines()[-1])
    (tmp_path / "run.json").write_text(json.dumps(result | {"complete": complete}))
    assert run(["perf", "plot", "run.json"], None, tmp_path)[1:] == (warning, 0)


def test_bar_lengths_are_proportional_to_their_values() -> None:
    assert (
        render.bars({"p50": 1.0, "max": 2.0}, "Latency") == f"Latency\n  p50  {'█' * 30} 1.00\n  max  {'█' * 60} 2.00\n"
    )
    assert render.bars({}, "none") == "none\n"


def test_a_comparison_fits_the_terminal() -> None:
    rows = [THROUGHPUT._replace(noise=None, verdict="too few intervals to say")]
    assert render.comparison(rows, [], [], ("runs/before-the-change.json", "runs/after-the-change.json"), 80) == (
        "first: runs/before-the-change.json\n"
        "second: runs/after-the-change.json\n"
        "\n"
        "             first    second    ratio    noise    second is\n"
        "records/s   40,182   131,029    3.26x        -            ?\n"
        "\n"
        "?: too few intervals to say.\n"
    )
