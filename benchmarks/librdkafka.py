"""kcli's client compared with librdkafka's performance tool, both on kcli's broker, to show the interpreter's cost.

`rdkafka_performance` is an example in librdkafka's source, and must be on the PATH. For both tools the first third of
the records is excluded, and with it startup and connection time.
"""

import re
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from functools import partial

from benchmarks import tools
from benchmarks.bench import Bench, Row, Table, in_turn
from benchmarks.measures import level, output
from benchmarks.steady import MIN_READ_RECORDS, ONE_PARTITION, QUICK_DELETION, System
from benchmarks.throughput import LARGE, RECORD_BYTES, speeds
from benchmarks.tools import WARMUP_SHARE, Measurement, Tool
from tests.support.servers.broker import Broker

PROGRAM = "rdkafka_performance"
WRITTEN_RECORDS, READ_RECORDS = 400_000, 800_000
# Even at a small scale, a producer must run for several reporting intervals.
MIN_WRITTEN_RECORDS = 100_000
IN_FLIGHT = "max.in.flight.requests.per.connection"
Configs = Mapping[str, object]

# Kafka's default, and so ours. librdkafka's is 1,000,000.
DEFAULT_IN_FLIGHT = 5
SMALL: Configs = {"acks": 1, "batch.size": 16_384, "linger.ms": 5}
WRITTEN: Mapping[str, Configs] = {
    "16 KB batches, 100 requests in flight": {**SMALL, IN_FLIGHT: 100},
    "900 KB batches, 5 requests in flight": {**LARGE, IN_FLIGHT: DEFAULT_IN_FLIGHT},
}
READ: Mapping[str, Configs] = {"16 KB batches": SMALL, "900 KB batches": LARGE}

# Both check every CRC. By default librdkafka stops fetching for a second whenever its queue is full.
CONSUMER_CONFIGS: Configs = {"check.crcs": "true", "fetch.queue.backoff.ms": 1}

# The tool reports its progress every 10 ms. Without -T 0, it would also collect all its statistics that often.
_REPORTING = ("-i", "10", "-T", "0")
_PROGRESS = re.compile(r"(\d+) (?:delivered \(.*\)|messages \(.*\) consumed) in (\d+)ms")


class Unavailable(Exception):
    """librdkafka's tool is not installed."""


def version() -> str:
    """The version of librdkafka that its tool uses. Raises Unavailable if there is no such tool."""
    if shutil.which(PROGRAM) is None:
        raise Unavailable(
            f"{PROGRAM} is not on the PATH. Build librdkafka's source (./configure && make), and add its examples/."
        )
    usage = subprocess.run([PROGRAM], capture_output=True, text=True, check=False).stderr
    return str(re.findall(r"librdkafka version (\S+)", usage)[0])


def librdkafka(bench: Bench) -> Iterator[Row]:
    version()
    system = System(bench.stack.enter_context(Broker(bench.directory / "broker", QUICK_DELETION)), tools.ours)

    # Reading first warms up the broker for the producers.
    for label, configs in READ.items():
        yield speeds(f"Consumer throughput, {label}", _read(bench, system, configs))._replace(table=Table.LIBRDKAFKA)
    for label, configs in WRITTEN.items():
        yield speeds(f"Producer throughput, {label}", _written(bench, system, configs))._replace(table=Table.LIBRDKAFKA)


def _read(bench: Bench, system: System, configs: Configs) -> tuple[list[Measurement], list[Measurement]]:
    """Measure both tools reading the same topic, which is written with these configs."""
    records = max(MIN_READ_RECORDS, bench.records(READ_RECORDS))
    with system.topic(ONE_PARTITION) as topic:
        tools.produce(tools.ours, system.bootstrap, topic, records, configs)
        level(0)
        ours = partial(tools.consume_steadily, tools.ours, system.bootstrap, topic, records)
        theirs = partial(_run, system.bootstrap, topic, records, CONSUMER_CONFIGS, "-C", "-o", "beginning")
        return in_turn(bench.rounds, partial(system.measure, ours), partial(system.measure, theirs))


def _written(bench: Bench, system: System, configs: Configs) -> tuple[list[Measurement], list[Measurement]]:
    records = max(MIN_WRITTEN_RECORDS, bench.records(WRITTEN_RECORDS))
    ours = partial(write_with_perf_test, system, tools.ours, records, configs)
    theirs = partial(write_with_librdkafka, system, records, configs)
    return in_turn(bench.rounds, ours, theirs, written=records * RECORD_BYTES)


def write_with_perf_test(system: System, tool: Tool, records: int, configs: Configs) -> Measurement:
    """Produce to a new topic with the producer-perf-test of kcli or of Kafka."""
    with system.topic(ONE_PARTITION) as topic:
        result = system.measure(partial(tools.produce, tool, system.bootstrap, topic, records, configs))
    return tools.with_backlog(result, records)


def write_with_librdkafka(system: System, records: int, configs: Configs) -> Measurement:
    """Produce to a new topic with librdkafka's tool."""
    with system.topic(ONE_PARTITION) as topic:
        return system.measure(partial(_run, system.bootstrap, topic, records, configs, "-P", "-s", str(RECORD_BYTES)))


def _run(bootstrap: str, topic: str, records: int, configs: Configs, *options: str) -> Measurement:
    """Run librdkafka's tool, and take its rate from the reports after the warm-up."""
    properties = [word for name, value in configs.items() for word in ("-X", f"{name}={value}")]
    place = ("-b", bootstrap, "-t", topic, "-p", "0")
    text, cpu_s = output([PROGRAM, *options, *place, "-c", str(records), *_REPORTING, *properties])
    reports = [(int(count), int(elapsed_ms)) for count, elapsed_ms in _PROGRESS.findall(text)]
    first_count, first_ms = next(report for report in reports if report[0] >= records // WARMUP_SHARE)
    last_count, last_ms = reports[-1]
    assert last_count >= records, f"{last_count} of {records} records:\n{text[-2000:]}"
    assert last_count > first_count, f"{records} records are too few for a steady state"
    per_second = (last_count - first_count) / (last_ms - first_ms) * 1000
    return Measurement(per_second * RECORD_BYTES / 2**20, per_second, 0.0, cpu_s)
