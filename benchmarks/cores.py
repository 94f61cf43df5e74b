"""One, two and four of our brokers compared with one of Apache Kafka on the same cores: 10 producers, 10 consumers.

Each of our brokers uses one core. The clients run concurrently and share the cores with the brokers; the result is the
sum of their rates. The clients are kcli's for both systems, except in the last row, where each system uses its own
consumers.
"""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks import tools
from benchmarks.bench import AT_ONCE, Bench, Row, in_turn
from benchmarks.measures import cpu_s
from benchmarks.throughput import LARGE, RECORD_BYTES, speeds, topic
from benchmarks.tools import Command, Measurement
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import Node

CLIENTS, PARTITIONS, RECORDS = 10, 12, 2_000_000
BROKERS = (1, 2, 4)
PATIENT = ("--timeout", "120000")  # ten JVMs on two cores may need more than the default of 10 s to join


def cores(bench: Bench) -> Iterator[Row]:
    count = bench.records(RECORDS) // CLIENTS
    for brokers in BROKERS:
        with (
            TemporaryDirectory(dir=bench.directory) as directory,
            Cluster(Path(directory), brokers=brokers, properties=AT_ONCE) as cluster,
        ):
            sides = (partial(_shared, node, count) for node in (cluster, bench.theirs))
            ours, theirs = in_turn(bench.rounds, *sides, written=count * CLIENTS * RECORD_BYTES)
        for at, what in enumerate((f"{CLIENTS} producers", f"{CLIENTS} consumers")):
            rates = [run[at] for run in ours], [run[at] for run in theirs]
            yield speeds(f"{what}, {brokers} broker(s) of ours beside one", rates)
    sides = (partial(_read_by, *side, count) for side in ((tools.ours, bench.ours), (tools.theirs, bench.theirs)))
    runs = in_turn(bench.rounds, *sides, written=count * CLIENTS * RECORD_BYTES)
    yield speeds(f"{CLIENTS} consumers, each system's own, on one broker", runs)


def _read_by(tool: Command, node: Node, count: int) -> Measurement:
    """Measure concurrent consumers of `tool`, each of which reads and decodes all records."""
    with topic(node, PARTITIONS) as name:
        tools.produce(tools.ours, node.bootstrap, name, count * CLIENTS, LARGE)
        return _at_once(node, lambda: tools.consume(tool, node.bootstrap, name, count * CLIENTS, PATIENT))


def _shared(node: Node | Cluster, count: int) -> tuple[Measurement, Measurement]:
    """All clients write `count` records each, then each reads all records."""
    with topic(node, PARTITIONS) as name:
        written = _at_once(node, lambda: tools.produce(tools.ours, node.bootstrap, name, count, LARGE))
        return written, _at_once(
            node, lambda: tools.consume(tools.ours, node.bootstrap, name, count * CLIENTS, tools.COUNT_ONLY)
        )


def _at_once(system: Node | Cluster, run: Callable[[], Measurement]) -> Measurement:
    """Run all clients concurrently, and return their summed measurement with the brokers' CPU time."""
    pids = [node.pid for node in system.nodes] if isinstance(system, Cluster) else [system.pid]
    start_s = sum(map(cpu_s, pids))
    with ThreadPoolExecutor(CLIENTS) as clients:
        results = [future.result() for future in [clients.submit(run) for _ in range(CLIENTS)]]
    return Measurement(
        sum(result.mb_per_s for result in results),
        sum(result.records_per_s for result in results),
        max(result.p99_ms for result in results),
        sum(result.cpu_s for result in results),
        sum(map(cpu_s, pids)) - start_s,
    )
