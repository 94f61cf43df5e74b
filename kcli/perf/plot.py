"""Draws a run: its rate over time, and the distribution of latencies. Needs the optional library matplotlib."""

import importlib.util
import os
from collections.abc import Mapping
from itertools import accumulate
from typing import Any

from kcli.errors import Setup
from kcli.perf import hdr_histogram
from kcli.perf.model import MB
from kcli.text.libraries import missing_libraries

SIZE_INCHES, DOTS_PER_INCH = (9, 7), 120


def new_figure(size_inches: tuple[int, int]) -> Any:
    """An empty figure of matplotlib. Raises Setup if that is not installed."""
    try:
        importlib.import_module("matplotlib").use("agg")  # without a window
        figures = importlib.import_module("matplotlib.figure")
    except ImportError as error:
        raise missing_libraries("--png", ["matplotlib"]) from error
    return figures.Figure(figsize=size_inches, layout="constrained")


def save(figure: Any, path: str) -> None:
    """Write a figure as a PNG. Raises Setup."""
    try:
        figure.savefig(path, format="png", dpi=DOTS_PER_INCH)
    except OSError as error:
        raise Setup(f"Cannot write {path}: {error.strerror}") from error


def check_possible(path: str) -> None:
    """Before a long run, raise Setup if its picture could not be drawn. The library is not imported yet."""
    if importlib.util.find_spec("matplotlib") is None:
        raise missing_libraries("--png", ["matplotlib"])
    if os.path.isdir(path) or not os.access(os.path.dirname(path) or ".", os.W_OK):
        raise Setup(f"Cannot write {path}", "Name a file in a folder that exists, and to which you may write.")


def draw(run: Mapping[str, Any], title: str, path: str) -> None:
    """Write a PNG of the result of a run. Raises Setup: no library, no such folder, an invalid result."""
    figure = new_figure(SIZE_INCHES)
    try:
        counts = hdr_histogram.decoded(run["histogram"]["hdr"]) if "histogram" in run else []
    except ValueError as error:
        raise Setup(f"The histogram of {title} cannot be read: {error}") from error
    rate_axes, *latency_axes = figure.subplots(2 if counts else 1, squeeze=False)[:, 0]
    rows = [row for row in run["series"] if row["elapsed_ms"]]
    edges = [row["start_ms"] / 1000 for row in rows] + [(rows[-1]["start_ms"] + rows[-1]["elapsed_ms"]) / 1000]
    rate_axes.stairs([row["bytes"] / MB / row["elapsed_ms"] * 1000 for row in rows], edges, fill=True)
    rate_axes.set(title=title, xlabel="seconds", ylabel="MB/s", ylim=(0, None))
    for axes in latency_axes:
        total = sum(count for _, count in counts)
        shares = [100 * count_so_far / total for count_so_far in accumulate(count for _, count in counts)]
        axes.step([max(us, 1) / 1000 for us, _ in counts], shares, where="post")
        axes.set(xscale="log", xlabel="latency, ms", ylabel="% of the records", ylim=(0, 100))
        axes.grid(visible=True, alpha=0.3)
    save(figure, path)
