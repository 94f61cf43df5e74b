"""Draws the latency over the rate, from the result of a search."""

from kcli.commands.perf.max_rate import render
from kcli.commands.perf.max_rate.model import Outcome
from kcli.perf import plot

SIZE_INCHES = 9, 5
PLAIN_NUMBER = "{x:,.10g}"


def draw_curve(result: render.Row, path: str) -> None:
    """Write a PNG. Raises Setup: no library, no such folder."""
    figure = plot.new_figure(SIZE_INCHES)
    axes = figure.subplots()
    rows = [row for row in render.curve_rows(result) if row["latency_ms"]["p99"]]
    rates = [row["records_per_second"] for row in rows]
    for percentile in ("p99", "p50"):
        axes.plot(rates, [row["latency_ms"][percentile] for row in rows], marker=".", label=percentile)
    for outcome, marker in zip([name for name in Outcome if name is not Outcome.MET], "xvs^", strict=True):
        points = [(row["records_per_second"], row["latency_ms"]["p99"]) for row in rows if row["outcome"] == outcome]
        if points:
            axes.scatter(
                *zip(*points, strict=True), color="red", marker=marker, label=render.OUTCOMES[outcome], zorder=3
            )
    axes.axhline(result["p99_limit_ms"], color="gray", linestyle="--", label="limit")
    if rate := result["records_per_second"]:
        axes.axvline(rate, color="green", linestyle=":", label=f"highest: {rate:,}")
    axes.set(title="Latency over rate", xlabel="records/s", ylabel="latency, ms", xlim=(0, None))
    axes.set_yscale("log", subs=(2, 5))
    for axis in (axes.xaxis, axes.yaxis):
        axis.set_major_formatter(PLAIN_NUMBER)
    axes.yaxis.set_minor_formatter(PLAIN_NUMBER)
    axes.grid(visible=True, alpha=0.3)
    axes.legend()
    plot.save(figure, path)
