"""The duration and CPU time of compaction: few keys and millions, small and large records, each codec.

Most loads write their keys round-robin, in large batches that are removed or retained as a whole. A changelog has small
batches, like the default of Java's producer; each loses some records and has tombstones.

Wall-clock time shows how long a user waits; CPU time shows the cost, and is more reliable on a busy machine. A topic is
filled without compaction, then its cleanup.policy changes; the last segment is not compacted.
"""

from collections.abc import Iterator
from functools import partial
from itertools import cycle
from pathlib import Path
from random import Random
from time import perf_counter
from typing import NamedTuple

from benchmarks.bench import AT_ONCE, Bench, Row, each, in_turn
from benchmarks.measures import MB, cpu_s
from benchmarks.stalls import alter, sizes, until_done, write
from benchmarks.stock import StockKafka
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic

CONFIGS = AT_ONCE | {"log.cleaner.backoff.ms": "200"}
SEGMENTS = 12  # the approximate number of segments of a topic
SMALL = b'{"id":%d,"name":"user %d","state":"active"}'


class Load(NamedTuple):
    what: str
    records: int
    keys: int
    bytes_each: int = 0  # the minimum size of a value
    codec: str = "none"
    is_changelog: bool = False  # keys at random, a twentieth of the records are tombstones


LOADS = (
    Load("1,000,000 records, 100 keys", 1_000_000, 100),
    Load("5,000,000 records, 2,500,000 keys", 5_000_000, 2_500_000),
    Load("200,000 records of 1 KB, 100,000 keys", 200_000, 100_000, 1_000),
    *(
        Load(f"1,000,000 records, 500,000 keys, {codec}", 1_000_000, 500_000, 0, codec)
        for codec in ("none", "gzip", "snappy", "lz4", "zstd")
    ),
    *(
        Load(f"changelog: 1,000,000 records, 200,000 keys, {codec}", 1_000_000, 200_000, 0, codec, is_changelog=True)
        for codec in ("none", "zstd")
    ),
)


class Compacted(NamedTuple):
    seconds: float
    cpu_s: float


def compaction(bench: Bench) -> Iterator[Row]:
    nodes = [bench.stack.enter_context(kind(bench.directory / kind.__name__, CONFIGS)) for kind in (Broker, StockKafka)]
    for load in LOADS:
        scaled = load._replace(records=bench.records(load.records), keys=max(1, int(load.keys * bench.scale)))
        runs = in_turn(bench.rounds, *(partial(_compact, scaled, node) for node in nodes), written=100 * MB)
        yield Row(load.what, "s", each(runs, lambda run: run.seconds))
        yield Row("  CPU", "s", each(runs, lambda run: run.cpu_s))


def _compact(load: Load, node: Node) -> Compacted:
    total = load.records * (load.bytes_each + 60) // (8 if load.codec != "none" else 1)
    topic = create_topic(node.bootstrap, segment_bytes=str(max(1 << 20, total // SEGMENTS)))
    batch_bytes = 16 << 10 if load.is_changelog else 1_000_000
    write(node, topic, _records(load), **{"compression.type": load.codec, "batch.size": batch_bytes})
    begun = sizes(node, topic)
    more = 0.2 if load.is_changelog and load.codec != "none" else 0.02  # the remainder of a batch compresses less well
    expected = begun[max(begun)] + sum(begun.values()) * (load.keys / load.records + more)
    cpu, started = _family_cpu_s(node.pid), perf_counter()
    alter(node, topic, cleanup_policy="compact", min_cleanable_dirty_ratio="0.01")
    until_done(lambda: sum(sizes(node, topic).values()) <= expected)
    return Compacted(perf_counter() - started, _family_cpu_s(node.pid) - cpu)


def _records(load: Load) -> Iterator[tuple[bytes, bytes | None]]:
    keys = Random(load.keys).choices(range(load.keys), k=load.records) if load.is_changelog else cycle(range(load.keys))
    for number, key in zip(range(load.records), keys, strict=False):
        is_tombstone = load.is_changelog and number % 20 == 0
        value = None if is_tombstone else (SMALL % (number, number * 7)).ljust(load.bytes_each)
        yield b"key-%08d" % key, value


def _family_cpu_s(pid: int) -> float:
    """Return the CPU time of a process and its running children."""
    children = " ".join(path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/children")).split()
    return cpu_s(pid) + sum(_family_cpu_s(int(child)) for child in children)
