"""python -m benchmarks.calibration: check that producer-perf-test reports the same figures as Kafka's tool.

Meanwhile, known_link.py checks each benchmark against a link's delay and bandwidth.

Both tools produce to a kcli broker behind a proxy that delays all data. With five requests in flight, the round trip
then limits the throughput, and the CPUs do not. The case is a round trip of 80 ms with the default linger.ms, slowed
down ten times so that other work on the machine hardly matters. Kafka's tool first measures the capacity.
"""

import argparse
import sys
import tempfile
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

from benchmarks import known_link
from benchmarks.parts import say
from benchmarks.support import perf_tools
from benchmarks.support.perf_tools import Measurement, Tool
from benchmarks.support.stock_kafka import WarmTools
from tests.support.apache_kafka import kafka
from tests.support.servers.broker import Broker
from tests.support.servers.link import Link
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic

ROUND_TRIP_S = 0.8
LINGER_MS = 50
SHARES = (0.1, 0.5, 0.8, 0.95)
TOLERANCE = 0.2
MEASURED_ROUND_TRIPS = 60
# Records that are due while a tool connects form a backlog, which only the unused capacity drains.
CONNECTING_ROUND_TRIPS = 14
# For each partition: five requests of 16 uncompressed records.
RECORDS_IN_FLIGHT = 80
BUFFER_BYTES = 256 << 10  # for each partition, so that a run without a limit queues little
KEYS = ("--key-distribution", "random", "--record-key-range", "100000")


class Load(NamedTuple):
    name: str
    codec: str
    partitions: int = 1
    options: Sequence[str] = ()


LOADS = (
    Load("no keys", "none"),
    Load("no keys, zstd", "zstd"),
    Load("keys", "none", 3, KEYS),
    Load("keys, zstd", "zstd", 3, KEYS),
)


class Figures(NamedTuple):
    median_ms: float
    stored_bytes: float  # for each record


class Comparison(NamedTuple):
    case: str
    ours: Figures
    theirs: Figures

    @property
    def agrees(self) -> bool:
        return all(abs(ours / theirs - 1) <= TOLERANCE for ours, theirs in zip(self.ours, self.theirs, strict=True))

    def __str__(self) -> str:
        cells = [
            f"{ours:8.0f} {theirs:6.0f} {ours / theirs - 1:+5.0%}"
            for ours, theirs in zip(self.ours, self.theirs, strict=True)
        ]
        return f"{self.case:40}{''.join(cells)}{'' if self.agrees else '  differs'}"


class Producer:
    """One tool with its own topic. Kafka's producer learns how well a topic compresses, so all runs share it."""

    def __init__(self, tool: Tool, node: Node, address: str, load: Load) -> None:
        self._tool = tool
        self._node = node
        self._address = address
        self._load = load
        self._topic = create_topic(node.bootstrap, partitions=load.partitions)

    def capacity(self, round_trips: int) -> float:
        """Return the records per second of a run without a limit."""
        records = 2 * round_trips * RECORDS_IN_FLIGHT * self._load.partitions
        result = self._produce(records, {"buffer.memory": BUFFER_BYTES * self._load.partitions})
        return perf_tools.with_backlog(result, records).records_per_s

    def measure(self, capacity: float, share: float, round_trips: int) -> Figures:
        throughput = round(capacity * share)
        warmup = round(throughput * ROUND_TRIP_S * CONNECTING_ROUND_TRIPS / (1 - share))
        records = warmup + round(throughput * ROUND_TRIP_S * round_trips)
        bytes_before = self._stored_bytes()
        result = self._produce(records, {}, throughput=throughput, warmup=warmup)
        return Figures(result.median_ms, (self._stored_bytes() - bytes_before) / records)

    def _produce(self, records: int, configs: dict[str, object], **pace: int) -> Measurement:
        configs = configs | {"linger.ms": LINGER_MS, "compression.type": self._load.codec}
        payload = ("--record-size", "1000", *self._load.options)
        return perf_tools.produce(self._tool, self._address, self._topic, records, configs, payload=payload, **pace)

    def _stored_bytes(self) -> int:
        return sum(path.stat().st_size for path in self._node.data.glob(f"{self._topic}-*/*.log"))


def calibrate(node: Node, address: str, shares: Sequence[float], round_trips: int, load: Load) -> list[Comparison]:
    """Run both tools side by side, at each share of the capacity."""
    comparisons = []
    with closing(WarmTools()) as jvm, ThreadPoolExecutor() as pool:
        ours, theirs = (Producer(tool, node, address, load) for tool in (perf_tools.ours, jvm))
        capacity = theirs.capacity(round_trips)
        for share in shares:
            runs = [pool.submit(producer.measure, capacity, share, round_trips) for producer in (ours, theirs)]
            case = f"{load.name}, {share:.0%} of {capacity:.0f} records/s"
            comparisons.append(Comparison(case, *(run.result() for run in runs)))
            say(str(comparisons[-1]))
    return comparisons


@contextmanager
def distant_broker(directory: Path) -> Iterator[tuple[Node, str]]:
    """Start a broker with a second listener behind the delay, and yield it with the address of that listener."""
    node = Broker(directory)
    with Link(ROUND_TRIP_S) as link:
        address = link.add_listener(node)
        with node:
            yield node, address


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.calibration", description=__doc__)
    parser.add_argument("--smoke", action="store_true", help="Run one short case, or none without Java.")
    is_smoke = parser.parse_args().smoke
    try:
        kafka.libs()
    except kafka.Unavailable as error:
        say(str(error))
        return 0 if is_smoke else 1
    loads, shares, round_trips = (LOADS[-1:], SHARES[:1], 8) if is_smoke else (LOADS, SHARES, MEASURED_ROUND_TRIPS)
    say(f"{'kcli, Kafka, difference':40}{'median latency, ms':>21}{'bytes of a record':>21}")
    with (
        tempfile.TemporaryDirectory() as directory,
        distant_broker(Path(directory)) as (node, address),
        ThreadPoolExecutor() as pool,
    ):
        matches_link = pool.submit(known_link.calibrate, known_link.CASES[:1] if is_smoke else known_link.CASES)
        by_load = [*pool.map(partial(calibrate, node, address, shares, round_trips), loads)]
    matches_kafka = all(comparison.agrees for comparisons in by_load for comparison in comparisons)
    return 0 if matches_kafka and matches_link.result() else 1


if __name__ == "__main__":
    sys.exit(main())
