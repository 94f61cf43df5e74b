"""python -m benchmarks --only groups: consumer groups on kcli's broker and on Apache Kafka's, alternately.

Measures how long ten consumers take to share 100 partitions and to take over from a killed one; offset commits per
second; and listing and describing 300 groups with each side's tool on its own broker. The consumers are librdkafka.
Commits are sent as pre-encoded bytes, so that only the broker is measured.

On any broker, a takeover takes at least the session timeout minus the time since the killed consumer's last heartbeat.
Rebalances with members that never wait show the broker's own share.
"""

import json
import socket
import subprocess
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from time import perf_counter, sleep
from typing import Any
from uuid import uuid4

import confluent_kafka
from confluent_kafka import TopicPartition

from benchmarks import rebalances
from benchmarks.bench import Bench, Row, each, in_turn, processes
from benchmarks.measures import process
from benchmarks.stock import StockKafka, tool_command
from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, librdkafka_consumer

KCLI = str(Path(sys.executable).with_name("kcli"))
CONSUMERS, PARTITIONS, GROUPS = 10, 100, 300
CONNECTIONS, AT_ONCE, COMMITS = 8, 25, 10_000
BY_NAME = 9
REBALANCES = 20
WAIT_S = 120.0
# While a new broker loads its coordinator partitions.
LOADING = (ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.NOT_COORDINATOR)
SESSION_MS = 2000
# Kafka's default delays would dominate the measurement on both sides.
PROPERTIES = {
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.assignment.interval.ms": "0",
    "group.min.session.timeout.ms": "1000",
    "group.consumer.min.heartbeat.interval.ms": "500",
    "group.consumer.heartbeat.interval.ms": "500",
    "group.consumer.min.session.timeout.ms": "2000",
    "group.consumer.session.timeout.ms": f"{SESSION_MS}",
    "offsets.topic.replication.factor": "1",
}
PROTOCOLS: dict[str, dict[str, Any]] = {
    "classic": {
        "session.timeout.ms": SESSION_MS,
        "heartbeat.interval.ms": 500,
        "partition.assignment.strategy": "range",
    },
    "consumer": {"group.protocol": "consumer"},
}
# A consumer to be killed: it prints a line when ready, and subscribes when its stdin is closed.
VICTIM = """
import json, sys, confluent_kafka
consumer = confluent_kafka.Consumer(json.loads(sys.argv[1]))
print(flush=True)
sys.stdin.read()
consumer.subscribe(["shared"])
while True:
    consumer.poll(0.05)
"""


def nodes(bench: Bench) -> tuple[Node, Node]:
    """Start a kcli broker and an Apache Kafka broker, each with the test topic and a ready group coordinator."""
    started = []
    for kind in (Broker, StockKafka):
        node = bench.stack.enter_context(kind(bench.directory / kind.__name__, PROPERTIES))
        create_topic(node.bootstrap, "shared", partitions=PARTITIONS)
        with librdkafka_consumer(node.bootstrap, {"group.id": "first"}) as consumer:
            until(partial(_coordinated, consumer), WAIT_S, f"{node.bootstrap} to coordinate")
        started.append(node)
    return started[0], started[1]


def _coordinated(consumer: Any) -> bool:
    """Return whether the consumer's group has a coordinator. The lookup creates __consumer_offsets."""
    try:
        consumer.committed([TopicPartition("shared", 0)], 10)
    except confluent_kafka.KafkaException:
        return False
    return True


def consumers(bench: Bench) -> Iterator[Row]:
    ours, theirs = nodes(bench)
    for node in (ours, theirs):
        share(node, PROTOCOLS["classic"])
    for name, config in PROTOCOLS.items():
        runs = in_turn(bench.rounds, partial(share, ours, config), partial(share, theirs, config))
        shared, taken = each(runs, lambda run: run[0]), each(runs, lambda run: run[1])
        yield Row(f"{CONSUMERS} consumers share {PARTITIONS} partitions, {name}", "s", shared)
        yield Row(f"the others take over after a kill, {name}", "s", taken, note=f"session time-out {SESSION_MS} ms")
    for name, rebalance in (("classic", rebalances.classic), ("consumer", rebalances.modern)):
        mine, other = (partial(rebalance, node.bootstrap, "shared", PARTITIONS, REBALANCES) for node in (ours, theirs))
        mine()
        other()
        yield Row(f"a rebalance of {CONSUMERS} that never wait, {name}", "ms", in_turn(bench.rounds, mine, other))


def commits(bench: Bench) -> Iterator[Row]:
    ours, theirs = nodes(bench)
    count = bench.records(COMMITS)
    runs = in_turn(bench.rounds, lambda: commit(ours, count), lambda: commit(theirs, count))
    yield Row("offsets committed, 8 groups at once", "/s", each(runs, lambda run: count / run), True)


def tools(bench: Bench) -> Iterator[Row]:
    """Benchmark each side's consumer-groups tool against its own broker."""
    ours, theirs = nodes(bench)
    group_count = max(int(GROUPS * bench.scale), 1)
    for node in (ours, theirs):
        with _connected(node) as connection:
            for number in range(group_count):
                _commit_when_loaded(connection, _frame(f"many-{number:04}", 3))
    for action in (("--list",), ("--describe", "--all-groups"), ("--list", "--state")):
        mine = [KCLI, "consumer-groups", "--bootstrap-server", ours.bootstrap, *action]
        other = tool_command("consumer-groups", "--bootstrap-server", theirs.bootstrap, *action)
        runs = in_turn(bench.rounds, partial(process, mine), partial(process, other))
        yield processes(f"consumer-groups {' '.join(action)}, {group_count:,} groups", runs)


def share(node: Node, config: dict[str, Any]) -> tuple[float, float]:
    """Return the seconds until all partitions are assigned, and until reassignment after one consumer is killed."""
    group = f"group-{uuid4().hex[:8]}"
    configs = {"bootstrap.servers": node.bootstrap, "group.id": group, "log_level": 0, **config}
    command = [sys.executable, "-c", VICTIM, json.dumps(configs)]
    victim = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert victim.stdin is not None
    assert victim.stdout is not None
    consumers = [confluent_kafka.Consumer(configs) for _ in range(CONSUMERS - 1)]
    try:
        victim.stdout.readline()
        started = perf_counter()
        victim.stdin.close()  # now it subscribes
        for consumer in consumers:
            consumer.subscribe(["shared"])
        until(lambda: _shared(consumers, PARTITIONS // CONSUMERS), WAIT_S, f"{group} on {node.bootstrap} to be shared")
        shared = perf_counter()
        victim.kill()
        until(lambda: _shared(consumers, 0), WAIT_S, f"{group} on {node.bootstrap} to be taken over")
        return shared - started, perf_counter() - shared
    finally:
        victim.kill()
        victim.wait()
        victim.stdout.close()
        for consumer in consumers:
            consumer.close()


def _shared(consumers: Sequence[Any], elsewhere: int) -> bool:
    """Return whether the consumers share all partitions evenly, except `elsewhere` that another consumer holds."""
    counts = []
    for consumer in consumers:
        consumer.poll(0)
        counts.append(len(consumer.assignment()))
    return sum(counts) == PARTITIONS - elsewhere and max(counts) - min(counts) <= 1


def commit(node: Node, count: int) -> float:
    """Commit offsets for one group per connection, with several requests in flight on each.

    Return the seconds taken.
    """
    per_connection = count // CONNECTIONS

    def run_member(number: int) -> None:
        frame = _frame(f"commits-{number}", 1)
        with _connected(node) as connection:
            size = _commit_when_loaded(connection, frame)
            for _ in range(per_connection // AT_ONCE):
                connection.sendall(frame * AT_ONCE)
                remaining = size * AT_ONCE
                while remaining:
                    remaining -= len(connection.recv(remaining)) or _hung_up()

    started = perf_counter()
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(run_member, range(CONNECTIONS)))
    return perf_counter() - started


def _connected(node: Node) -> socket.socket:
    host, _, port = node.bootstrap.rpartition(":")
    return socket.create_connection((host, int(port)), WAIT_S)


def _frame(group: str, partitions: int) -> bytes:
    entries = [OffsetCommitRequestPartition(index, 5) for index in range(partitions)]
    request = OffsetCommitRequest(group, topics=[OffsetCommitRequestTopic("shared", partitions=entries)])
    header = frames.RequestHeader(ApiKey.OFFSET_COMMIT, BY_NAME, 1, "bench")
    return frames.request_frame(header, api.encode_request(ApiKey.OFFSET_COMMIT, BY_NAME, request))


def _commit_when_loaded(connection: socket.socket, frame: bytes) -> int:
    """Commit once, as soon as the coordinator has loaded; return the size of the response."""
    deadline = perf_counter() + WAIT_S
    while True:
        size, code = _committed(connection, frame)
        if not code:
            return size
        assert code in LOADING, f"the commit was refused: {ErrorCode(code).name}"
        assert perf_counter() < deadline, f"still {ErrorCode(code).name} after {WAIT_S:g} s"
        sleep(0.05)


def _committed(connection: socket.socket, frame: bytes) -> tuple[int, int]:
    """Send an OffsetCommit request. Return the response size and the error code of its first partition."""
    connection.sendall(frame)
    data = connection.recv(frames.SIZE_BYTES, socket.MSG_WAITALL)
    data += connection.recv(frames.frame_size(data), socket.MSG_WAITALL)
    _, at = frames.decode_response_header(data[frames.SIZE_BYTES :], 1)
    response = api.decode_response(ApiKey.OFFSET_COMMIT, BY_NAME, data[frames.SIZE_BYTES :], at)
    return len(data), response.topics[0].partitions[0].error_code


def _hung_up() -> int:
    raise ConnectionError("the broker hung up")
