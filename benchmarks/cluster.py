"""Compares three of our nodes with three of Apache Kafka's.

Measures startup time, how long writes stall when a leader dies or stops, throughput with replication, and the cost of
10,000 partitions.
"""

import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from time import perf_counter

import confluent_kafka

from benchmarks.bench import Bench, Row, in_turn
from benchmarks.measures import MB, process, produce, resident_mb
from benchmarks.stock import StockKafka
from benchmarks.throughput import RECORD_BYTES
from benchmarks.trio import NODES, WAIT_S, Trio
from tests.support.apache_kafka import kafka
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node

KCLI = str(Path(sys.executable).with_name("kcli"))
Numbers = Mapping[Trio, Iterator[int]]
KINDS: tuple[type[Node], type[Node]] = (Broker, StockKafka)
TOPICS, PARTITIONS = 1_000, 10
KILLS = 5
STEP_S = 0.002  # between two records of the writer that watches for gaps
BEFORE_S, AFTER_S = 1.0, 2.0  # how long the writer runs before a node ends, and after writes have resumed
LIBRDKAFKA_RECORDS = 150_000


def trios(bench: Bench, stack: ExitStack) -> tuple[Trio, Trio]:
    """Both clusters, running at the same time; one is idle while the other is measured."""
    ours, theirs = (stack.enter_context(Trio(kind, bench.directory / kind.__name__)) for kind in KINDS)
    return ours, theirs


@contextmanager
def alone(bench: Bench, kind: type[Node], topic: str, partitions: int) -> Iterator[Trio]:
    """Run a new cluster with this topic, and no other cluster, because even an idle one takes CPU time."""
    with TemporaryDirectory(dir=bench.directory) as directory, Trio(kind, Path(directory)) as trio:
        trio.create([topic], partitions)
        trio.wait_in_sync(partitions, [topic])
        yield trio


def starting(bench: Bench) -> Iterator[Row]:
    """Measure the time from starting formatted nodes until each of them knows all three."""
    trios_of_both = [Trio(kind, bench.directory / f"start-{kind.__name__}") for kind in KINDS]
    for trio in trios_of_both:
        trio.format()

    def once(trio: Trio) -> float:
        started = perf_counter()
        trio.start()
        seconds = perf_counter() - started
        trio.stop()
        return seconds

    times = in_turn(bench.rounds, *(partial(once, trio) for trio in trios_of_both))
    yield Row("3 nodes, from nothing to ready", "s", times)


# Gaps


class Writer:
    """Writes one record after the other with acks=all, and records the time of each acknowledgement."""

    def __init__(self, bootstrap: str, topic: str) -> None:
        self._producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "acks": "all", "log_level": 0})
        self._topic = topic
        self._ending = threading.Event()
        self.acknowledged: list[float] = [perf_counter()]
        self.failed = 0
        self._thread = threading.Thread(target=self._run)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._ending.set()
        self._thread.join()

    def longest_gap(self, since: float) -> float:
        times = [time_s for time_s in self.acknowledged if time_s >= since]
        return max(after - before for before, after in pairwise(times))

    def _on_delivery(self, error: object, _: object) -> None:
        if error:
            self.failed += 1
        else:
            self.acknowledged.append(perf_counter())

    def _run(self) -> None:
        while not self._ending.wait(STEP_S):
            if len(self._producer) < 10_000:
                self._producer.produce(self._topic, b"x" * 100, on_delivery=self._on_delivery)
            self._producer.poll(0)
        self._producer.flush(WAIT_S)


def gap(trio: Trio, topic: str, end: Callable[[Node], object], number: int) -> float:
    """Apply `end` to the topic's leader, restart it, and return the longest pause between acknowledgements.

    `number` shifts the moment within a second, because librdkafka checks for missing leaders once a second.
    """
    leader = trio.leader(topic)
    writer = Writer(trio.bootstrap, topic)
    writer.start()
    _pass(BEFORE_S + number / KILLS)
    since = perf_counter()
    end(leader)
    ended = perf_counter()
    while writer.acknowledged[-1] < ended:  # a record that was sent after the end has come through
        _pass(STEP_S)
    _pass(AFTER_S)
    writer.stop()
    leader.start()
    trio.wait_in_sync(1, [topic])
    return writer.longest_gap(since - BEFORE_S / 2)


def _pass(seconds: float) -> None:
    threading.Event().wait(seconds)


def gaps(bench: Bench) -> Iterator[Row]:
    with ExitStack() as stack:
        clusters = trios(bench, stack)
        for trio in clusters:
            trio.create(["gaps"], 1, min_insync_replicas="2")
        for how, end in {"kill -9": Node.kill, "clean stop": Node.stop}.items():
            numbers = {trio: iter(range(KILLS)) for trio in clusters}

            def once(trio: Trio, end: Callable[[Node], object] = end, numbers: Numbers = numbers) -> float:
                return gap(trio, "gaps", end, next(numbers[trio]))

            gaps = in_turn(KILLS, *(partial(once, trio) for trio in clusters))
            what = f"{how} of a leader, longest gap, {{}} of {KILLS}"
            yield Row(what.format("p50"), "s", gaps)
            yield Row(what.format("max"), "s", ([max(gaps[0])], [max(gaps[1])]))


# Throughput


def librdkafka(bench: Bench) -> Iterator[Row]:
    """Measure librdkafka's produce throughput to one topic with a partition led by each node."""
    records = bench.records(LIBRDKAFKA_RECORDS)
    config = {"acks": "all", "batch.size": 16_384, "linger.ms": 5}

    def once(kind: type[Node]) -> float:
        with alone(bench, kind, "write", 3) as trio:
            seconds = produce(trio.bootstrap, "write", records, RECORD_BYTES, config, partitions=3)
        return records * RECORD_BYTES / MB / seconds

    written = records * RECORD_BYTES * NODES
    figures = in_turn(bench.rounds, *(partial(once, kind) for kind in KINDS), written=written)
    yield Row("librdkafka, rf 3, acks all, 16 KB batches", "MB/s", figures, True)


# Many partitions


WORDS = {
    "created": "created",
    "in_sync": "all in sync",
    "described": "topics --describe",
    "stopped": "clean stop",
    "returned": "its return in sync",
    "rss_mb": "a broker's memory",
}


@dataclass
class Many:
    """What 10,000 partitions cost one system, in seconds and MB."""

    created: float = 0
    in_sync: float = 0
    described: float = 0
    stopped: float = 0
    returned: float = 0
    rss_mb: float = 0


def many_of(kind: type[Node], directory: Path, describe: Callable[[Trio], list[str]], topics: int, rounds: int) -> Many:
    """Measure a cluster of this kind with `topics` topics of ten partitions each."""
    results = Many()
    with Trio(kind, directory) as trio:
        started = perf_counter()
        trio.create((f"many-{number:04}" for number in range(topics)), PARTITIONS)
        results.created = perf_counter() - started
        trio.wait_in_sync(topics * PARTITIONS)
        trio.wait_led()
        results.in_sync = perf_counter() - started
        results.described = median(process(describe(trio)).seconds for _ in range(rounds))
        results.rss_mb = max(resident_mb(node.pid) for node in trio.nodes)
        last = trio.nodes[-1]
        started = perf_counter()
        last.stop()
        results.stopped = perf_counter() - started
        started = perf_counter()
        last.launch()  # Kafka needs minutes to restart with so many partitions, and reports readiness only at the end
        trio.wait_in_sync(topics * PARTITIONS)
        results.returned = perf_counter() - started
    return results


def many(bench: Bench) -> Iterator[Row]:
    """Measure each system once, one after the other: two such clusters at a time are too much for small machines."""
    topics = max(1, int(TOPICS * bench.scale))

    def ours() -> Many:
        describe = [KCLI, "topics", "--describe", "--bootstrap-server"]
        return many_of(
            KINDS[0], bench.directory / "ours", lambda trio: [*describe, trio.bootstrap], topics, bench.rounds
        )

    def theirs() -> Many:
        describe = kafka.tool_command("topics", "--describe", "--bootstrap-server")
        return many_of(
            KINDS[1], bench.directory / "theirs", lambda trio: [*describe, trio.bootstrap], topics, bench.rounds
        )

    (first,), (second,) = in_turn(1, ours, theirs)
    for name, words in WORDS.items():
        unit = "MB" if name == "rss_mb" else "s"
        what = f"{topics:,} x {PARTITIONS} partitions, rf 3: {words}"
        yield Row(what, unit, ([getattr(first, name)], [getattr(second, name)]))
