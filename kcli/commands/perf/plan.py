"""Comparing two runs of a performance tool: ratios, and whether the differences are larger than the noise.

The noise of a rate comes from the run's own intervals: it is twice the standard error of their mean. Latencies have no
such series: they are called longer or shorter only if the ratio is larger than between two runs of the same kind.
"""

from collections.abc import Mapping, Sequence
from math import sqrt
from typing import Any, NamedTuple

RATES = {"records_per_s": "records/s", "mb_per_s": "MB/s"}
LATENCIES = {"avg": "avg", "p50": "50th", "p95": "95th", "p99": "99th", "p999": "99.9th", "max": "max"}
MIN_LATENCY_RATIO = 1.5  # below it, latencies count as equal
MAX_SPEED_DIFFERENCE = 0.15  # of the machines' CRC-32C speeds, without a caution

UNCERTAIN = "too few intervals to say"


class ComparedMeasure(NamedTuple):
    """One measure of both runs.

    ratio  that of the second run to the first
    noise  that of both runs together, as a fraction
    """

    what: str
    first: float | None
    second: float | None
    ratio: float | None
    noise: float | None
    verdict: str


class Comparison(NamedTuple):
    rows: tuple[ComparedMeasure, ...]
    differences: tuple[tuple[str, str, str], ...]  # options and settings with their values in both runs
    cautions: tuple[str, ...]


def compare_runs(first: Mapping[str, Any], second: Mapping[str, Any]) -> Comparison:
    """Compare two results of producer-perf-test or consumer-perf-test."""
    noises = [_noise(run["series"]) for run in (first, second)]
    noise = sqrt(sum(value * value for value in noises if value is not None)) if None not in noises else None
    rows = [_rate(name, first.get(field), second.get(field), noise) for field, name in RATES.items()]
    for field, measure in (("latency_ms", "latency"), ("corrected_latency_ms", "corrected latency")):
        values_of = first.get(field), second.get(field)
        if values_of[0] and values_of[1]:
            for key, name in LATENCIES.items():
                values = values_of[0].get(key), values_of[1].get(key)
                ratio = _ratio(*values)
                rows.append(ComparedMeasure(f"{measure} {name}, ms", *values, ratio, None, _latency_verdict(ratio)))
    return Comparison(tuple(rows), tuple(_differences(first, second)), tuple(_cautions(first, second, noises)))


def _rate(name: str, first: float | None, second: float | None, noise: float | None) -> ComparedMeasure:
    ratio = _ratio(first, second)
    if ratio is None or noise is None:
        return ComparedMeasure(name, first, second, ratio, noise, UNCERTAIN if ratio is not None else "")
    verdict = "within the noise" if abs(ratio - 1) <= noise else "faster" if ratio > 1 else "slower"
    return ComparedMeasure(name, first, second, ratio, noise, verdict)


def _latency_verdict(ratio: float | None) -> str:
    if ratio is None or 1 / MIN_LATENCY_RATIO < ratio < MIN_LATENCY_RATIO:
        return ""
    return "longer" if ratio > 1 else "shorter"


def _ratio(first: float | None, second: float | None) -> float | None:
    return second / first if first and second is not None else None


def _noise(series: Sequence[Mapping[str, Any]]) -> float | None:
    """Twice the standard error of the mean rate, as a fraction; None with fewer than three complete intervals."""
    rates = [row["records"] / row["elapsed_ms"] for row in series[:-1] if row["elapsed_ms"]]
    mean = sum(rates) / len(rates) if rates else 0.0
    if len(rates) < 3 or not mean:
        return None
    spread = sum((rate - mean) ** 2 for rate in rates) / (len(rates) - 1)
    return 2 * sqrt(spread / len(rates)) / mean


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


def _cautions(first: Mapping[str, Any], second: Mapping[str, Any], noises: Sequence[float | None]) -> list[str]:
    cautions = []
    speeds = [run["machine"]["crc32c_gb_per_s"] for run in (first, second)]
    if min(speeds) * (1 + MAX_SPEED_DIFFERENCE) < max(speeds):
        cautions.append(
            f"The machines differ: CRC-32C ran at {speeds[0]:.1f} and {speeds[1]:.1f} GB/s. Divide by that."
        )
    loads = [run["machine"]["load"] / run["machine"]["cpus"] for run in (first, second)]
    if max(loads) > 1:
        cautions.append("A machine was overloaded: its load was higher than its number of processors.")
    if first.get("measured", "count") != second.get("measured", "count"):  # older results have only been counted
        cautions.append("One run created each record, the other one only counted them: their rates are not comparable.")
    if None in noises:
        cautions.append("Longer runs, or a shorter --reporting-interval, would show how much is noise.")
    for name, run in (("first", first), ("second", second)):
        if run.get("failed"):
            cautions.append(f"In the {name} run {run['failed']} records were not sent.")
    return cautions
