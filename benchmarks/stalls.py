"""How long other clients wait while a broker does heavy work.

Also measures how long the work itself takes: compacting small records, deleting many segments, and so on.
"""

import os
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from time import monotonic, perf_counter, sleep, time_ns
from typing import Any

import confluent_kafka

from benchmarks import thousands
from benchmarks.bench import AT_ONCE, Bench, Row, each, in_turn
from benchmarks.credentials import write_credentials
from benchmarks.latency_probe import LatencyProbe, ProbedWork
from benchmarks.measures import process
from benchmarks.stock import StockKafka
from benchmarks.trio import Trio
from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
    OffsetCommitResponse,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import HOST, Node
from tests.support.workloads.clients import create_topic, librdkafka_admin, rdkafka
from tests.support.workloads.raw_client import RawClient

QUICK = AT_ONCE | {
    "log.cleaner.backoff.ms": "200",
    "log.retention.check.interval.ms": "300",
    "metadata.log.max.record.bytes.between.snapshots": "1000000",
}
KINDS: tuple[type[Node], type[Node]] = (Broker, StockKafka)
SEGMENT = 16 << 20
LED = 2_000  # partitions
LOOKED_UP = 60  # partitions
NAMES_TOPICS = 8  # the last version of OffsetCommit and OffsetFetch that identifies topics by name, for several groups
WAIT_S = 240
WARNINGS = 4  # librdkafka's log level


def stalls(bench: Bench) -> Iterator[Row]:
    nodes = [bench.stack.enter_context(kind(bench.directory / kind.__name__, QUICK)) for kind in KINDS]
    uncached = bench.records(500_000)
    compacted = 1_000_000  # at any scale: compressed, fewer records would hardly fill a segment
    for label, measure in (
        ("compaction of 100 MB, 100 keys", partial(_compaction, compacted, 100, "none")),
        ("compaction of 100 MB, 500,000 keys", partial(_compaction, compacted, 0, "none")),
        ("compaction of 100 MB, 500,000 keys, zstd", partial(_compaction, compacted, 0, "zstd")),
        (f"{uncached // 1000} MB read that are not in the page cache", partial(_uncached, uncached)),
        ("retention of 300 segments", partial(_retention, 300)),
        ("look-up by time in 60 partitions of small records", partial(_times, bench.records(900_000))),
        ("a batch of 1,000,000 tiny records, compacted topic", partial(_tiny, 1_000_000)),
        ("100 segments of a compacted topic written", partial(_rolled, 100)),
        ("Metadata of 200,000 topics that do not exist", partial(_missing_topics_metadata, 200_000)),
        ("30,000 credentials, and snapshots of them", partial(_credentials, 30_000)),
        ("a topic deleted that 5,000 groups have read", partial(_topic_deletion, 5_000)),
        ("Metadata of 2,000 topics, for 50 clients at once", partial(thousands.metadata, 2_000, 50)),
        ("settings of 2,000 topics, read and changed", partial(thousands.configs, 2_000)),
        ("10,000 topics validated", partial(thousands.validation, 10_000)),
        ("the coordinators of 100,000 groups looked up", partial(thousands.coordinators, 100_000)),
        ("500 members connect and join a group at once", partial(thousands.members, 500)),
        ("500 connected members join a group at once", partial(thousands.members, 500, connected=True)),
        ("2,000 groups deleted", partial(thousands.groups, 2_000)),
    ):
        runs = in_turn(bench.rounds, *(partial(measure, node) for node in nodes))
        yield from _rows(label, runs)
    partitions = int(LED * bench.scale)
    runs = in_turn(1, *(partial(_gone, partitions, bench.directory / f"{kind.__name__}s", kind) for kind in KINDS))
    yield from _rows(f"a broker killed that has {partitions:,} partitions", runs)


def _rows(label: str, runs: tuple[list[ProbedWork], list[ProbedWork]]) -> Iterator[Row]:
    yield Row(label, "s", each(runs, lambda run: run.seconds))
    yield Row("  longest answer to somebody else", "ms", each(runs, lambda run: run.longest_ms))


def _compaction(count: int, keys: int, codec: str, node: Node) -> ProbedWork:
    """Measure the compaction of `count` records with `keys` distinct keys; 0 means half as many keys as records."""
    topic = create_topic(node.bootstrap, segment_bytes=str(SEGMENT if codec == "none" else SEGMENT // 16))
    size = write(node, topic, _small(count, keys or count // 2), **{"compression.type": codec})
    begun = sizes(node, topic)
    # Records in the active segment stay, and do not supersede older ones yet.
    expected = begun[max(begun)] + sum(begun.values()) * (0.02 if keys else 0.52)
    assert expected < sum(begun.values()), "too few records: they fill no segment that could be compacted"
    with LatencyProbe(node) as probe:
        started = perf_counter()
        alter(node, topic, cleanup_policy="compact", min_cleanable_dirty_ratio="0.01")
        until_done(lambda: sum(sizes(node, topic).values()) <= expected)
        return ProbedWork((perf_counter() - started) / size * 100e6, probe.longest_s * 1000)


def _uncached(count: int, node: Node) -> ProbedWork:
    topic = create_topic(node.bootstrap)
    write(node, topic, ((b"", bytes(1000)) for _ in range(count)))
    for path in (node.data / f"{topic}-0").glob("*.log"):
        with path.open("rb") as file:
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    options = ("--topic", topic, "--num-records", str(count), "--count-only", "--bootstrap-server", node.bootstrap)
    with LatencyProbe(node) as probe:
        seconds = process([sys.executable, "-m", "kcli", "consumer-perf-test", *options]).seconds
        return ProbedWork(seconds, probe.longest_s * 1000)


def _retention(segments: int, node: Node) -> ProbedWork:
    """Measure the deletion of all closed segments by retention."""
    topic = create_topic(node.bootstrap, segment_bytes=str(SEGMENT // 16), retention_ms="-1")
    values = ((b"", bytes(SEGMENT // 20)) for _ in range(segments))
    write(node, topic, values, **{"batch.size": 1 << 20, "linger.ms": 0})
    with LatencyProbe(node) as probe:
        started = perf_counter()
        alter(node, topic, retention_ms="1")
        until_done(lambda: len(sizes(node, topic)) <= 1)
        return ProbedWork(perf_counter() - started, probe.longest_s * 1000)


def _times(count: int, node: Node) -> ProbedWork:
    topic = create_topic(node.bootstrap, partitions=LOOKED_UP)
    for partition in range(LOOKED_UP):
        records = _small(count // LOOKED_UP, count)
        write(node, topic, records, partition, **{"compression.type": "zstd", "batch.size": 1 << 20})
    middle = time_ns() // 1_000_000 - 1
    configs = {"bootstrap.servers": node.bootstrap, "group.id": topic, "log_level": WARNINGS}
    with closing(confluent_kafka.Consumer(configs)) as consumer:
        consumer.list_topics(topic, timeout=WAIT_S)
        partitions = [confluent_kafka.TopicPartition(topic, index, middle - 60_000) for index in range(LOOKED_UP)]
        with LatencyProbe(node) as probe:
            started = perf_counter()
            offsets = consumer.offsets_for_times(partitions, timeout=WAIT_S)
            measured = ProbedWork(perf_counter() - started, probe.longest_s * 1000)
    assert len(offsets) == LOOKED_UP
    return measured


def _tiny(count: int, node: Node) -> ProbedWork:
    topic = create_topic(node.bootstrap, cleanup_policy="compact")
    with LatencyProbe(node) as probe:
        started = perf_counter()
        config = {"compression.type": "zstd", "batch.size": 100 << 20, "batch.num.messages": 1_000_000}
        write(node, topic, ((b"k", b"") for _ in range(count)), **config, **{"linger.ms": 5_000})
        return ProbedWork(perf_counter() - started, probe.longest_s * 1000)


def _rolled(segments: int, node: Node) -> ProbedWork:
    """Measure writes to a growing compacted topic, where each segment must be on disk before the next one begins."""
    topic = create_topic(node.bootstrap, cleanup_policy="compact", segment_bytes=str(SEGMENT // 16))
    values = ((b"%d" % number, bytes(SEGMENT // 160)) for number in range(10 * segments))
    with LatencyProbe(node) as probe:
        started = perf_counter()
        write(node, topic, values, **{"linger.ms": 0})
        return ProbedWork(perf_counter() - started, probe.longest_s * 1000)


def _missing_topics_metadata(count: int, node: Node) -> ProbedWork:
    topics = [MetadataRequestTopic(name=f"missing-{number}") for number in range(count)]
    version = 9
    request = api.encode_request(ApiKey.METADATA, version, MetadataRequest(topics, allow_auto_topic_creation=False))
    frame = frames.request_frame(frames.RequestHeader(ApiKey.METADATA, version, 1, "bench"), request)
    with socket.create_connection((HOST, node.port)) as client, LatencyProbe(node) as probe:
        started = perf_counter()
        client.sendall(frame)
        remaining = int.from_bytes(client.recv(4, socket.MSG_WAITALL), "big")
        assert remaining > count
        while remaining:  # do not decode the response: that would delay the client that measures latency
            remaining -= len(client.recv(min(remaining, 1 << 20)))
        return ProbedWork(perf_counter() - started, probe.longest_s * 1000)


def _credentials(count: int, node: Node) -> ProbedWork:
    with LatencyProbe(node) as probe:
        return ProbedWork(write_credentials(node, count), probe.longest_s * 1000)


def _topic_deletion(count: int, node: Node) -> ProbedWork:
    """Measure deleting a topic for which `count` groups have committed offsets, until those offsets are gone."""
    topic = create_topic(node.bootstrap)
    groups = [f"{topic}-{number}" for number in range(count)]
    with RawClient(node.bootstrap, wait_s=WAIT_S) as client:
        until_done(
            lambda: not client.call(FindCoordinatorRequest(coordinator_keys=groups[:1])).coordinators[0].error_code
        )
        committed = OffsetCommitRequestTopic(topic, partitions=[OffsetCommitRequestPartition(0, 1)])
        for group in groups:
            request = OffsetCommitRequest(group, topics=[committed])
            until_done(lambda request=request: not _code(client.call(request, NAMES_TOPICS)))

        def left() -> bool:
            requests = [
                OffsetFetchRequestGroup(group, topics=[OffsetFetchRequestTopics(topic, partition_indexes=[0])])
                for group in groups[-100:]
            ]
            response = client.call(OffsetFetchRequest(groups=requests), NAMES_TOPICS)
            return any(group.topics[0].partitions[0].committed_offset >= 0 for group in response.groups)

        assert left()
        admin = librdkafka_admin(node.bootstrap)
        with LatencyProbe(node) as probe:
            started = perf_counter()
            for future in admin.delete_topics([topic]).values():
                future.result(WAIT_S)
            until_done(lambda: not left())
            return ProbedWork(perf_counter() - started, probe.longest_s * 1000)


def _gone(partitions: int, directory: Path, kind: type[Node]) -> ProbedWork:
    """Kill a node, and measure until another node reports that it has left every ISR."""
    with Trio(kind, directory) as trio:
        trio.create((f"led-{number}" for number in range(partitions // 10)), 10)
        trio.wait_in_sync(partitions)
        survivor, killed = trio.nodes[0], trio.nodes[-1]

        def done() -> bool:
            replicated = [partition for topic in trio.metadata(survivor, None).topics for partition in topic.partitions]
            return not any(killed.node_id in partition.isr_nodes for partition in replicated)

        with LatencyProbe(survivor) as probe:
            started = perf_counter()
            killed.kill()
            until_done(done)
            return ProbedWork(perf_counter() - started, probe.longest_s * 1000)


def _code(response: OffsetCommitResponse) -> int:
    return response.topics[0].partitions[0].error_code


def _small(count: int, keys: int) -> Iterator[tuple[bytes, bytes]]:
    for number in range(count):
        yield b"key-%08d" % (number % keys), b'{"id":%d,"name":"user %d","state":"active"}' % (number, number * 7)


def write(
    node: Node, topic: str, records: Iterator[tuple[bytes, bytes | None]], partition: int = 0, **config: Any
) -> int:
    """Send all records; return their uncompressed size."""
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": node.bootstrap,
            "linger.ms": 50,
            "log_level": WARNINGS,
            "queue.buffering.max.messages": 2_000_000,
            "delivery.report.only.error": True,
        }
        | config
    )
    errors: list[Any] = []

    def rejected(error: Any, message: Any) -> None:
        errors.append(error)

    size = 0
    for key, value in records:
        while True:
            try:
                producer.produce(topic, value, key, partition=partition, on_delivery=rejected)
                break
            except BufferError:
                producer.poll(0.01)
        size += len(key) + len(value or b"")
    assert not producer.flush(WAIT_S)
    assert not errors, errors[0]
    return size


def alter(node: Node, topic: str, **config: str) -> None:
    resource = rdkafka.ConfigResource("topic", topic)
    for name, value in config.items():
        change = rdkafka.AlterConfigOpType.SET
        resource.add_incremental_config(
            rdkafka.ConfigEntry(name.replace("_", "."), value, incremental_operation=change)
        )
    admin = librdkafka_admin(node.bootstrap)  # keep a reference, or the client is destroyed before the response arrives
    for future in admin.incremental_alter_configs([resource]).values():
        future.result(WAIT_S)


def until_done(done: Callable[[], bool]) -> None:
    deadline = monotonic() + WAIT_S
    while not done():
        assert monotonic() < deadline, "the work was not done in time"
        sleep(0.02)


def sizes(node: Node, topic: str) -> dict[str, int]:
    """Return the size of each segment by file name, skipping segments that are deleted meanwhile."""
    results = {}
    for path in (node.data / f"{topic}-0").glob("*.log"):
        with suppress(FileNotFoundError):
            results[path.name] = path.stat().st_size
    return results
