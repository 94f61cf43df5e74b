"""Our client beside librdkafka's own performance tool, both on our broker: how much does the interpreter cost?

`rdkafka_performance` is an example in librdkafka's source, and must be on the PATH. Its times include its connection.
"""

import re
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from functools import partial

from tests.perf import tools
from tests.perf.bench import Bench, Row, Table, in_turn
from tests.perf.measures import output
from tests.perf.steady import ONE_PARTITION, QUICK_DELETION, System
from tests.perf.throughput import LARGE, RECORD_BYTES, speeds
from tests.perf.tools import Measurement
from tests.support.broker import Broker

PROGRAM, RECORDS = "rdkafka_performance", 1_000_000
IN_FLIGHT = "max.in.flight.requests.per.connection"

# Kafka's default, and so ours. librdkafka's is 1,000,000.
DEFAULT_IN_FLIGHT = 5
SMALL = {"acks": 1, "batch.size": 16_384, "linger.ms": 5}
SETTINGS: Mapping[str, Mapping[str, object]] = {
    "16 KB batches, 5 requests in flight": SMALL | {IN_FLIGHT: DEFAULT_IN_FLIGHT},
    "16 KB batches, 100 requests in flight": SMALL | {IN_FLIGHT: 100},
    "900 KB batches, 5 requests in flight": LARGE | {IN_FLIGHT: DEFAULT_IN_FLIGHT},
}
# Both check every CRC. By default librdkafka stops fetching for a second whenever its queue is full.
READING = {"check.crcs": "true", "fetch.queue.backoff.ms": 1}
_RATE = re.compile(r"^% (\d+) messages .* in \d+ms: (\d+) msgs/s", re.MULTILINE)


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
    system = System(bench.stack.enter_context(Broker(bench.folder / "broker", QUICK_DELETION)), tools.ours)
    count, bootstrap = bench.records(RECORDS), system.bootstrap

    def ours(settings: Mapping[str, object]) -> tuple[Measurement, Measurement]:
        with system.topic(ONE_PARTITION) as name:
            written = tools.produce(tools.ours, bootstrap, name, count, settings)
            return written, tools.consume(tools.ours, bootstrap, name, count)

    def theirs(settings: Mapping[str, object]) -> tuple[Measurement, Measurement]:
        with system.topic(ONE_PARTITION) as name:
            place = ("-b", bootstrap, "-t", name, "-p", "0")
            written = _run(count, settings, "-P", *place, "-s", str(RECORD_BYTES), "-a", str(settings["acks"]))
            return written, _run(count, READING, "-C", *place, "-o", "beginning")

    for what, settings in SETTINGS.items():
        sides = partial(ours, settings), partial(theirs, settings)
        our_runs, their_runs = in_turn(bench.rounds, *sides, written=count * RECORD_BYTES)
        written, read = zip(zip(*our_runs, strict=True), zip(*their_runs, strict=True), strict=True)
        yield speeds(f"written, {what}", written)._replace(table=Table.LIBRDKAFKA)
        if settings[IN_FLIGHT] == DEFAULT_IN_FLIGHT:
            yield speeds(f"read, {what.partition(',')[0]}", read)._replace(table=Table.LIBRDKAFKA)


def _run(count: int, settings: Mapping[str, object], *arguments: str) -> Measurement:
    properties = [word for name, value in settings.items() for word in ("-X", f"{name}={value}")]
    text, cpu_s = output([PROGRAM, *arguments, "-c", str(count), *properties])
    records, per_second = map(int, _RATE.findall(text)[-1])

    # A consumer also gets the record that has shown the topic to be ready.
    assert records >= count, text[-2000:]
    return Measurement(per_second * RECORD_BYTES / 2**20, per_second, 0.0, cpu_s)
