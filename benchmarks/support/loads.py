"""The topics and producer runs that the benchmarks of throughput share."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from benchmarks.support import perf_tools
from benchmarks.support.measures import WAIT_S
from benchmarks.support.perf_tools import Measurement, Tool
from benchmarks.support.rounds import Row, Table, figures_of
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, librdkafka_admin, produce

Configs = Mapping[str, object]

RECORD_BYTES = 1000
# A consumer's run must span several reporting intervals, even at a small scale.
MIN_READ_RECORDS = 200_000
DEFAULTS: Configs = {"acks": "all"}
BATCHES: Mapping[str, Configs] = {
    "16 KB batches": {"acks": 1, "batch.size": 16_384, "linger.ms": 5},
    "900 KB batches": {"acks": 1, "batch.size": 900_000, "linger.ms": 10},
}


@contextmanager
def topic(node: Node, partitions: int = 1, replicas: int = 1) -> Iterator[str]:
    """Create a topic. After its use, delete it and wait for its files, so that the next run has the disk to itself."""
    name = create_topic(node.bootstrap, partitions=partitions, replicas=replicas)
    # Kafka's leaders need up to a second for a new topic, and a warm tool would start sooner.
    for partition in range(partitions):
        assert not produce(node.bootstrap, name, [b"ready"], partition=partition).errors
    yield name
    # Keep a reference, or the client is destroyed before its response arrives.
    admin = librdkafka_admin(node.bootstrap)
    admin.delete_topics([name])[name].result(WAIT_S)
    until(lambda: not any(node.data.glob(f"{name}-*")), WAIT_S, f"the deletion of {name}")


def produce_to_new_topic(
    tool: Tool,
    node: Node,
    records: int,
    configs: Configs = DEFAULTS,
    partitions: int = 1,
    size: int = RECORD_BYTES,
    *,
    replicas: int = 1,
) -> Measurement:
    with topic(node, partitions, replicas) as name:
        result = perf_tools.produce(tool, node.bootstrap, name, records, configs, payload=("--record-size", str(size)))
    return perf_tools.with_backlog(result, records)


def throughput_row(what: str, table: Table, ours: Sequence[Measurement], theirs: Sequence[Measurement]) -> Row:
    figures = figures_of((ours, theirs), lambda run: run.mb_per_s)
    return Row(what, "MB/s", figures, more_is_better=True, table=table)
