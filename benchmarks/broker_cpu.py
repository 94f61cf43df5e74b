"""The CPU time of warm brokers under application loads. All brokers get the same requests from Kafka's Java clients."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

from benchmarks.applications import Applications, Load
from benchmarks.bench import Bench, Row, Table
from benchmarks.builds import COMPILED_KCLI, CompiledBroker
from benchmarks.cpu_time import CpuTime, Side, compare, measuring
from benchmarks.stock import StockKafka
from benchmarks.trio import Trio
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic

MIN_FLUSHES = 5


class Case(NamedTuple):
    """A row of the table. A run has `flushes` flushes, which take about a second."""

    name: str
    load: Load
    flushes: int


ONE_BROKER = [
    Case("70 records without keys, 1 partition", Load(partitions=1, records=70, keys=0), flushes=3_000),
    Case("100 keyed records, 12 partitions", Load(partitions=12, records=100), flushes=1_500),
    Case("100 keyed records, 100 partitions", Load(partitions=100, records=100), flushes=500),
    Case(
        "600 keyed records, 12 partitions of a compacted topic",
        Load(partitions=12, records=600, cleanup_policy="compact"),
        flushes=400,
    ),
    Case(
        "20 keyed records, 1,000 partitions, tailed by a group of 3 consumers",
        Load(partitions=1_000, records=20, members=3),
        flushes=150,
    ),
]
THREE_BROKERS = [
    Case("100 keyed records, 12 partitions", Load(partitions=12, records=100), flushes=300),
    Case("100 keyed records, 100 partitions", Load(partitions=100, records=100), flushes=120),
]


def single(bench: Bench) -> Iterator[Row]:
    brokers = {side: bench.stack.enter_context(kind(bench.directory / side.name)) for side, kind in _kinds().items()}
    yield from _rows(bench, "1 broker", brokers, ONE_BROKER)


def cluster(bench: Bench) -> Iterator[Row]:
    trios = {
        side: bench.stack.enter_context(Trio(kind, bench.directory / side.name)) for side, kind in _kinds().items()
    }
    yield from _rows(bench, "3 brokers", trios, THREE_BROKERS)


def _kinds() -> dict[Side, type[Node]]:
    compiled = {Side.COMPILED_BUILD: CompiledBroker} if COMPILED_KCLI.exists() else {}
    return {Side.DEFAULT_BUILD: Broker, **compiled, Side.KAFKA: StockKafka}


def _rows(bench: Bench, size: str, clusters: Mapping[Side, Node | Trio], cases: Sequence[Case]) -> Iterator[Row]:
    applications = Applications(bench)
    for case in cases:
        flushes = max(MIN_FLUSHES, int(case.flushes * bench.scale))
        with ExitStack() as stack:
            sides = {}
            for side, brokers in clusters.items():
                topic = _create_topic(brokers, case.load)
                produce = stack.enter_context(applications.running(brokers.bootstrap, topic, case.load, flushes))
                sides[side] = partial(_cpu_time, _nodes(brokers), produce)
            row = compare(bench, f"{size}, {case.name}", Table.BROKER_CPU, sides, units=flushes)
        yield row


def _nodes(brokers: Node | Trio) -> Sequence[Node]:
    return brokers.nodes if isinstance(brokers, Trio) else [brokers]


def _create_topic(brokers: Node | Trio, load: Load) -> str:
    """Create a topic with a replica on each broker. It is not deleted, as that would add work to the next row."""
    replicas = len(_nodes(brokers))
    topic = create_topic(
        brokers.bootstrap, partitions=load.partitions, replicas=replicas, cleanup_policy=load.cleanup_policy
    )
    if isinstance(brokers, Trio):
        brokers.wait_in_sync(load.partitions, [topic])
    return topic


def _cpu_time(nodes: Sequence[Node], produce: Callable[[], object]) -> CpuTime:
    with measuring(*(node.pid for node in nodes)) as cpu_time:
        produce()
    return cpu_time
