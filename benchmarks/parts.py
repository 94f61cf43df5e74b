"""The benchmark parts by name, and the function that runs a part."""

import argparse
import signal
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from benchmarks import (
    balancing,
    broker_cpu,
    commands,
    copying,
    first_record,
    kcat,
    librdkafka,
    lines,
    search,
    sql,
    three_brokers,
    throughput,
    tool_cpu,
    typed_records,
    wide_topic,
)
from benchmarks.support.rounds import Bench, Row, Section

# A part that yields no row for this long is stuck.
ROW_TIMEOUT_S = 600


class Part(NamedTuple):
    section: Section
    rounds: int = 3
    needs_kafka: bool = True


PARTS = {
    "commands": Part(commands.commands),
    "throughput": Part(throughput.throughput, rounds=5),
    "first-record": Part(first_record.first_record),
    "tool-cpu": Part(tool_cpu.tools),
    "broker-cpu": Part(broker_cpu.brokers),
    "wide-topic": Part(wide_topic.consoles, needs_kafka=False),
    "three-brokers": Part(three_brokers.three_brokers, rounds=5),
    "kcat": Part(kcat.run_times, rounds=5, needs_kafka=False),
    "search": Part(search.small_batches, needs_kafka=False),
    "typed-records": Part(typed_records.producers, needs_kafka=False),
    "lines": Part(lines.producers, needs_kafka=False),
    "copy": Part(copying.small_batches, needs_kafka=False),
    "librdkafka": Part(librdkafka.librdkafka, needs_kafka=False),
    "sql": Part(sql.counting, needs_kafka=False),
    "planner": Part(balancing.plans, needs_kafka=False),
}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--rounds", type=int, help="How often each side is measured. Default: 3 or 5, by part.")
    parser.add_argument("--only", choices=PARTS, action="append", metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--scale", type=float, default=1.0, help="Below 1: fewer records, and shorter runs.")
    parser.add_argument("--directory", type=Path, help="For the data of both systems. Default: a temporary one.")


def measure(
    name: str, rounds: int | None, scale: float, data_directory: Path | None, *, is_smoke: bool = False
) -> Iterator[Row]:
    """Run a part, and print and yield its rows as they come. Raises TimeoutError if it is stuck."""

    def time_out(*_: object) -> None:
        raise TimeoutError(f"{name} has measured nothing for {ROW_TIMEOUT_S} s")

    part = PARTS[name]
    say(f"\n{name}")
    with (
        tempfile.TemporaryDirectory(prefix=f"kcli-perf-{name}-", dir=data_directory) as directory,
        ExitStack() as stack,
    ):
        signal.signal(signal.SIGALRM, time_out)
        signal.alarm(ROW_TIMEOUT_S)
        stack.callback(signal.alarm, 0)
        for row in part.section(Bench(stack, Path(directory), rounds or part.rounds, scale, is_smoke=is_smoke)):
            signal.alarm(ROW_TIMEOUT_S)
            say(str(row))
            yield row


def say(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()
