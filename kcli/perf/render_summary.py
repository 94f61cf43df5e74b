"""The result of a benchmark as a labelled summary, for short forms on a terminal."""

from collections.abc import Mapping

from kcli.perf.latency_kinds import LATENCY_KINDS, Period, percentiles
from kcli.perf.model import per_second
from kcli.text.joining import join_lines
from kcli.text.tables import labelled_lines, table_text
from kcli.text.units import format_duration, format_size

LABEL_WIDTH = 12
HEADINGS = ("LATENCY (ms)", "AVG", "P50", "P95", "P99", "P99.9", "MAX")


def summary(tool: str, facts: Mapping[str, str], verb: str, result: Period) -> str:
    """Format the `facts` about a run, and its figures. After a warm-up, throughput and latency are the steady state's.

    verb  the label of the totals, such as "Produced"
    """
    period = result.get("steady") or result
    facts = {**facts, verb: _amount(result)}
    if period is not result:
        facts["Measured"] = f"{_amount(period)}, after the warm-up"
    if period["records"]:
        facts["Throughput"] = throughput(period["records"], period["bytes"], period["elapsed_ms"])
    lines = [line for label, fact in facts.items() for line in labelled_lines(f"{label}:".ljust(LABEL_WIDTH), fact)]
    rows = [
        [kind.name, *map(_number, figures.values())]
        for kind in LATENCY_KINDS[tool]
        if (figures := percentiles(period, kind))
    ]
    table = "\n" + table_text(HEADINGS, rows, right=range(1, len(HEADINGS))) if rows else ""
    return join_lines(lines) + table


def throughput(records: int, size: int, elapsed_ms: float) -> str:
    if not elapsed_ms:
        return "unknown"
    return f"{_number(per_second(records, elapsed_ms))} records/s, {format_size(int(per_second(size, elapsed_ms)))}/s"


def duration(elapsed_ms: float) -> str:
    return f"{elapsed_ms:.0f} ms" if elapsed_ms < 1000 else format_duration(elapsed_ms / 1000)


def _amount(period: Period) -> str:
    noun = "record" if period["records"] == 1 else "records"
    return f"{period['records']:,} {noun} ({format_size(period['bytes'])}) in {duration(period['elapsed_ms'])}"


def _number(value: float) -> str:
    return f"{value:.1f}" if abs(value) < 100 else f"{value:,.0f}"
