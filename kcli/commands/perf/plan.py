"""Comparing two runs or two searches: ratios, and whether the differences are larger than the noise.

The noise of a rate comes from the run's own intervals. Records arrive in batches, so short intervals differ even in a
steady run. They are therefore joined into a few parts, each of which ends with an arrival. The noise is twice the
standard error of the parts' rates, combined with the effect of the run's end, which may cut off a batch.

Latencies have no such series: they count as longer or shorter only if their ratio exceeds what two identical runs
usually show.
"""

from collections.abc import Mapping, Sequence
from itertools import accumulate, pairwise
from math import hypot, sqrt
from statistics import stdev
from typing import Any, NamedTuple

from kcli.perf.latency_kinds import MAX_TOOL, Period, measured_latencies
from kcli.perf.max_rate.model import Cause, Outcome
from kcli.perf.max_rate.render import CAUSES, curve_steps, is_lower_bound

LATENCIES = {"avg": "avg", "p50": "50th", "p95": "95th", "p99": "99th", "p999": "99.9th", "max": "max"}
# The JSON output identifies a latency by its field, whichever tool has measured it.
FIELD_NAMES = {"latency_ms": "latency", "corrected_latency_ms": "corrected latency", "end_to_end_ms": "end to end"}
PARTS = 6  # fewer parts estimate the noise poorly, and shorter ones take batches for noise
MIN_PARTS = 3
MAX_NOISE = 0.25  # a larger spread of the parts, or a larger drop at the end, is a change of the rate
MAX_NOISE_RATIO = 2  # rates that are further apart differ, however unsteady the runs are
MIN_LATENCY_RATIO = 1.5  # below it, latencies count as equal
MAX_SPEED_DIFFERENCE = 0.15  # the largest relative difference of the machines' CRC-32C speeds that causes no warning

UNCERTAIN = "too few intervals to say"


class ComparedMeasure(NamedTuple):
    """One metric, compared between two runs.

    what   its name in the JSON output
    label  its name in the table
    ratio  the second run's value divided by the first run's
    noise  the combined noise of both runs, as a fraction
    """

    what: str
    first: float | None
    second: float | None
    ratio: float | None
    noise: float | None
    verdict: str
    label: str


class Comparison(NamedTuple):
    rows: tuple[ComparedMeasure, ...]
    differences: tuple[tuple[str, str, str], ...]  # options and configs with their values in both runs
    cautions: tuple[str, ...]


def is_complete(result: Mapping[str, Any]) -> bool:
    """Whether a run ended as planned. Results up to release 0.6 do not say, so their counts decide."""
    planned = None if "duration_ms" in result["run"] else result["run"].get("num_records")
    is_short = isinstance(planned, int) and result["records"] < planned
    return bool(result.get("complete", not (is_short or result.get("failed") or result.get("timed_out"))))


def compare_runs(first: Mapping[str, Any], second: Mapping[str, Any]) -> Comparison:
    """Compare two results of producer-perf-test or consumer-perf-test."""
    noises = [_noise(run["series"]) for run in (first, second)]
    noise = sqrt(sum(value * value for value in noises if value is not None)) if None not in noises else None
    rows = [
        _rate("records/s", first.get("records_per_s"), second.get("records_per_s"), noise),
        _rate("MB/s", first.get("mb_per_s"), second.get("mb_per_s"), noise)._replace(label="MiB/s"),
        *_latency_rows(first["tool"], first, second),
    ]
    if first.get("steady") and second.get("steady"):
        rows.append(
            _rate("steady records/s", first["steady"]["records_per_s"], second["steady"]["records_per_s"], noise)
        )
        rows += _latency_rows(first["tool"], first["steady"], second["steady"], "steady ")
    return Comparison(tuple(rows), tuple(_differences(first, second)), tuple(_cautions(first, second, noises)))


def compare_searches(first: Mapping[str, Any], second: Mapping[str, Any]) -> Comparison:
    """Compare two results of `kcli perf max`: their highest rates, the latencies at those rates, and both curves."""
    margins = [margin for margin in map(_margin, (first, second)) if margin is not None]
    noise = sum(margins) if len(margins) == 2 else None
    highest = _rate("highest records/s", first["records_per_second"], second["records_per_second"], noise)
    rows = [highest._replace(verdict="") if noise is None else highest]
    rows += _latency_rows(MAX_TOOL, first, second)
    curves = [
        {step["records_per_second"]: step for step in curve_steps(search) if not is_lower_bound(step)}
        for search in (first, second)
    ]
    for rate in sorted({*curves[0], *curves[1]}):
        steps = [curve.get(rate, {}) for curve in curves]
        name = f"99th at {rate:,}/s, ms"
        rows.append(_latency(name, name, *(step.get("latency_ms", {}).get("p99") for step in steps)))
    limits = [
        (name, str(first.get(name, "-")), str(second.get(name, "-")))
        for name in ("p99_limit_ms", "end_to_end_p99_limit_ms")
        if first.get(name) != second.get(name)
    ]
    cautions = _machine_cautions(first, second)
    for name, search in (("First", first), ("Second", second)):
        cause = CAUSES.get(search["limited_by"], "It ended early.")
        cautions.append(" ".join([f"{name} search: {cause}", *search["cautions"]]))
    return Comparison(tuple(rows), (*limits, *_differences(first, second)), tuple(cautions))


def _margin(search: Mapping[str, Any]) -> float | None:
    """Return the uncertainty of a `kcli perf max` result: the relative gap up to the next rate that missed the limit.

    Return None if the search found no rate, or no higher rate missed the limit.
    """
    rate = search["records_per_second"]
    if not rate or search["limited_by"] in (Cause.NONE, None):
        return None
    missed_rates = [step["records_per_second"] for step in curve_steps(search) if step["outcome"] != Outcome.MET]
    return min((missed / rate - 1 for missed in missed_rates if missed > rate), default=None)


def _latency_rows(tool: str, first: Period, second: Period, prefix: str = "") -> list[ComparedMeasure]:
    """Compare the latencies that both results have."""
    return [
        _latency(
            f"{prefix}{FIELD_NAMES[kind.field]} {name}, ms",
            f"{prefix}{kind.name} {name}, ms",
            first[kind.field].get(key),
            second[kind.field].get(key),
        )
        for kind in measured_latencies(tool, first)
        if second.get(kind.field)
        for key, name in LATENCIES.items()
    ]


def _latency(what: str, label: str, first: float | None, second: float | None) -> ComparedMeasure:
    ratio = _ratio(first, second)
    return ComparedMeasure(what, first, second, ratio, noise=None, verdict=_latency_verdict(ratio), label=label)


def _rate(name: str, first: float | None, second: float | None, noise: float | None) -> ComparedMeasure:
    ratio = _ratio(first, second)
    if ratio is None or noise is None:
        verdict = "" if ratio is None else UNCERTAIN
    else:
        is_noise = abs(ratio - 1) <= noise and 1 / MAX_NOISE_RATIO <= ratio <= MAX_NOISE_RATIO
        verdict = "within the noise" if is_noise else "faster" if ratio > 1 else "slower"
    return ComparedMeasure(name, first, second, ratio, noise, verdict, label=name)


def _latency_verdict(ratio: float | None) -> str:
    if ratio is None or 1 / MIN_LATENCY_RATIO < ratio < MIN_LATENCY_RATIO:
        return ""
    return "longer" if ratio > 1 else "shorter"


def _ratio(first: float | None, second: float | None) -> float | None:
    return second / first if first and second is not None and min(first, second) >= 0 else None


def _noise(series: Sequence[Mapping[str, Any]]) -> float | None:
    """The uncertainty of a run's rate, as a fraction; None if too few of its intervals have records."""
    records = [0, *accumulate(interval["records"] for interval in series)]
    times_ms = [0.0, *accumulate(interval["elapsed_ms"] for interval in series)]
    # The last interval with records may be incomplete.
    ends = [end for end, interval in enumerate(series, 1) if interval["records"] and interval["elapsed_ms"]][:-1]
    if len(ends) < MIN_PARTS:
        return None
    count = min(len(ends), PARTS)
    edges = [0, *(ends[len(ends) * part // count - 1] for part in range(1, count + 1))]
    rates = [(records[end] - records[start]) / (times_ms[end] - times_ms[start]) for start, end in pairwise(edges)]
    mean: float = records[edges[-1]] / times_ms[edges[-1]]
    spread = min(2 * stdev(rates) / sqrt(count), MAX_NOISE * mean)
    effect_of_end = max(records[-1] / times_ms[-1] - mean, -MAX_NOISE * mean)
    return hypot(spread, effect_of_end) / mean


def _differences(first: Mapping[str, Any], second: Mapping[str, Any]) -> list[tuple[str, str, str]]:
    differences = []
    for part in ("run", "client", "versions"):
        names = sorted({*first[part], *second[part]})
        differences += [
            (name, str(first[part].get(name, "-")), str(second[part].get(name, "-")))
            for name in names
            if first[part].get(name) != second[part].get(name)
        ]
    return differences


def _machine_cautions(first: Mapping[str, Any], second: Mapping[str, Any]) -> list[str]:
    cautions = []
    speeds = [run["machine"]["crc32c_gb_per_s"] for run in (first, second)]
    if min(speeds) * (1 + MAX_SPEED_DIFFERENCE) < max(speeds):
        cautions.append(
            f"The machines differ: CRC-32C ran at {speeds[0]:.1f} and {speeds[1]:.1f} GB/s. Allow for that."
        )
    if any(
        "load" in machine and machine["load"] > machine["cpus"] for machine in (first["machine"], second["machine"])
    ):
        cautions.append("A machine was overloaded: its load was higher than its number of CPUs.")
    return cautions


def _cautions(first: Mapping[str, Any], second: Mapping[str, Any], noises: Sequence[float | None]) -> list[str]:
    cautions = _machine_cautions(first, second)
    # Results of older releases always only counted records.
    if first.get("measured", "count") != second.get("measured", "count"):
        cautions.append("One run decoded the records and the other only counted them, so they are not comparable.")
    if None in noises:
        cautions.append("Longer runs, or a shorter --reporting-interval, would show how much is noise.")
    for name, run in (("first", first), ("second", second)):
        if run.get("failed"):
            cautions.append(f"In the {name} run {run['failed']} records were not acknowledged.")
        elif not is_complete(run):
            cautions.append(f"The {name} run failed or ended early.")
    return cautions
