"""The CPU time of warm brokers under application loads. All brokers get the same requests from Kafka's Java clients."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

from benchmarks.applications import Applications, Load
from benchmarks.bench import Bench, Row, Table
from benchmarks.cpu_time import CpuTime, Side, compare, measuring
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic

MIN_FLUSHES = 5


class Case(NamedTuple):
    """A row of the table. A run has `flushes` flushes, which take about a second."""

    name: str
    load: Load
    flushes: int


CASES = [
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


def brokers(bench: Bench) -> Iterator[Row]:
    applications = Applications(bench)
    for name, load, full_flushes in CASES:
        flushes = max(MIN_FLUSHES, int(full_flushes * bench.scale))
        with ExitStack() as stack:
            sides = {}
            for side, node in {Side.KCLI: bench.ours, Side.KAFKA: bench.theirs}.items():
                # The topic is not deleted, as that would add work to the next row.
                topic = create_topic(node.bootstrap, partitions=load.partitions, cleanup_policy=load.cleanup_policy)
                produce = stack.enter_context(applications.running(node.bootstrap, topic, load, flushes))
                sides[side] = partial(_cpu_time, node, produce)
            row = compare(bench, name, Table.BROKER_CPU, sides, units=flushes)
        yield row


def _cpu_time(node: Node, produce: Callable[[], object]) -> CpuTime:
    with measuring(node.pid) as cpu_time:
        produce()
    return cpu_time
