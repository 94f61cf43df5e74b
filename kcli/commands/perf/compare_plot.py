"""kcli perf compare, kcli perf plot: compare or plot results that the performance tools printed with --output json."""

import os

import click

from kcli.command_line import options
from kcli.command_line.option_types import FILE
from kcli.commands.perf import render
from kcli.commands.perf.plan import compare_runs, compare_searches, is_complete
from kcli.commands.perf.stored_results import load_result
from kcli.errors import ConfigurationError
from kcli.perf import json_results, latency_kinds
from kcli.perf.latency_kinds import MAX_TOOL, Period
from kcli.perf.max_rate.curve import draw_curve
from kcli.perf.max_rate.render import search_text
from kcli.perf.model import MB, per_second, regrouped
from kcli.perf.plot import draw
from kcli.printing import print_message, print_result, terminal_columns
from kcli.report import Report

LATENCY_BARS = ("avg", "p50", "p90", "p95", "p99", "p999", "max")


@click.command(cls=options.Tool, examples="kcli perf compare run1.json run2.json")
@click.argument("first", type=FILE, metavar="FILE")
@click.argument("second", type=FILE, metavar="FILE")
@options.output
def compare(first: str, second: str) -> Report:
    """Compare two runs or two searches: show ratios, and whether the differences are larger than the noise."""
    runs = [load_result(path) for path in (first, second)]
    if runs[0]["tool"] != runs[1]["tool"]:
        raise ConfigurationError(
            f"{first} is a result of {runs[0]['tool']}, {second} of {runs[1]['tool']}",
            "Only runs of the same tool can be compared.",
        )
    comparison = compare_searches(*runs) if runs[0]["tool"] == MAX_TOOL else compare_runs(*runs)
    data = {
        "first": first,
        "second": second,
        "rows": [row._asdict() for row in comparison.rows],
        "differences": [
            {"name": name, "first": first_value, "second": second_value}
            for name, first_value, second_value in comparison.differences
        ],
        "cautions": list(comparison.cautions),
    }
    return Report(
        render.comparison(
            comparison.rows, comparison.differences, comparison.cautions, (first, second), terminal_columns()
        ),
        data,
    )


@click.command(cls=options.Tool, examples="kcli perf plot run1.json\nkcli perf plot run1.json --png run1.png")
@click.argument("file", type=FILE, metavar="FILE")
@click.option("--png", type=FILE, help="Save the plot to this file. Requires matplotlib.")
def plot(file: str, png: str | None) -> None:
    """Plot a run's throughput and latency, or the curve of a search, on the terminal or as a PNG."""
    run = load_result(file)
    if run["tool"] == MAX_TOOL:
        if png is None:
            print_result(search_text(run, terminal_columns()), nl=False)
        else:
            draw_curve(run, png)
        return
    if png is None:
        print_result(_over_time(run, file) + _latency_bars(run, file), nl=False)
    else:
        draw(run, os.path.basename(file), png)
    if not is_complete(run):
        print_message("Warning: The result is incomplete: a run failed or ended early.")


def _over_time(run: Period, file: str) -> str:
    elapsed_ms = run["elapsed_ms"]
    if not elapsed_ms:
        return f"{file}: the run took no measurable time.\n"
    edges_ms = [elapsed_ms * index / render.WIDTH for index in range(render.WIDTH + 1)]
    columns = regrouped(json_results.stored_windows(run), edges_ms)
    rates = [per_second(column.bytes / MB, column.elapsed_ms) for column in columns]
    text = render.plot(rates, f"{file}: MiB/s over {render.number(elapsed_ms / 1000)} s", "MiB/s", elapsed_ms)
    if any(longest_ms := [column.max_ms for column in columns]):
        title = f"The longest latency ({latency_kinds.SEND_TO_ACK.name}) of each interval"
        text += "\n" + render.plot(longest_ms, title, "ms", elapsed_ms)
    return text


def _latency_bars(run: Period, file: str) -> str:
    period, kind, label = latency_kinds.shown_latency(run)
    if not (latency := latency_kinds.percentiles(period, kind)):
        return ""
    if histogram := latency_kinds.stored_latencies(period, kind, file):
        latency["p90"] = histogram.percentiles((0.9,))[0]
    bars = {name: latency[name] for name in LATENCY_BARS if name in latency}
    return "\n" + render.bars(bars, f"Latency ({label}), ms")
