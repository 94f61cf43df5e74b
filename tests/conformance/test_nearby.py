"""librdkafka and kcli read from the replica in their own rack (KIP-392), in a cluster of processes that have racks."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import confluent_kafka
import pytest

from tests.support.servers.described_cluster import DescribedCluster
from tests.support.servers.nodes import SLOW_FENCING, SMALL_INTERNAL_TOPICS
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import produce

TOPIC, LEADER, NEAR = "near", 0, 2
RACKS = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
FIRST = [b"%d-" % number + b"x" * 1000 for number in range(300)]
MORE = [b"more-%d" % number for number in range(300)]
STATISTICS_MS = 100


class Reader:
    """A librdkafka consumer with client.rack, whose statistics show from which broker it fetches."""

    def __init__(self, bootstrap: str, rack: str) -> None:
        self.values: list[bytes] = []
        self._told: dict[str, Any] = {}
        self._consumer = confluent_kafka.Consumer(
            {
                "bootstrap.servers": bootstrap,
                "group.id": "unused",
                "enable.auto.commit": False,
                "auto.offset.reset": "earliest",
                "client.rack": rack,
                "statistics.interval.ms": STATISTICS_MS,
                "stats_cb": self._on_statistics,
            }
        )
        self._consumer.assign([confluent_kafka.TopicPartition(TOPIC, 0, 0)])

    def _on_statistics(self, statistics: str) -> None:
        self._told = json.loads(statistics)

    def has_read(self, values: list[bytes]) -> bool:
        self.values += [
            message.value() or b"" for message in self._consumer.consume(500, 0.1) if message.error() is None
        ]
        return self.values == values

    def fetches_from(self, broker: int, leader: int) -> bool:
        self._consumer.poll(0.05)
        partition = self._told.get("topics", {}).get(TOPIC, {}).get("partitions", {}).get("0", {})
        return (partition.get("broker"), partition.get("leader")) == (broker, leader)

    def received_bytes(self, broker: int) -> int:
        return sum(stats["rxbytes"] for stats in self._told["brokers"].values() if stats["nodeid"] == broker)

    def has_counted(self, size: int) -> bool:
        """Return whether the statistics, which may lag behind the returned records, show at least `size` bytes."""
        self._consumer.poll(0.05)
        return bool(self._told.get("rx_bytes", 0) >= size)

    def close(self) -> None:
        self._consumer.close()


@pytest.fixture
def configs() -> dict[str, str]:
    return {}


@pytest.fixture
def cluster(tmp_path: Path, configs: dict[str, str]) -> Iterator[DescribedCluster]:
    """A cluster whose topic holds FIRST and has a replica in every rack."""
    cluster = DescribedCluster(tmp_path, properties=RACKS | SMALL_INTERNAL_TOPICS | configs)
    for node in cluster.nodes:
        node.properties["broker.rack"] = f"rack-{node.node_id}"
    with cluster:
        cluster.kcli("topics", "--create", "--topic", TOPIC, "--replica-assignment", "0:1:2")
        assert produce(cluster.bootstrap, TOPIC, FIRST, config={"acks": "all"}).errors == {}
        yield cluster


def test_librdkafka_fetches_from_its_rack_and_fails_over_to_another_replica(
    cluster: DescribedCluster,
) -> None:
    reader = Reader(cluster.bootstrap, f"rack-{NEAR}")
    try:
        until(lambda: reader.has_read(FIRST), 20, "what was written")
        until(lambda: reader.fetches_from(NEAR, LEADER), 20, "the consumer to fetch nearby")
        until(lambda: reader.has_counted(sum(map(len, FIRST))), 20, "statistics that include the records")
        assert reader.received_bytes(NEAR) > reader.received_bytes(LEADER)
        assert produce(cluster.bootstrap, TOPIC, MORE, config={"acks": "all"}).errors == {}
        until(lambda: reader.has_read(FIRST + MORE), 20, "what was written then")
        assert reader.fetches_from(NEAR, LEADER)
        cluster.nodes[NEAR].kill()
        assert produce(cluster.bootstrap, TOPIC, MORE, config={"acks": "all"}).errors == {}
        until(lambda: reader.has_read(FIRST + MORE + MORE), 60, "the rest from another replica")
    finally:
        reader.close()
    cluster.nodes[NEAR].start()


@pytest.mark.parametrize("configs", [SLOW_FENCING])
def test_kcli_fetches_from_its_rack_and_falls_back_to_the_leader(
    cluster: DescribedCluster,
) -> None:
    def read_from() -> int:
        options = (
            "--topic",
            TOPIC,
            "--num-records",
            str(len(FIRST)),
            "--fetch-size",
            "5000",
        )  # a few batches at a time
        reporting = ("--print-metrics", "--output", "json", "--command-property", f"client.rack=rack-{NEAR}")
        run = json.loads(cluster.kcli("consumer-perf-test", *options, *reporting))
        assert run["records"] == len(FIRST)
        name = "consumer-fetch-manager-metrics:preferred-read-replica"
        return int(run["metrics"][f"{name}:{{client-id=perf-consumer-client, topic={TOPIC}, partition=0}}"])

    assert read_from() == NEAR
    cluster.nodes[NEAR].kill()
    until(lambda: read_from() != NEAR, 60, "the leader to know that the replica is gone", SLOW_STEP_S)
    cluster.nodes[NEAR].start()
