"""Draws the latency over the rate, from the result of a search."""

from kcli.perf import plot
from kcli.perf.max_rate import render
from kcli.perf.max_rate.model import Outcome

SIZE_INCHES = 9, 5
TIMING_OPTIONS = ("duration_ms", "step_duration_ms")
LOAD_CONFIGS = ("acks", "batch.size", "compression.type", "linger.ms")
# The marker and the color of the steps that are not on the curve, by their remark.
MARKERS = {
    render.OK_BRIEFLY: ("o", "orange"),
    render.OUTCOMES[Outcome.SLOW]: ("x", "red"),
    render.OUTCOMES[Outcome.BEHIND]: ("v", "red"),
    render.OUTCOMES[Outcome.LAGGING]: ("s", "red"),
    render.OUTCOMES[Outcome.LATE]: ("D", "red"),
    render.OUTCOMES[Outcome.THROTTLED]: ("^", "red"),
}


def draw_curve(result: render.Row, path: str) -> None:
    """Save a PNG that plots the latency of each step of the search against its throughput.

    Lines connect the steps that passed. A step that failed, or passed only briefly, gets a marker of its own.
    Raises ConfigurationError.
    """
    figure = plot.new_figure(SIZE_INCHES)
    axes = figure.subplots()
    steps = [step for step in render.curve_steps(result) if step["latency_ms"]["p99"]]
    if met_steps := [step for step in steps if render.remark(step, result) not in MARKERS]:
        rates = [step["records_per_second"] for step in met_steps]
        for percentile in ("p99", "p50"):
            axes.plot(rates, [step["latency_ms"][percentile] for step in met_steps], marker=".", label=percentile)
        if any(end_to_end_ms := [render.end_to_end_p99(step) for step in met_steps]):
            axes.plot(rates, end_to_end_ms, marker=".", color="purple", label="p99, end to end")
    for remark, (marker, color) in MARKERS.items():
        if marked_steps := [step for step in steps if render.remark(step, result) == remark]:
            rates = [step["records_per_second"] for step in marked_steps]
            latencies_ms = [step["latency_ms"]["p99"] for step in marked_steps]
            axes.scatter(rates, latencies_ms, color=color, marker=marker, label=f"p99: {remark}", zorder=3)
    axes.axhline(result["p99_limit_ms"], color="gray", linestyle="--", label="limit")
    if limit_ms := result.get("end_to_end_p99_limit_ms"):
        axes.axhline(limit_ms, color="purple", linestyle="--", label="limit, end to end")
    if rate := result["records_per_second"]:
        axes.axvline(rate, color="green", linestyle=":", label=f"highest: {rate:,}")
    figure.suptitle(f"Latency over throughput. {render.CAUSES.get(result['limited_by'], 'The search ended early.')}")
    axes.set_title(_load_text(result), fontsize="small", wrap=True, parse_math=False)
    axes.set(xlabel="records/s", xlim=(0, None))
    axes.xaxis.set_major_formatter(plot.PLAIN_NUMBER)
    plot.finish_latency_axes(axes)
    plot.save(figure, path)


def _load_text(result: render.Row) -> str:
    """Format the benchmark's load-related options and producer configs as `name=value` pairs for the plot."""
    options = {name: value for name, value in result["run"].items() if value and name not in TIMING_OPTIONS}
    configs = {name: value for name, value in result["client"].items() if name in LOAD_CONFIGS}
    return ", ".join(f"{name.replace('_', '-')}={value}" for name, value in (options | configs).items())
