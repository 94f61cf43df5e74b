"""Runs producer-perf-test and consumer-perf-test of either system, with the same options, and parses their output.

Java starts slow and gets fast, so the first third of the records is a warm-up on both sides, and does not count. Only
`consume` counts all records, from the moment when the partitions are known. As in the tools, an MB is 2^20 bytes.
"""

import re
import sys
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from benchmarks.support.measures import output
from benchmarks.support.stock_kafka import WarmTools, tool_command

WARMUP_SHARE = 3  # the warm-up is 1/WARMUP_SHARE of the records
COUNT_ONLY = ("--count-only",)  # kcli only: measures the broker, not the consumer
# Kafka's consumer-perf-test turns this check off, and kcli's leaves it on.
NO_CRC_CHECKS = ("--command-property", "check.crcs=false")
Command = Callable[..., list[str]]
Tool = Command | WarmTools
_PRODUCED = re.compile(
    r"^(\d+) steady state records sent, ([\d.]+) records/sec \(([\d.]+) MB/sec\), ([\d.]+) ms avg "
    r".* (\d+) ms 50th.* (\d+) ms 99th",
    re.MULTILINE,
)
_CONSUMED = re.compile(r"^\d{4}-.*$", re.MULTILINE)

# Columns of the consumer's rows.
_TIME, _MEGABYTES, _RECORDS, _FETCH_RATE = 0, 2, 4, 8
_DETAILED = ("--show-detailed-stats", "--reporting-interval", "10")


class Measurement(NamedTuple):
    """A tool's summary, with the CPU time of its process."""

    mb_per_s: float
    records_per_s: float
    p99_ms: float
    cpu_s: float
    mean_latency_ms: float = 0
    median_ms: float = 0


def ours(name: str, *args: str) -> list[str]:
    return [str(Path(sys.executable).with_name("kcli")), name, *args]


theirs: Command = tool_command


def stored_records(bootstrap: str, topic: str) -> int:
    end_offsets, _ = output(ours("get-offsets", "--topic", topic, "-b", bootstrap))
    return sum(int(line.rpartition(":")[2]) for line in end_offsets.splitlines())


def produce(
    tool: Tool,
    bootstrap: str,
    topic: str,
    records: int,
    configs: Mapping[str, object],
    *,
    payload: Sequence[str] = ("--record-size", "1000"),
    throughput: int = -1,
    warmup: int | None = None,
) -> Measurement:
    """Run a producer-perf-test; all records have to arrive."""
    warmup = warmup or records // WARMUP_SHARE
    properties = (f"{name}={value}" for name, value in configs.items())
    text, cpu_s = _run(
        tool,
        "producer-perf-test",
        *("--bootstrap-server", bootstrap, "--topic", topic, "--num-records", str(records)),
        *("--throughput", str(throughput), "--warmup-records", str(warmup), *payload),
        *("--command-property", *properties),
    )
    match = _PRODUCED.search(text)
    assert match, f"no summary:\n{text[-2000:]}"
    assert int(match[1]) == records - warmup, f"{match[1]} of {records - warmup} records arrived:\n{text[-2000:]}"
    return Measurement(
        float(match[3]),
        float(match[2]),
        float(match[6]),
        cpu_s,
        mean_latency_ms=float(match[4]),
        median_ms=float(match[5]),
    )


def with_backlog(result: Measurement, records: int) -> Measurement:
    """Correct an unthrottled producer's rates for the warm-up backlog that the broker accepted during the measurement.

    The tool's clock starts when it queues the first record after the warm-up. For one latency, the broker then still
    accepts warm-up records, which the tool does not count: the slower the broker, the larger the error.
    """
    seconds = (records - records // WARMUP_SHARE) / result.records_per_s

    # A run that is shorter than two latencies has had no steady state.
    factor = seconds / max(seconds - result.mean_latency_ms / 1000, seconds / 2)
    return result._replace(mb_per_s=result.mb_per_s * factor, records_per_s=result.records_per_s * factor)


def consume(tool: Tool, bootstrap: str, topic: str, records: int, options: Sequence[str] = ()) -> Measurement:
    """Run a consumer-perf-test with its defaults and these further options."""
    rows, cpu_s = _consumed(tool, bootstrap, topic, records, options)
    row = rows[-1]
    assert int(row[_RECORDS]) >= records, f"{row[_RECORDS]} of {records} records came"
    return Measurement(float(row[_FETCH_RATE]), float(row[_FETCH_RATE + 1]), 0.0, cpu_s)


def consume_steadily(tool: Tool, bootstrap: str, topic: str, records: int, options: Sequence[str] = ()) -> Measurement:
    """Like `consume`, but take the rate from the reports after the warm-up."""
    rows, cpu_s = _consumed(tool, bootstrap, topic, records, (*_DETAILED, *options))
    steady_rows = [row for row in rows if int(row[_RECORDS]) >= records // WARMUP_SHARE]
    assert len(steady_rows) > 1, f"{records} records are too few for a steady state"
    first, last = steady_rows[0], steady_rows[-1]
    start, end = (datetime.strptime(row[_TIME], "%Y-%m-%d %H:%M:%S:%f").astimezone() for row in (first, last))
    megabytes, count = (float(last[column]) - float(first[column]) for column in (_MEGABYTES, _RECORDS))
    seconds = (end - start).total_seconds()
    return Measurement(megabytes / seconds, count / seconds, 0.0, cpu_s)


def _consumed(
    tool: Tool, bootstrap: str, topic: str, records: int, options: Sequence[str]
) -> tuple[list[list[str]], float]:
    """Run a consumer-perf-test, and return its output rows and its CPU time."""
    source = ("--bootstrap-server", bootstrap, "--topic", topic, "--num-records", str(records))
    text, cpu_s = _run(tool, "consumer-perf-test", *source, "--hide-header", "--timeout=120000", *options)
    rows = [line.split(", ") for line in _CONSUMED.findall(text)]
    assert rows, f"no row:\n{text[-2000:]}"
    return rows, cpu_s


def _run(tool: Tool, name: str, *args: str) -> tuple[str, float]:
    return tool.run(name, *args) if isinstance(tool, WarmTools) else output(tool(name, *args))
