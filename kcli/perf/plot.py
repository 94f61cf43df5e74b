"""Draws a run: its throughput and latency over time, and the percentiles. Needs the optional library matplotlib."""

import importlib.util
import os
from collections.abc import Mapping
from math import nan
from typing import Any

from kcli.errors import ConfigurationError
from kcli.perf import json_results, latency_kinds
from kcli.perf.latency_kinds import Period
from kcli.perf.model import MB, SHARES, Latencies, per_second
from kcli.text.libraries import missing_libraries

SIZE_INCHES = (9, 9)
DOTS_PER_INCH = 120
PLAIN_NUMBER = "{x:,.10g}"
# On the percentile axis, quantile q is at 1 / (1 - q). On a log scale, 90, 99 and 99.9 are then evenly spaced.
PERCENTILE_TICKS = {1: "0", 2: "50", 10: "90", 100: "99", 1000: "99.9", 10_000: "99.99", 100_000: "99.999"}
MIN_PERCENTILE_AXIS = 1200  # a little beyond the 99.9th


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


def percentile_curve(latencies: Latencies) -> list[tuple[float, float]]:
    """Return the points of the percentile plot: (position on the percentile axis, latency in ms)."""
    curve = []
    remaining = latencies.records
    for us, count in sorted(latencies.counts.items()):
        curve.append((latencies.records / remaining, max(us, 1) / 1000))
        remaining -= count
    return [*curve, (latencies.records, curve[-1][1])]


def draw(run: Period, title: str, path: str) -> None:
    """Write a PNG of the result of a run.

    Raises ConfigurationError: no library, no such directory, an invalid result.
    """
    figure = new_figure(SIZE_INCHES)
    period, kind, label = latency_kinds.shown_latency(run)
    figures = latency_kinds.percentiles(period, kind)
    windows = [window for window in json_results.stored_windows(run) if window.elapsed_ms]
    has_latencies = any(window.max_ms for window in windows)
    edges_s = [*(window.start_ms / 1000 for window in windows), run["elapsed_ms"] / 1000]
    panels = iter(figure.subplots(1 + has_latencies + bool(figures), squeeze=False)[:, 0])
    axes = next(panels)
    axes.stairs([per_second(window.bytes / MB, window.elapsed_ms) for window in windows], edges_s, fill=True)
    axes.set(title=title, xlabel="seconds", ylabel="MiB/s", xlim=(0, edges_s[-1] or None), ylim=(0, None))
    axes.grid(visible=True, alpha=0.3)
    if has_latencies:
        axes = next(panels)
        # An interval without records has no latency, and leaves a gap.
        axes.stairs([window.max_ms or nan for window in windows], edges_s, baseline=None, label="max")
        axes.stairs([window.average_ms for window in windows], edges_s, baseline=None, label="average")
        axes.set(title=f"Latency ({latency_kinds.SEND_TO_ACK.name})", xlabel="seconds", xlim=(0, edges_s[-1]))
        finish_latency_axes(axes)
    if figures:
        axes = next(panels)
        axes.set(title=f"Latency ({label})")
        _draw_percentiles(axes, figures, latency_kinds.stored_latencies(period, kind, title))
    save(figure, path)


def _draw_percentiles(axes: Any, figures: Mapping[str, float], latencies: Latencies | None) -> None:
    """Mark the stored percentiles, and draw the curve of all latencies if the result has their histogram."""
    if latencies and latencies.records:
        curve = zip(*percentile_curve(latencies), strict=True)
        axes.step(*curve, where="post", label=f"{latencies.records:,} records")
    for name, share in zip(latency_kinds.SHARE_NAMES, SHARES, strict=True):
        if name in figures:
            axes.plot(1 / (1 - share), max(figures[name], 0.001), "o", label=f"{name}: {figures[name]:,.1f} ms")
    axes.set_xscale("log", subs=())
    axes.set_xticks(list(PERCENTILE_TICKS), list(PERCENTILE_TICKS.values()))
    axes.set(xlabel="percentile", xlim=(1, max(latencies.records if latencies else 0, MIN_PERCENTILE_AXIS)))
    finish_latency_axes(axes)
