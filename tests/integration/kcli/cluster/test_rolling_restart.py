"""kcli cluster rolling-restart and partition, with clients of librdkafka."""

import re
import signal
import threading
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from kcli.testing import Cluster
from kcli_protocol.records import batch
from tests.support.servers.broker import RunningKcli, kcli
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import create_topic

pytestmark = pytest.mark.timeout(300)
PARTITIONS = 4
RECORD_INTERVAL_S = 0.01
SHORT_SESSIONS = {"broker.session.timeout.ms": "4000", "broker.heartbeat.interval.ms": "500"}
# Errors from which a client recovers by itself.
RECOVERABLE = {KafkaError._TRANSPORT, KafkaError._ALL_BROKERS_DOWN}


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with Cluster(
        tmp_path_factory.mktemp("rolling"), brokers=3, config=SHORT_SESSIONS | SMALL_INTERNAL_TOPICS
    ) as running:
        create_topic(running.bootstrap, "t", PARTITIONS, 3, min_insync_replicas="2")
        yield running


@pytest.fixture
def cluster(shared_cluster: Cluster) -> Cluster:
    """Return the shared cluster, with all nodes running and all replicas in sync."""
    for node in shared_cluster.nodes:
        shared_cluster.start(node)
    wait_for_replicas(shared_cluster)
    return shared_cluster


class ReadRecord(NamedTuple):
    number: int
    partition: int
    offset: int


class Load:
    """Produces numbers with acks=all and consumes them, until it is stopped."""

    def __init__(self, cluster: Cluster) -> None:
        self.errors: list[str] = []
        self.acknowledged: set[int] = set()
        self.read: list[ReadRecord] = []
        self._stop = threading.Event()
        common: dict[str, Any] = {"bootstrap.servers": cluster.bootstrap, "error_cb": self._on_error}
        # With more requests in flight, librdkafka may retry a stored batch under a new epoch, which duplicates it.
        idempotence = {"acks": "all", "enable.idempotence": True, "max.in.flight": 1}
        self._producer = Producer({**common, **idempotence, "linger.ms": 5})
        self._consumer = Consumer({**common, "group.id": "unused", "enable.auto.commit": False})
        self._consumer.assign([TopicPartition("t", partition, 0) for partition in range(PARTITIONS)])
        self._threads = [threading.Thread(target=body) for body in (self._produce, self._consume)]

    def __enter__(self) -> Load:
        for thread in self._threads:
            thread.start()
        until(lambda: self.read, 60, "the first record")
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()
        self._producer.close()
        self._consumer.close()

    def _on_error(self, error: KafkaError) -> None:
        if error.code() not in RECOVERABLE:
            self.errors.append(str(error))

    def _produce(self) -> None:
        number = 0
        while not self._stop.wait(RECORD_INTERVAL_S):
            self._producer.produce("t", b"%d" % number, partition=number % PARTITIONS, callback=self._on_delivery)
            self._producer.poll(0)
            number += 1
        if left := self._producer.flush(60):
            self.errors.append(f"{left} records were not acknowledged")

    def _on_delivery(self, error: KafkaError | None, message: Any) -> None:
        if error is not None:
            self.errors.append(str(error))
        else:
            self.acknowledged.add(int(message.value()))

    def _consume(self) -> None:
        while not (
            self._stop.is_set() and not self._threads[0].is_alive() and len(self.read) >= len(self.acknowledged)
        ):
            for message in self._consumer.consume(1000, 0.1):
                if message.error() is not None:
                    self.errors.append(str(message.error()))
                else:
                    self.read.append(ReadRecord(int(message.value() or b"-1"), message.partition(), message.offset()))


def describe_copy(cluster: Cluster, record: ReadRecord) -> str:
    """Return where a record is, and what the header of its batch says on each node that has it."""
    nodes_by_header = defaultdict(list)
    for node in cluster.nodes:
        for segment in (cluster.dir / f"node-{node}" / "data" / f"t-{record.partition}").glob("*.log"):
            for _, header in batch.headers(segment.read_bytes()):
                if 0 <= (index := record.offset - header.base_offset) <= header.last_offset_delta:
                    producer = f"producer {header.producer_id}, producer epoch {header.producer_epoch}"
                    place = f"sequence {header.base_sequence + index}, leader epoch {header.partition_leader_epoch}"
                    nodes_by_header[f"{producer}, {place}"].append(node)
    headers = [f"{header} on nodes {nodes}" for header, nodes in nodes_by_header.items()]
    return f"t-{record.partition} offset {record.offset}: {' but '.join(headers) or 'on no node'}"


def describe_duplicates(cluster: Cluster, records: list[ReadRecord]) -> list[str]:
    """Describe all copies of each number that was read more than once.

    With one offset, the consumer has read a record again. With one producer epoch, a broker has missed a retry.
    With two epochs, the producer has sent a stored record as a new one.
    """
    copies_by_number = defaultdict(list)
    for record in records:
        copies_by_number[record.number].append(record)
    return [
        f"{number} was read at {describe_copy(cluster, record)}"
        for number, copies in copies_by_number.items()
        if len(copies) > 1
        for record in copies
    ]


def run(cluster: Cluster, *line: str) -> tuple[str, str, int]:
    result = kcli("cluster", *line, "--dir", str(cluster.dir), seconds=200)
    return result.stdout.decode(), result.stderr.decode(), result.returncode


def described(cluster: Cluster) -> str:
    return kcli("topics", "--describe", "--topic", "t", "--bootstrap-server", cluster.addresses[1]).stdout.decode()


def isrs(cluster: Cluster) -> list[set[str]]:
    return [set(isr.split(",")) for isr in re.findall(r"Isr: ([\d,]*)", described(cluster))]


def wait_for_replicas(cluster: Cluster) -> None:
    until(lambda: isrs(cluster) == [{"0", "1", "2"}] * PARTITIONS, 100, "all replicas in sync", SLOW_STEP_S)


def test_clients_get_no_errors_during_a_rolling_restart(cluster: Cluster) -> None:
    starts = [cluster.log(node).count("is ready") for node in cluster.nodes]
    with Load(cluster) as load:
        out, err, code = run(cluster, "rolling-restart")
    assert (err, code) == ("", 0)
    assert sorted(re.findall(r"Node (\d) restarted in [\d.]+ s\.", out)) == ["0", "1", "2"]
    assert load.errors == []
    duplicates = describe_duplicates(cluster, load.read)
    assert not duplicates, "\n".join(duplicates)
    assert {record.number for record in load.read} == load.acknowledged
    assert [cluster.log(node).count("is ready") for node in cluster.nodes] == [count + 1 for count in starts]


def test_interrupted_rolling_restart_leaves_all_nodes_running(cluster: Cluster) -> None:
    before = {node: (cluster.dir / f"node-{node}" / "process").read_text() for node in cluster.nodes}
    with RunningKcli("cluster", "rolling-restart", "--dir", str(cluster.dir)) as restarting:
        until(
            lambda: any(
                not (record := cluster.dir / f"node-{node}" / "process").exists() or record.read_text() != text
                for node, text in before.items()
            ),
            100,
            "the first stop",
        )
        restarting.process.send_signal(signal.SIGINT)
        result = restarting.wait(100)
    assert (result.stdout, result.returncode) == (b"", 130)
    assert re.fullmatch(
        r"Interrupted at node \d\. Restarted: [node \d,]+\. Not yet: [node \d,]+\.",
        result.stderr.decode().splitlines()[0],
    )
    until(lambda: {cluster.state(node) for node in cluster.nodes} == {"running"}, 60, "all nodes")


def test_rolling_restart_is_rejected_while_a_node_is_stopped(cluster: Cluster) -> None:
    cluster.stop(1)
    out, err, code = run(cluster, "rolling-restart")
    assert (out, code) == ("", 1)
    assert err == f"Node 1 is not running: it is stopped.\nFirst: kcli cluster start 1 --dir {cluster.dir}\n"


def test_network_partition_moves_leaders_to_the_majority_side(cluster: Cluster) -> None:
    # A restart moves the leaders away from a node.
    elect = ("--election-type", "preferred", "--all-topic-partitions", "--bootstrap-server", cluster.bootstrap)
    assert kcli("leader-election", *elect).returncode == 0
    until(lambda: "Leader: 0" in described(cluster), 100, "a leader on the smaller side", SLOW_STEP_S)

    assert run(cluster, "partition", "0 | 1,2") == ("Cut off from one another: 0 | 1,2\n", "", 0)
    until(lambda: "Leader: 0" not in described(cluster), 100, "other leaders", SLOW_STEP_S)
    assert isrs(cluster) == [{"1", "2"}] * PARTITIONS
    result = kcli("doctor", "brokers", "--bootstrap-server", cluster.addresses[0])
    assert b"Broker 0 is cut off from brokers 1, 2" in result.stdout  # broker 0 still regards them as alive
    assert run(cluster, "heal") == ("All nodes reach one another again.\n", "", 0)
    wait_for_replicas(cluster)
    assert run(cluster, "heal") == ("There is no partition.\n", "", 0)
