"""The CPU time that the producer and consumer tools need for each record. All use the same kcli broker.

Kafka's tools run in a JVM that has run them before. A run with a few records is subtracted on all sides, so that
neither the start of a process nor connecting counts.
"""

import json
import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from functools import cache, partial
from itertools import cycle, islice
from pathlib import Path
from random import Random
from typing import NamedTuple

from benchmarks.applications import KEY_COUNT, Applications, Load, json_values
from benchmarks.support.cpu_time import CpuTime, compare, measuring
from benchmarks.support.measures import output
from benchmarks.support.perf_tools import NO_CRC_CHECKS, ours
from benchmarks.support.rounds import Bench, Row, Table
from benchmarks.support.stock_kafka import WarmTools
from tests.support.workloads.clients import create_topic

RECORDS, FEW_RECORDS = 200_000, 100
# With fewer records, the variation in startup time would dominate.
MIN_RECORDS = 30_000
FULL_BATCHES = Load(partitions=12, records=600)
SMALL_BATCHES = Load(partitions=100, records=100)
PARSE_KEYS = ("--reader-property", "parse.key=true")
JSON_INPUT = "`produce --input json`, keys, 12 partitions"
NO_FILE = Path(os.devnull)


class Call(NamedTuple):
    """An invocation of a tool. `tool` is the name that it has in both systems."""

    tool: str
    args: Sequence[str]
    stdin: Path = NO_FILE
    expected_message: str = ""


# Returns the call for a number of records.
Calls = Callable[[int], Call]


def tools(bench: Bench) -> Iterator[Row]:
    records = max(MIN_RECORDS, bench.records(RECORDS))
    cases = {
        "`producer-perf-test`, keys, 12 partitions": _perf_test(bench, partitions=12),
        "`produce`, keys, 100 partitions": _produce(bench, partitions=100, options=PARSE_KEYS, lines=_keyed_line),
        "`produce`, lz4, 12 partitions": _produce(
            bench, partitions=12, options=("--compression-codec", "lz4"), lines=_value_line
        ),
        JSON_INPUT: _produce(bench, partitions=12, options=("--input", "json"), lines=_json_line),
        **_consume_cases(bench),
    }
    java = bench.stack.enter_context(closing(WarmTools()))
    for what, calls in cases.items():
        # Kafka's tool parses no JSON, so it has no comparable figure.
        runners = [_run_kcli] if what == JSON_INPUT else [_run_kcli, partial(_run_kafka, java)]
        sides = [partial(_without_start, run, calls(FEW_RECORDS), calls(records)) for run in runners]
        yield compare(bench, what, Table.TOOL_CPU, sides, units=records - FEW_RECORDS)


def _without_start(run: Callable[[Call], CpuTime], short_call: Call, long_call: Call) -> CpuTime:
    start_s = run(short_call).work_s
    total = run(long_call)
    return CpuTime(total.work_s - start_s, total.compiler_s)


def _run_kcli(call: Call) -> CpuTime:
    redirected = ["sh", "-c", 'exec "$@" < "$0" > /dev/null', str(call.stdin)]
    messages, cpu_s = output([*redirected, *ours(call.tool, *call.args)])
    _check(call, messages)
    return CpuTime(cpu_s)


def _run_kafka(java: WarmTools, call: Call) -> CpuTime:
    with measuring(java.pid) as cpu_time:
        messages, _ = java.run(call.tool, *call.args, stdin=call.stdin, stdout=NO_FILE)
    _check(call, messages)
    return cpu_time


def _check(call: Call, messages: str) -> None:
    """Kafka's tools exit with 0 even if records were lost."""
    assert call.expected_message in messages, messages[-2000:]
    assert "ERROR" not in messages, messages[-2000:]


def _new_topic(bench: Bench, partitions: int) -> tuple[str, ...]:
    """Create a topic, and return the command-line options that select it."""
    bootstrap = bench.ours.bootstrap
    return "--bootstrap-server", bootstrap, "--topic", create_topic(bootstrap, partitions=partitions)


def _perf_test(bench: Bench, *, partitions: int) -> Calls:
    options = (*_new_topic(bench, partitions), "--throughput", "-1", "--record-size", "200")
    keys = ("--key-distribution", "range", "--record-key-range", str(KEY_COUNT))
    return lambda count: Call("producer-perf-test", (*options, *keys, "--num-records", str(count)))


def _produce(bench: Bench, *, partitions: int, options: Sequence[str], lines: Callable[[str, str], str]) -> Calls:
    args = (*_new_topic(bench, partitions), "--request-timeout-ms", "30000", *options)
    return lambda count: Call("console-producer", args, stdin=_input_file(bench, lines, count))


def _input_file(bench: Bench, line_of: Callable[[str, str], str], count: int) -> Path:
    path = bench.directory / f"{line_of.__name__}-{count}"
    if not path.exists():
        rng = Random(0)
        values = islice(cycle(json_values()), count)
        path.write_text("".join(line_of(f"account-{rng.randrange(KEY_COUNT)}", value) + "\n" for value in values))
    return path


def _value_line(_key: str, value: str) -> str:
    return value


def _keyed_line(key: str, value: str) -> str:
    return f"{key}\t{value}"


def _json_line(key: str, value: str) -> str:
    return json.dumps({"key": key, "value": value})


def _consume_cases(bench: Bench) -> dict[str, Calls]:
    applications = Applications(bench)
    bootstrap = bench.ours.bootstrap

    def filled_topic(load: Load, count: int) -> str:
        topic = create_topic(bootstrap, partitions=load.partitions)
        load = load._replace(records=min(load.records, count))
        with applications.running(bootstrap, topic, load, flushes=-(-count // load.records)) as produce:
            produce()
        return topic

    @cache
    def source(load: Load, count: int) -> tuple[str, ...]:
        """The short run has a short topic: otherwise it would fetch many megabytes, too."""
        return "--bootstrap-server", bootstrap, "--topic", filled_topic(load, count)

    def consume(load: Load) -> Calls:
        return lambda count: Call(
            "console-consumer",
            (*source(load, count), "--from-beginning", "--timeout-ms", "60000", "--max-messages", str(count)),
            expected_message=f"Processed a total of {count} messages",
        )

    def perf_test(count: int) -> Call:
        options = ("--timeout=60000", f"--num-records={count}", *NO_CRC_CHECKS)
        return Call("consumer-perf-test", (*source(SMALL_BATCHES, count), *options))

    return {
        "`consume`, batches of about 50 records, 12 partitions": consume(FULL_BATCHES),
        "`consume`, batches of 1 or 2 records, 100 partitions": consume(SMALL_BATCHES),
        "`consumer-perf-test`, batches of 1 or 2 records, 100 partitions": perf_test,
    }
