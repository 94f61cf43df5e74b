"""The coordinator of a group is killed: there is no rebalance, and no offset is lost."""

from contextlib import closing
from pathlib import Path
from typing import Any

import confluent_kafka

from tests.support.running.running_consumer import Consumer
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import SLOW_FENCING
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce
from tests.support.workloads.librdkafka_groups import Rd, share, shared

PROPERTIES = {
    "group.initial.rebalance.delay.ms": "100",
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "3",
    "min.insync.replicas": "2",
    "broker.session.timeout.ms": "3000",
    "broker.heartbeat.interval.ms": "500",
}
VALUES = [b"%d" % number for number in range(100)]
WAIT_S = 60
SLOW = "--command-property session.timeout.ms=20000"


def leader_of_offsets(cluster: Cluster) -> int:
    view = cluster.view()
    return -1 if view is None else view.leaders("__consumer_offsets")[0]


def test_group_survives_a_coordinator_kill_without_a_rebalance(tmp_path: Path) -> None:
    with Cluster(tmp_path, brokers=3, properties=PROPERTIES) as cluster:
        topic = create_topic(cluster.bootstrap, partitions=2, replicas=3)
        changes: list[Any] = []
        a, b = (Rd(cluster.bootstrap, topic, "g", "range", **{"session.timeout.ms": 20_000}) for _ in range(2))
        with closing(a), closing(b):
            until(lambda: shared(2, a, b), WAIT_S, "two consumers to share")
            # Only now: a member that is alone at first would read both partitions.
            for partition in range(2):
                produce(cluster.bootstrap, topic, VALUES, partition=partition)
            until(lambda: share(a, b) is not None and len(a.values) == len(b.values) == 100, WAIT_S, "all values")
            for member in (a, b):
                member.consumer.commit(asynchronous=False)
                member.consumer.subscribe([topic], on_revoke=lambda *partitions: changes.append(partitions))
            until(lambda: shared(2, a, b), WAIT_S, "them to share anew, with a callback")
            changes.clear()
            owned = [a.partitions, b.partitions]
            coordinator = leader_of_offsets(cluster)
            cluster.nodes[coordinator].kill()

            def moved() -> bool:
                share(a, b)
                return leader_of_offsets(cluster) not in (-1, coordinator)

            until(moved, WAIT_S, "another coordinator")

            def committed() -> bool:
                share(a, b)
                partitions = [confluent_kafka.TopicPartition(topic, index) for index in range(2)]
                try:
                    return [partition.offset for partition in a.consumer.committed(partitions, 5)] == [100, 100]
                except confluent_kafka.KafkaException:
                    return False

            until(committed, WAIT_S, "the committed offsets")
            for member in (a, b):
                again = [confluent_kafka.TopicPartition(topic, index, 100) for index in member.partitions]
                member.consumer.commit(offsets=again, asynchronous=False)
            assert [a.partitions, b.partitions] == owned
            assert changes == []


def test_console_consumers_survive_a_coordinator_kill(tmp_path: Path) -> None:
    """No record is printed twice, and none is skipped."""
    with Cluster(tmp_path, brokers=3, properties=PROPERTIES | SLOW_FENCING) as cluster:
        topic = create_topic(cluster.bootstrap, partitions=2, replicas=3)
        with Consumer(cluster, topic, SLOW) as a, Consumer(cluster, topic, SLOW) as b:

            def send(expected: int) -> None:
                for partition in range(2):
                    produce(cluster.bootstrap, topic, VALUES, partition=partition)
                until(lambda: len(a.values) + len(b.values) >= expected, WAIT_S, f"{expected} records")

            send(200)
            coordinator = leader_of_offsets(cluster)
            cluster.nodes[coordinator].kill()
            until(lambda: leader_of_offsets(cluster) not in (-1, coordinator), WAIT_S, "another coordinator")
            send(400)
            assert (a.stop()[1], b.stop()[1]) == (130, 130)
            assert sorted(a.values + b.values) == sorted(VALUES * 4)
        for partition in range(2):
            produce(cluster.bootstrap, topic, [b"new"], partition=partition)
        with Consumer(cluster, topic, SLOW) as third:
            until(lambda: third.values.count(b"new") == 2, WAIT_S, "the new records")
            assert third.values == [b"new", b"new"]


def test_group_consumer_reports_a_leaderless_partition_and_exits_with_1(tmp_path: Path) -> None:
    with Cluster(tmp_path, brokers=3, properties=PROPERTIES) as cluster:
        topic = create_topic(cluster.bootstrap, partitions=3)
        view = cluster.view()
        assert view is not None
        (gone,) = (partition for partition, leader in view.leaders(topic).items() if leader == 2)
        with Consumer(cluster, topic, f"{SLOW} --timeout-ms 100") as reader:
            reader.ended()  # the first consumer causes __consumer_offsets to be created
        for partition in range(3):
            produce(cluster.bootstrap, topic, VALUES, partition=partition)
        cluster.nodes[2].kill()
        until(lambda: (view := cluster.view()) and view.leaders(topic)[gone] == -1, WAIT_S, "no leader")
        until(lambda: leader_of_offsets(cluster) not in (-1, 2), WAIT_S, "a coordinator")
        with Consumer(cluster, topic, f"{SLOW} --timeout-ms 3000") as reader:
            err, code = reader.ended()
            assert (len(reader.values), code) == (200, 1)
            assert f"{topic}-{gone} has no leader: it was not read to the end." in err.splitlines()
