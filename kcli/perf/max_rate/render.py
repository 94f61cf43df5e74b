"""The result of a search as data, and the text that is rendered from the data."""

from collections.abc import Collection, Mapping, Sequence
from math import log
from typing import Any

from kcli.perf import json_results
from kcli.perf.limits import format_amount
from kcli.perf.max_rate.model import Bottleneck, Cause, Outcome, Phase, Step, StepPlan
from kcli.perf.max_rate.plan.bottleneck import BUSY_MACHINE, find_bottleneck
from kcli.perf.max_rate.plan.search import Search
from kcli.text.joining import join_lines
from kcli.text.tables import table_text
from kcli.text.units import count_of, format_duration, format_size
from kcli.text.wrapping import wrap_sentence

Row = Mapping[str, Any]

BAR_WIDTH = 20
# If more than this share of its records is unacknowledged, the latencies of a step are only lower bounds.
UNACKNOWLEDGED_SHARE = 0.01
# A result below this share of the lowest rate that was missed is called uncertain.
STEADY_SHARE = 0.85
OK_BRIEFLY = "ok briefly"
PHASES = {Phase.RAISE: "Raising", Phase.NARROW: "Narrowing", Phase.CONFIRM: "Confirming", Phase.RECHECK: "Rechecking"}
OUTCOMES = {
    Outcome.MET: "ok",
    Outcome.SLOW: "too slow",
    Outcome.BEHIND: "fell behind",
    Outcome.LAGGING: "lag grew",
    Outcome.LATE: "read too late",
    Outcome.THROTTLED: "throttled",
}
CAUSES = {
    Cause.CLUSTER: "The limit was the cluster.",
    Cause.QUOTA: "The limit was a quota.",
    Cause.NETWORK: "The limit was the network.",
    Cause.PROCESSORS: "The limit was this machine's processors.",
    Cause.UNKNOWN: "What the limit was is unknown.",
    Cause.NONE: "The cluster may take more.",
}


def step_data(step: Step) -> dict[str, Any]:
    plan = step.plan
    measurement = step.measurement
    return {
        "phase": plan.phase.value,
        "records_per_second": plan.rate,
        "producers": plan.producers,
        "measured_ms": round(plan.measured_ms, 3),
        "outcome": step.outcome.value,
        "written_per_second": round(measurement.written_per_s, 1),
        "read_per_second": _rounded(measurement.read_per_s, 1),
        "lag": None if measurement.has_given_up or not measurement.lags else max(measurement.lags[-1], 0),
        "records": measurement.latencies.records,
        "unanswered": measurement.unacknowledged,
        "latency_ms": json_results.latency_data(measurement.latencies),
        "evidence": {name: _rounded(value, 3) for name, value in measurement.evidence._asdict().items()},
        **_end_to_end_data(step),
    }


def _end_to_end_data(step: Step | None) -> dict[str, Any]:
    """Return the `end_to_end_ms` field of a step's data; empty if the step had no consumers."""
    if step is None or step.measurement.end_to_end is None:
        return {}
    return {"end_to_end_ms": json_results.latency_data(step.measurement.end_to_end)}


def end_to_end_p99(step_or_result: Row) -> float | None:
    """Return the end-to-end 99th percentile of a step or of a whole result, in ms; None if it is unknown."""
    p99_ms: float | None = step_or_result.get("end_to_end_ms", {}).get("p99")
    return p99_ms


def _rounded(value: float | None, places: int) -> float | None:
    return None if value is None else round(value, places)


def search_data(
    search: Search, record_size: int, *, runs_here: bool, lost_brokers: Collection[int] = ()
) -> dict[str, Any]:
    """Return the result of a search as data.

    `runs_here` says whether the brokers are on this machine; `lost_brokers` have left during the search.
    """
    result = search.confirmed
    bottleneck = _bottleneck(search, runs_here) if search.is_finished else None
    return {
        "records_per_second": result and result.plan.rate,
        "bytes_per_second": result and result.plan.rate * record_size,
        "p99_limit_ms": search.goal.p99_ms,
        "producers": result and result.plan.producers,
        "confirmed_ms": result and round(result.plan.measured_ms, 3),
        "latency_ms": result and json_results.latency_data(result.measurement.latencies),
        "histogram": result and json_results.histogram(result.measurement.latencies),
        **_end_to_end_data(result),
        **({"end_to_end_p99_limit_ms": search.goal.end_to_end_ms} if search.goal.end_to_end_ms else {}),
        "unconfirmed_records_per_second": None if result else search.highest_met,
        "finished": search.is_finished,
        "limited_by": bottleneck and bottleneck.cause.value,
        "reason": bottleneck and bottleneck.reason,
        "cautions": [
            *(
                f"Broker {broker} left the cluster during the search, which may have changed the result."
                for broker in sorted(lost_brokers)
            ),
            *_cautions(search),
        ],
        "steps": [step_data(step) for step in search.steps],
    }


def _bottleneck(search: Search, runs_here: bool) -> Bottleneck:
    if search.missed:
        lacks_producers = search.lacks_producers and search.highest_met is not None
        return find_bottleneck(search.missed, search.steps, runs_here=runs_here, lacks_producers=lacks_producers)
    if search.goal.max_rate <= search.fitting_rate:
        return Bottleneck(Cause.NONE, "The search has ended at --max-rate.")
    return Bottleneck(Cause.NONE, "A faster step would not fit on the brokers' disks; try a shorter --step-duration.")


def _cautions(search: Search) -> list[str]:
    goal = search.goal
    cautions = []
    if search.confirmed is None:
        return []
    plan = search.confirmed.plan
    if search.missed and plan.rate < STEADY_SHARE * (search.missed.plan.rate - 1):
        cautions.append(
            "Longer steps failed at rates that short steps had met. The maximum may be anywhere between this rate and "
            f"{_rate(search.missed.plan.rate)}."
        )
    first_plan = search.steps[0].plan
    machine_busy = search.steps[0].measurement.evidence.machine_busy or 0
    if search.missed and search.missed.outcome is not Outcome.THROTTLED and machine_busy >= BUSY_MACHINE:
        cautions.append(
            f"This machine's CPUs were {machine_busy:.0%} busy even at {_rate(first_plan.rate)}. Without other "
            "load, the throughput may be higher and the bottleneck different."
        )
    if plan.measured_ms < goal.confirm_ms:
        cautions.append("The confirmation was shorter than --duration, so that it fit on the brokers' disks.")
    if plan.writing_ms < goal.quota_window_ms:
        window = format_duration(goal.quota_window_ms / 1000)
        cautions.append(f"The run was too short to detect a quota, which allows a burst of up to {window}.")
    return cautions


def plan_text(plan: StepPlan) -> str:
    """Describe a step's phase, rate and number of producers."""
    producers = f" with {plan.producers} producers" if plan.producers > 1 else ""
    return f"{PHASES[plan.phase]}: {_rate(plan.rate)}{producers}"


def step_line(step: Step) -> str:
    """Return the line that reports a step's outcome and latency."""
    data = step_data(step)
    achieved = ""
    if step.outcome in (Outcome.BEHIND, Outcome.LAGGING):
        achieved = f" at {step.measurement.achieved_per_s:,.0f}/s"
    end_to_end = "" if end_to_end_p99(data) is None else f", end to end {_end_to_end(data)} ms"
    return f"{plan_text(step.plan)}: {OUTCOMES[step.outcome]}{achieved}, p99 {_latency(data, 'p99')} ms{end_to_end}"


def search_text(result: Row, columns: int | None) -> str:
    """Return the table of latency by rate, followed by the search's conclusion."""
    sentences = [_conclusion(result), *_end_to_end_conclusion(result)]
    if result["limited_by"]:
        sentences.append(f"{CAUSES[result['limited_by']]} {result['reason']}")
    lines = [line for sentence in (*sentences, *result["cautions"]) for line in wrap_sentence(sentence, columns)]
    curve = f"{_curve(result)}\n" if result["steps"] else ""
    return curve + join_lines(lines)


def _conclusion(result: Row) -> str:
    limit = f"the limit of {format_amount(result['p99_limit_ms'], 'ms')}"
    if rate := result["records_per_second"]:
        return (
            f"The highest rate is {_rate(rate)} ({format_size(result['bytes_per_second'])}/s): for "
            f"{format_duration(result['confirmed_ms'] / 1000)} with {count_of(result['producers'], 'producer')}, the "
            f"99th percentile was {result['latency_ms']['p99']:,.1f} ms, within {limit}."
        )
    if end_to_end_limit_ms := result.get("end_to_end_p99_limit_ms"):
        limit += f" ({format_amount(end_to_end_limit_ms, 'ms')} end to end)"
    rate = result["unconfirmed_records_per_second"]
    unconfirmed = f" A short step met it at {_rate(rate)}." if rate else ""
    if not result["finished"]:
        return f"The search has ended early, without a result for {limit}.{unconfirmed}"
    if any(step["phase"] == Phase.CONFIRM for step in result["steps"]):
        return f"No rate meets {limit} for the 99th percentile in a longer run, although short steps did."
    return f"No rate meets {limit} for the 99th percentile."


def _end_to_end_conclusion(result: Row) -> list[str]:
    if end_to_end_p99(result) is None:
        return []
    limit_ms = result.get("end_to_end_p99_limit_ms")
    limit = f", within the limit of {format_amount(limit_ms, 'ms')}" if limit_ms else ""
    return [f"From end to end, it was {_end_to_end(result)} ms{limit}."]


def curve_steps(result: Row) -> list[Row]:
    """Return the points of the latency curve: the last benchmark step at each produce rate, sorted by rate."""
    return [step for _, step in sorted({step["records_per_second"]: step for step in result["steps"]}.items())]


def _curve(result: Row) -> str:
    rows = curve_steps(result)
    limit_ms = result["p99_limit_ms"]
    latencies_ms = [limit_ms, *(row["latency_ms"]["p99"] or limit_ms for row in rows)]
    scale = min(latencies_ms) / 2, max(latencies_ms)
    has_consumers = any("end_to_end_ms" in row for row in rows)
    body = [
        (
            f"{row['records_per_second']:,}",
            str(row["producers"]),
            _latency(row, "p50"),
            _latency(row, "p99"),
            *([_end_to_end(row)] if has_consumers else []),
            _bar(row["latency_ms"]["p99"], limit_ms, scale),
            remark(row, result),
        )
        for row in rows
    ]
    numbers = ("records/s", "producers", "p50 ms", "p99 ms", *(["e2e p99"] if has_consumers else []))
    return table_text((*numbers, "p99, log scale", ""), body, right=range(len(numbers)))


def remark(step: Row, result: Row) -> str:
    highest = result["records_per_second"] or 0
    if step["records_per_second"] == highest:
        return "highest"
    if step["outcome"] == Outcome.MET and step["records_per_second"] > highest:
        return OK_BRIEFLY
    return OUTCOMES[step["outcome"]]


def _bar(latency_ms: float | None, limit_ms: float, scale: Sequence[float]) -> str:
    """Return a log-scale latency bar with a mark at the limit, which only a latency above the limit passes."""

    def length(value_ms: float) -> int:
        return round(BAR_WIDTH * log(value_ms / scale[0]) / log(scale[1] / scale[0]))

    filled = length(latency_ms) if latency_ms else 0
    mark = length(limit_ms)
    beyond = max(filled - mark, 1) if (latency_ms or 0) > limit_ms else 0
    return f"{'█' * min(filled, mark):·<{mark}}|{'█' * beyond}"


def _latency(step: Row, percentile: str) -> str:
    latency_ms = step["latency_ms"][percentile]
    if latency_ms is None:
        return "-"
    return f"{'>' * is_lower_bound(step)}{latency_ms:,.1f}"


def is_lower_bound(step: Row) -> bool:
    """Return whether so many records were never acknowledged that a benchmark step understates its latency."""
    return bool(step["unanswered"] > UNACKNOWLEDGED_SHARE * step["records"])


def _end_to_end(step: Row) -> str:
    p99_ms = end_to_end_p99(step)
    return "-" if p99_ms is None else f"{p99_ms:,.1f}"


def _rate(rate: int) -> str:
    return f"{rate:,} record{'s' * (rate != 1)}/s"
