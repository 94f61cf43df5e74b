"""kcli's client compared with librdkafka's performance tool, both on kcli's broker, to show the interpreter's cost.

`rdkafka_performance` is an example in librdkafka's source, and must be on the PATH. For both tools the first third of
the records is excluded, and with it startup and connection time.
"""

import re
import shutil
import subprocess
from collections.abc import Iterator
from functools import partial

from benchmarks.support import perf_tools
from benchmarks.support.loads import (
    BATCHES,
    MIN_READ_RECORDS,
    RECORD_BYTES,
    Configs,
    produce_to_new_topic,
    throughput_row,
    topic,
)
from benchmarks.support.measures import level, output
from benchmarks.support.perf_tools import WARMUP_SHARE, Measurement
from benchmarks.support.rounds import Bench, Row, Table, Unavailable, in_turn

PROGRAM = "rdkafka_performance"
WRITTEN_RECORDS, READ_RECORDS = 250_000, 500_000
# Even at a small scale, a producer must run for several reporting intervals.
MIN_WRITTEN_RECORDS = 100_000
# Kafka's defaults, which librdkafka does not share.
ACKS_1: Configs = {**BATCHES["16 KB batches"], "max.in.flight.requests.per.connection": 5}
WRITTEN = {"`acks=1`": ACKS_1, "idempotence": {**ACKS_1, "acks": "all", "enable.idempotence": "true"}}

# Both check every CRC. By default librdkafka stops fetching for a second whenever its queue is full.
CONSUMER_CONFIGS: Configs = {"check.crcs": "true", "fetch.queue.backoff.ms": 1}

# The tool reports its progress every 10 ms. Without -T 0, it would also collect all its statistics that often.
_REPORTING = ("-i", "10", "-T", "0")
_PROGRESS = re.compile(r"(\d+) (?:delivered \(.*\)|messages \(.*\) consumed) in (\d+)ms")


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
    # Reading first warms up the broker for the producers.
    for label, configs in BATCHES.items():
        yield throughput_row(f"Consumer throughput, {label}", Table.LIBRDKAFKA, *_consume(bench, configs))
    for label, configs in WRITTEN.items():
        yield throughput_row(f"Producer throughput, {label}", Table.LIBRDKAFKA, *_produce(bench, configs))


def _consume(bench: Bench, configs: Configs) -> tuple[list[Measurement], list[Measurement]]:
    """Measure both tools reading the same topic, which is written with these configs."""
    with topic(bench.ours) as name:
        source = bench.ours.bootstrap, name, max(MIN_READ_RECORDS, bench.records(READ_RECORDS))
        perf_tools.produce(perf_tools.ours, *source, configs)
        level(0)
        theirs = partial(_run, *source, CONSUMER_CONFIGS, "-C", "-o", "beginning")
        return in_turn(bench.rounds, partial(perf_tools.consume_steadily, perf_tools.ours, *source), theirs)


def _produce(bench: Bench, configs: Configs) -> tuple[list[Measurement], list[Measurement]]:
    records = max(MIN_WRITTEN_RECORDS, bench.records(WRITTEN_RECORDS))

    def theirs() -> Measurement:
        with topic(bench.ours) as name:
            return _run(bench.ours.bootstrap, name, records, configs, "-P", "-s", str(RECORD_BYTES))

    ours = partial(produce_to_new_topic, perf_tools.ours, bench.ours, records, configs)
    return in_turn(bench.rounds, ours, theirs, written=records * RECORD_BYTES)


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
