"""The result of a benchmark as a labelled summary, for short forms on a terminal."""

from collections.abc import Mapping

from kcli.perf.model import Latencies, RunStats, per_second
from kcli.text.tables import labelled_lines, table_text
from kcli.text.units import format_duration, format_size

LABEL_WIDTH = 12
HEADINGS = ("LATENCY (ms)", "AVG", "P50", "P95", "P99", "P99.9", "MAX")


def summary(facts: Mapping[str, str], verb: str, total: RunStats, steady: RunStats | None, latency_name: str) -> str:
    """Format the `facts` about a run, and its figures. After a warm-up, throughput and latency are the steady state's.

    verb          the label of the totals, such as "Produced"
    latency_name  the label of `RunStats.latencies`
    """
    stats = steady or total
    facts = {**facts, verb: _amount(total)}
    if steady:
        facts["Measured"] = f"{_amount(steady)}, after the warm-up"
    if stats.records:
        facts["Throughput"] = throughput(stats.records, stats.bytes, stats.elapsed_ms)
    lines = [line for label, fact in facts.items() for line in labelled_lines(f"{label}:".ljust(LABEL_WIDTH), fact)]
    by_name = {latency_name: stats.latencies, "schedule to ack": stats.from_due, "end to end": stats.end_to_end}
    rows = [_latency_row(name, latencies) for name, latencies in by_name.items() if latencies.records]
    table = "\n" + table_text(HEADINGS, rows, right=range(1, len(HEADINGS))) if rows else ""
    return "".join(f"{line}\n" for line in lines) + table


def throughput(records: int, size: int, elapsed_ms: float) -> str:
    if not elapsed_ms:
        return "unknown"
    return f"{_number(per_second(records, elapsed_ms))} records/s, {format_size(int(per_second(size, elapsed_ms)))}/s"


def duration(elapsed_ms: float) -> str:
    return f"{elapsed_ms:.0f} ms" if elapsed_ms < 1000 else format_duration(elapsed_ms / 1000)


def _amount(stats: RunStats) -> str:
    noun = "record" if stats.records == 1 else "records"
    return f"{stats.records:,} {noun} ({format_size(stats.bytes)}) in {duration(stats.elapsed_ms)}"


def _latency_row(name: str, latencies: Latencies) -> list[str]:
    return [name, *map(_number, (latencies.average_ms, *latencies.percentiles(), latencies.max_ms))]


def _number(value: float) -> str:
    return f"{value:.1f}" if abs(value) < 100 else f"{value:,.0f}"
