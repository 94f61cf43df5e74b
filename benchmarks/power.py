"""A cluster-wide crash: the time until every partition has all its replicas in sync again.

All nodes are killed at once, with 20,000 partitions that hold records; unsynced data stays in the page cache. The wait
is capped at MOST_S; the table then notes that the real time and CPU cost are higher.
"""

from collections.abc import Iterator
from functools import partial
from time import perf_counter
from typing import NamedTuple

import confluent_kafka

from benchmarks.bench import Bench, Row, each, in_turn
from benchmarks.measures import cpu_s
from benchmarks.stock import StockKafka
from benchmarks.trio import Trio
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node

TOPICS, PARTITIONS = 200, 100
MOST_S = 180


class Back(NamedTuple):
    """The time and CPU that recovery took. `whole` is whether all replicas were in sync before the timeout."""

    seconds: float
    cpu_s: float
    whole: bool


def power(bench: Bench) -> Iterator[Row]:
    """Measure each system once, because creating these partitions takes minutes."""
    topics = [f"cut-{number:03}" for number in range(max(1, int(TOPICS * bench.scale)))]
    results = in_turn(1, *(partial(_cut, bench, kind, topics) for kind in (Broker, StockKafka)))
    label = f"{len(topics) * PARTITIONS:,} written partitions, all nodes killed"
    late = [who for who, (back,) in zip(("ours", "Kafka's"), results, strict=True) if not back.whole]
    note = f"{' and '.join(late)}: not in sync by then" if late else ""
    yield Row(f"{label}: in sync", "s", each(results, lambda back: back.seconds), note=note)
    yield Row("  CPU of the three", "s", each(results, lambda back: back.cpu_s), note=note)


def _cut(bench: Bench, kind: type[Node], topics: list[str]) -> Back:
    with Trio(kind, bench.directory / kind.__name__) as trio:
        trio.create(topics, PARTITIONS)
        _is_whole(trio, len(topics))
        _write(trio.bootstrap, topics)
        for node in trio.nodes:
            node.kill()
        started = perf_counter()
        for node in trio.nodes:
            node.launch()
        is_recovered = _is_whole(trio, len(topics))
        return Back(perf_counter() - started, sum(cpu_s(node.pid) for node in trio.nodes), is_recovered)


def _is_whole(trio: Trio, topics: int) -> bool:
    """Wait until all replicas are in sync; return False on timeout."""
    try:
        trio.wait_in_sync(topics * PARTITIONS, seconds=MOST_S)
    except TimeoutError:
        return False
    return True


def _write(bootstrap: str, topics: list[str]) -> None:
    """Produce one record to each partition."""
    failed: list[object] = []
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "acks": "all", "linger.ms": 100})
    for topic in topics:
        for partition in range(PARTITIONS):
            producer.produce(topic, b"x" * 100, partition=partition, on_delivery=lambda e, _: e and failed.append(e))
        producer.poll(0)
    producer.flush()
    assert not failed, failed[0]
