"""The CPU time of warm brokers under application loads. All brokers get the same requests from Kafka's Java clients."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

from benchmarks.applications import Applications, Load
from benchmarks.support.cpu_time import CpuTime, compare, measuring
from benchmarks.support.rounds import Bench, Row, Table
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
    for case in CASES:
        yield measure(bench, applications, case, Table.BROKER_CPU, ([bench.ours], [bench.theirs]))


def measure(
    bench: Bench, applications: Applications, case: Case, table: Table, clusters: Sequence[Sequence[Node]]
) -> Row:
    """Compare the CPU time of two clusters, each of whose nodes has a replica of every partition."""
    load = case.load
    flushes = max(MIN_FLUSHES, int(case.flushes * bench.scale))
    with ExitStack() as stack:
        sides = []
        for nodes in clusters:
            bootstrap = nodes[0].bootstrap
            # The topic is not deleted, as that would add work to the next row.
            topic = create_topic(
                bootstrap, partitions=load.partitions, replicas=len(nodes), cleanup_policy=load.cleanup_policy
            )
            produce = stack.enter_context(applications.running(bootstrap, topic, load, flushes))
            sides.append(partial(_cpu_time, nodes, produce))
        return compare(bench, case.name, table, sides, units=flushes, jvms=len(clusters[-1]))


def _cpu_time(nodes: Sequence[Node], produce: Callable[[], object]) -> CpuTime:
    with measuring(*(node.pid for node in nodes)) as cpu_time:
        produce()
    return cpu_time
