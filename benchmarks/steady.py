"""Throughput and latency in a steady state, on warm systems of one broker and of three.

Both systems run side by side. Brokers are compared under Kafka's tools, and tools on Kafka's broker.

All producers have Kafka's defaults: acks=all, idempotence, batches of 16 KB.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from functools import partial
from typing import NamedTuple

from benchmarks import tools
from benchmarks.bench import Bench, Row, Table, each, in_turn, in_turns
from benchmarks.measures import MB, WAIT_S, cpu_s, level, resident_mb
from benchmarks.stock import StockKafka, WarmTools
from benchmarks.throughput import speeds, topic
from benchmarks.tools import Measurement, Tool
from benchmarks.trio import Trio
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import produce

RUN_S, WARM_UPS = 3, 2

# A shorter run would hardly outlast the 32 MB that a producer buffers.
MIN_RUN_BYTES = 100 * MB

# The most that a run may write to all replicas together. With more, the disk would be the bottleneck.
MAX_RUN_BYTES = 3_000 * MB
READ_BYTES = 2_000 * MB
PACE, PACED_S = 3_000, 5

# A consumer run must span several reporting intervals, even at a small scale.
MIN_READ_RECORDS = 200_000
DEFAULTS: Mapping[str, object] = {"acks": "all"}
QUICK_DELETION = {"log.segment.delete.delay.ms": "100", "log.initial.task.delay.ms": "100"}


class Load(NamedTuple):
    name: str
    partitions: int
    record_bytes: int


ONE_PARTITION = Load("1 partition, 1 KB records", 1, 1_000)
MANY_PARTITIONS = Load("12 partitions, 200-byte records", 12, 200)


class System:
    """The running nodes of one kind, and the tools that come with them. Its topics have a replica on each node."""

    def __init__(self, cluster: Node | Trio, tool: Tool) -> None:
        self._cluster, self.bootstrap, self.tool = cluster, cluster.bootstrap, tool
        self.nodes: Sequence[Node] = cluster.nodes if isinstance(cluster, Trio) else [cluster]

    @contextmanager
    def topic(self, load: Load) -> Iterator[str]:
        """Create a topic, and after use wait until its files are deleted.

        The next run then need not wait for the disk.
        """
        with topic(self._cluster, load.partitions, len(self.nodes)) as name:
            if isinstance(self._cluster, Trio):
                self._cluster.wait_in_sync(load.partitions, [name])

            # Kafka's leaders and followers need up to a second for a new topic, and a warm tool would start sooner.
            for partition in range(load.partitions):
                assert not produce(self.bootstrap, name, [b"ready"], partition=partition).errors
            yield name
        until(lambda: not any(any(node.data.glob(f"{name}-*")) for node in self.nodes), WAIT_S, f"the end of {name}")

    def measure(self, run: Callable[[], Measurement]) -> Measurement:
        """Run a tool, and add the CPU time of the nodes to its result."""
        start_s = sum(cpu_s(node.pid) for node in self.nodes)
        return run()._replace(broker_s=sum(cpu_s(node.pid) for node in self.nodes) - start_s)


class Writer:
    """One tool that writes one load to one system. The rate of each run decides how many records the next one has."""

    def __init__(self, bench: Bench, tool: Tool, system: System, load: Load) -> None:
        self._bench, self._tool, self._system, self._load = bench, tool, system, load
        self._stored_bytes = load.record_bytes * len(system.nodes)
        self._records = self._min_records = bench.records(MIN_RUN_BYTES // load.record_bytes)

    def warm_up(self) -> None:
        self._write()

    def measure(self) -> Measurement:
        records = self._records
        level(records * self._stored_bytes)
        return tools.with_backlog(self._write(), records)

    def _write(self) -> Measurement:
        system, payload = self._system, ("--record-size", str(self._load.record_bytes))
        with system.topic(self._load) as name:
            run = partial(tools.produce, self._tool, system.bootstrap, name, self._records, DEFAULTS, payload=payload)
            result = system.measure(run)
        records = self._bench.records(min(int(result.records_per_s * RUN_S), MAX_RUN_BYTES // self._stored_bytes))
        self._records = max(records, self._min_records)
        return result


class Pairing(NamedTuple):
    """A combination of one system's tool with one system's brokers."""

    tool_kind: type[Node]
    kind: type[Node]


ALL_KAFKAS = Pairing(tool_kind=StockKafka, kind=StockKafka)
# Each of these is compared with Kafka's tool on Kafka's broker.
PAIRINGS = {
    Table.BROKER: Pairing(tool_kind=StockKafka, kind=Broker),
    Table.TOOLS: Pairing(tool_kind=Broker, kind=StockKafka),
}
Systems = Mapping[type[Node], System]


def single(bench: Bench) -> Iterator[Row]:
    systems = _start(bench, lambda kind: kind(bench.directory / kind.__name__, QUICK_DELETION))
    first_row, *other_rows = _written(bench, "1 broker", systems, [ONE_PARTITION, MANY_PARTITIONS])
    yield first_row._replace(headline="Throughput of 1 broker under Kafka's producer: 1 partition, 1 KB records")
    yield from other_rows
    yield from _read(bench, "1 broker", systems)
    yield _latency(bench, "1 broker", systems)
    ours, theirs = ([resident_mb(system.nodes[0].pid)] for system in systems.values())
    what = "Memory of a broker after the throughput tests"
    yield Row(what, "MB", (ours, theirs), table=Table.BROKER, headline=what)


def cluster(bench: Bench) -> Iterator[Row]:
    systems = _start(bench, lambda kind: Trio(kind, bench.directory / kind.__name__, QUICK_DELETION))
    yield from _written(bench, "3 brokers", systems, [ONE_PARTITION])
    yield _latency(bench, "3 brokers", systems)


def _start(bench: Bench, new_cluster: Callable[[type[Node]], Node | Trio]) -> Systems:
    tools_by_kind = {Broker: tools.ours, StockKafka: bench.stack.enter_context(closing(WarmTools()))}
    return {kind: System(bench.stack.enter_context(new_cluster(kind)), tool) for kind, tool in tools_by_kind.items()}


def _written(bench: Bench, size: str, systems: Systems, loads: Sequence[Load]) -> Iterator[Row]:
    """Warm the systems up with all loads, then measure each load with Kafka's tool."""
    tool = systems[StockKafka].tool
    writers = {(load, kind): Writer(bench, tool, system, load) for load in loads for kind, system in systems.items()}

    # The first runs are short. Kafka's tool then loads both systems for whole runs.
    for writer in [*writers.values()] * (1 + WARM_UPS):
        writer.warm_up()
    runs = in_turns(bench.rounds, {key: writer.measure for key, writer in writers.items()})
    for load in loads:
        what = f"Producer throughput, {size}, {load.name}"
        yield _rate(what, Table.BROKER, runs[load, Broker], runs[load, StockKafka])


def _read(bench: Bench, size: str, systems: Systems) -> Iterator[Row]:
    load = ONE_PARTITION
    records = max(MIN_READ_RECORDS, bench.records(READ_BYTES // load.record_bytes))
    with systems[Broker].topic(load) as our_topic, systems[StockKafka].topic(load) as kafkas_topic:
        topics = {Broker: our_topic, StockKafka: kafkas_topic}

        def read(tool_kind: type[Node], kind: type[Node]) -> Measurement:
            tool, system = systems[tool_kind].tool, systems[kind]
            return system.measure(partial(tools.consume_steadily, tool, system.bootstrap, topics[kind], records))

        for kind, system in systems.items():
            tools.produce(tools.ours, system.bootstrap, topics[kind], records, DEFAULTS)
            read(StockKafka, kind)
        level(0)
        pairings = (*PAIRINGS.values(), ALL_KAFKAS)
        runs = in_turns(bench.rounds, {pairing: partial(read, *pairing) for pairing in pairings})
    for table, pairing in PAIRINGS.items():
        yield _rate(f"Consumer throughput, {size}, {load.name}", table, runs[pairing], runs[ALL_KAFKAS])


def _rate(what: str, table: Table, ours: Sequence[Measurement], theirs: Sequence[Measurement]) -> Row:
    return speeds(what, (ours, theirs))._replace(table=table)


def _latency(bench: Bench, size: str, systems: Systems) -> Row:
    records, tool = bench.records(PACE * PACED_S), systems[StockKafka].tool

    def paced(system: System) -> Measurement:
        with system.topic(ONE_PARTITION) as name:
            return tools.produce(tool, system.bootstrap, name, records, DEFAULTS, throughput=PACE)

    runs = in_turn(bench.rounds, *(partial(paced, system) for system in systems.values()))

    # Kafka's tool prints whole milliseconds.
    p99_ms = each(runs, lambda run: max(run.p99_ms, 1.0))
    return Row(f"p99 produce latency, {size}, {PACE:,} records/s", "ms", p99_ms, table=Table.BROKER)
