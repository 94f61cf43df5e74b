"""One node of either system, each measured by its own performance tools; and our tools against Kafka's broker.

Every round writes, reads and then deletes a separate topic, since 5,000,000 records take 5 GB.
"""

import random
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from statistics import median

from benchmarks import tools
from benchmarks.bench import Bench, Row, each, in_turn, rates
from benchmarks.measures import MB, Ran, cpu_s, resident_mb
from benchmarks.measures import produce as librdkafka
from benchmarks.tools import Command, Measurement
from benchmarks.trio import Trio
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic, librdkafka_admin

RECORDS, RECORD_BYTES = 5_000_000, 1000
SMALL: Mapping[str, object] = {"acks": 1}  # the defaults: batches of 16 KB, linger of 5 ms
LARGE: Mapping[str, object] = {"acks": 1, "batch.size": 900_000, "linger.ms": 10}
BATCHES = {"16 KB batches": SMALL, "900 KB batches": LARGE}
WORDS, LINES = 2_000, 1_000
PARTITIONS, KEYS, SHORT_BYTES = 100, 10_000, 100
Sides = tuple[tuple[Command, Node], tuple[Command, Node]]  # ours and theirs: which tool on which broker


@contextmanager
def topic(node: Node | Cluster | Trio, partitions: int = 1, replicas: int = 1) -> Iterator[str]:
    """A topic that is deleted after its use."""
    name = create_topic(node.bootstrap, partitions=partitions, replicas=replicas)
    try:
        yield name
    finally:
        # Keep a reference, or the client is destroyed before its response arrives.
        admin = librdkafka_admin(node.bootstrap)
        for future in admin.delete_topics([name]).values():
            future.result(60)


def speeds(what: str, runs: tuple[Sequence[Measurement], Sequence[Measurement]]) -> Row:
    """Build a table row of the rates that the tools reported, with CPU times, which other load does not distort."""
    ours, theirs = map(median, each(runs, lambda run: run.cpu_s))
    note = f"CPU s of the tools {ours:.1f} and {theirs:.1f}"
    ours, theirs = map(median, each(runs, lambda run: run.broker_s))
    if ours:
        note += f", of the brokers {ours:.1f} and {theirs:.1f}"
    return Row(what, "MB/s", each(runs, lambda run: run.mb_per_s), True, note=note)


def both_ways(
    bench: Bench,
    what: str,
    sides: Sides,
    configs: Mapping[str, object],
    records: int = RECORDS,
    payload: Sequence[str] = ("--record-size", str(RECORD_BYTES)),
) -> Iterator[Row]:
    """In each round, each side writes a topic with its tool and reads it; ours also reads it with --count-only."""
    count = bench.records(records)

    def once(tool: Command, node: Node) -> tuple[Measurement, Measurement, Measurement]:
        with topic(node) as name:
            start = cpu_s(node.pid)
            written = tools.produce(tool, node.bootstrap, name, count, configs, payload=payload)
            middle = cpu_s(node.pid)
            read = tools.consume(tool, node.bootstrap, name, count)
            read = read._replace(broker_s=cpu_s(node.pid) - middle)
            counted = tools.consume(tool, node.bootstrap, name, count, tools.COUNT_ONLY) if tool is tools.ours else read
            return written._replace(broker_s=middle - start), read, counted

    ours, theirs = in_turn(bench.rounds, *(partial(once, *side) for side in sides), written=count * RECORD_BYTES)
    for at, action in enumerate(("produce", "consume", "consume, ours with --count-only")):
        yield speeds(f"{action}, {what}", ([run[at] for run in ours], [run[at] for run in theirs]))


def produce(bench: Bench) -> Iterator[Row]:
    """Measure each system's tools against that system's broker."""
    for name, configs in BATCHES.items():
        yield from both_ways(bench, name, _own(bench), configs)
    memory = [resident_mb(bench.ours.pid)], [resident_mb(bench.theirs.pid)]
    yield Row(f"broker's memory after {2 * bench.rounds} times {bench.records(RECORDS):,} records", "MB", memory)


def against_kafka(bench: Bench) -> Iterator[Row]:
    """Compare our tools with Kafka's, both against Kafka's broker, to see whether the tool is the bottleneck."""
    sides = (tools.ours, bench.theirs), (tools.theirs, bench.theirs)
    for name, configs in BATCHES.items():
        yield from both_ways(bench, f"{name}, on Kafka's broker", sides, configs)


def compression(bench: Bench) -> Iterator[Row]:
    """Measure each codec on the same file of lines made of 2,000 words. Rates count uncompressed bytes."""
    file, sides = bench.directory / "lines.txt", _own(bench)
    file.write_text("\n".join(lines()))
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        configs = {"acks": 1, "compression.type": codec}
        payload = ("--payload-file", str(file))
        yield from both_ways(bench, f"{codec}, compressible", sides, configs, RECORDS // 5, payload)


def _own(bench: Bench) -> Sides:
    return (tools.ours, bench.ours), (tools.theirs, bench.theirs)


def lines(seed: int = 0) -> list[str]:
    """Payloads of about 1000 bytes that compress to a quarter or so."""
    rng = random.Random(seed)
    words = ["".join(rng.choices("abcdefghijklmnopqrstuvwxyz", k=rng.randint(2, 10))) for _ in range(WORDS)]
    return [f"{number:08} " + " ".join(rng.choices(words, k=140)) for number in range(LINES)]


def partitions(bench: Bench) -> Iterator[Row]:
    """Measure 100 partitions with 100-byte records. Keyed records come from librdkafka, as Kafka's tool has no keys."""
    count = bench.records(RECORDS)

    def measure(tool: Command, node: Node) -> Measurement:
        with topic(node, PARTITIONS) as name:
            return tools.produce(tool, node.bootstrap, name, count, SMALL, payload=("--record-size", str(SHORT_BYTES)))

    sides = (partial(measure, *side) for side in _own(bench))
    yield speeds("100 partitions, 100-byte records", in_turn(bench.rounds, *sides, written=count * SHORT_BYTES))

    keyed, keys = bench.records(RECORDS // 5), [b"key-%07d" % number for number in range(KEYS)]

    def ran(node: Node) -> Ran:
        with topic(node, PARTITIONS) as name:
            seconds = librdkafka(node.bootstrap, name, keyed, SHORT_BYTES, {"acks": "1"}, keys=keys)
            return Ran(seconds, resident_mb(node.pid))

    written = keyed * SHORT_BYTES
    yield rates("100 partitions, keys, 100-byte records, librdkafka", written / MB, bench.both(ran, written=written))
