"""Draws a run: its throughput and latency over time, and the percentiles. Needs the optional library matplotlib."""

import importlib.util
import os
from collections.abc import Mapping, Sequence
from typing import Any

from kcli.errors import ConfigurationError
from kcli.perf import hdr_histogram
from kcli.perf.model import MB, Latencies
from kcli.text.libraries import missing_libraries

SIZE_INCHES = (9, 9)
DOTS_PER_INCH = 120
PLAIN_NUMBER = "{x:,.10g}"
# On the percentile axis, quantile q is at 1 / (1 - q). On a log scale, 90, 99 and 99.9 are then evenly spaced.
PERCENTILE_TICKS = {1: "0", 2: "50", 10: "90", 100: "99", 1000: "99.9", 10_000: "99.99", 100_000: "99.999"}


def new_figure(size_inches: tuple[int, int]) -> Any:
    """Return an empty matplotlib figure. Raises ConfigurationError if matplotlib is not installed."""
    try:
        importlib.import_module("matplotlib").use("agg")  # without a window
        figures = importlib.import_module("matplotlib.figure")
    except ImportError as error:
        raise missing_libraries("--png", ["matplotlib"]) from error
    return figures.Figure(figsize=size_inches, layout="constrained")


def save(figure: Any, path: str) -> None:
    """Write a figure as a PNG. Raises ConfigurationError."""
    try:
        figure.savefig(path, format="png", dpi=DOTS_PER_INCH)
    except OSError as error:
        raise ConfigurationError(f"Cannot write {path}: {error.strerror}") from error


def check_can_plot(path: str) -> None:
    """Raise ConfigurationError if matplotlib is missing or `path` is not writable, so a long run fails early.

    Imports nothing.
    """
    if importlib.util.find_spec("matplotlib") is None:
        raise missing_libraries("--png", ["matplotlib"])
    if os.path.isdir(path) or not os.access(os.path.dirname(path) or ".", os.W_OK):
        raise ConfigurationError(f"Cannot write {path}", "Specify a file in an existing, writable directory.")


def finish_latency_axes(axes: Any) -> None:
    """Give a plot of latencies a log scale with plain numbers, a grid and a legend."""
    axes.set_yscale("log", subs=(2, 5))
    axes.yaxis.set_major_formatter(PLAIN_NUMBER)
    axes.yaxis.set_minor_formatter(PLAIN_NUMBER)
    axes.set(ylabel="latency, ms")
    axes.grid(visible=True, alpha=0.3)
    axes.legend()


def stored_latencies(run: Mapping[str, Any], name: str) -> Latencies:
    """Return the latency histogram stored in a run's result; empty if there is none. Raises ConfigurationError."""
    try:
        return Latencies(hdr_histogram.decoded(run["histogram"]["hdr"]) if "histogram" in run else [])
    except ValueError as error:
        raise ConfigurationError(f"The histogram of {name} cannot be read: {error}") from error


def percentile_curve(latencies: Latencies) -> list[tuple[float, float]]:
    """Return the points of the percentile plot: (position on the percentile axis, latency in ms)."""
    curve = []
    remaining = latencies.records
    for us, count in sorted(latencies.counts.items()):
        curve.append((latencies.records / remaining, max(us, 1) / 1000))
        remaining -= count
    return [*curve, (latencies.records, curve[-1][1])]


def draw(run: Mapping[str, Any], title: str, path: str) -> None:
    """Write a PNG of the result of a run.

    Raises ConfigurationError: no library, no such directory, an invalid result.
    """
    figure = new_figure(SIZE_INCHES)
    latencies = stored_latencies(run, title)
    windows = [window for window in run["series"] if window["elapsed_ms"]]
    latency_windows = [window for window in windows if window.get("avg_ms")]
    panels = iter(figure.subplots(1 + bool(latency_windows) + bool(latencies.records), squeeze=False)[:, 0])
    axes = next(panels)
    axes.plot(
        _midpoints_s(windows), [window["bytes"] / MB / window["elapsed_ms"] * 1000 for window in windows], marker="."
    )
    axes.set(title=title, xlabel="seconds", ylabel="MB/s", xlim=(0, None))
    axes.set_ylim(0, 1.05 * axes.get_ylim()[1])
    axes.grid(visible=True, alpha=0.3)
    if latency_windows:
        axes = next(panels)
        for field, label in (("max_ms", "max"), ("avg_ms", "average")):
            axes.plot(
                _midpoints_s(latency_windows), [window[field] for window in latency_windows], marker=".", label=label
            )
        axes.set(xlabel="seconds", xlim=(0, None))
        finish_latency_axes(axes)
    if latencies.records:
        _draw_percentiles(next(panels), latencies)
    save(figure, path)


def _midpoints_s(windows: Sequence[Mapping[str, Any]]) -> list[float]:
    return [(window["start_ms"] + window["elapsed_ms"] / 2) / 1000 for window in windows]


def _draw_percentiles(axes: Any, latencies: Latencies) -> None:
    axes.step(*zip(*percentile_curve(latencies), strict=True), where="post", label=f"{latencies.records:,} records")
    axes.set_xscale("log", subs=())
    axes.set_xticks(list(PERCENTILE_TICKS), list(PERCENTILE_TICKS.values()))
    axes.set(xlabel="percentile", xlim=(1, max(latencies.records, 2)))
    finish_latency_axes(axes)
