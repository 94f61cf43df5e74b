"""Consumer groups with third-party clients: partitions are shared, taken over, and read from the committed offset."""

import gc
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import confluent_kafka
import kafka
import pytest

from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, librdkafka_admin, produce
from tests.support.workloads.librdkafka_groups import Rd, share, shared

PROPERTIES = {
    "group.initial.rebalance.delay.ms": "100",
    "group.min.session.timeout.ms": "1000",
    "offsets.topic.num.partitions": "5",
    "offsets.topic.replication.factor": "1",
}
VALUES = [b"%d" % number for number in range(100)]
WAIT_S = 30


@pytest.fixture(scope="module")
def groups_broker(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Node]:
    with broker_kind(tmp_path_factory.mktemp("groups"), PROPERTIES) as node:
        yield node


@pytest.mark.parametrize("strategy", ["range", "roundrobin", "cooperative-sticky"])
def test_librdkafka_consumers_share_partitions_and_take_over_on_leave(groups_broker: Node, strategy: str) -> None:
    node = groups_broker
    topic = create_topic(node.bootstrap, partitions=4)
    group = f"g-{topic}"
    a, b = Rd(node.bootstrap, topic, group, strategy), Rd(node.bootstrap, topic, group, strategy)
    with closing(a):
        with closing(b):
            until(lambda: shared(4, a, b), WAIT_S, "two consumers to share four partitions")
            for partition in range(4):
                produce(node.bootstrap, topic, VALUES, partition=partition)
            until(lambda: share(a, b) and sorted(a.values + b.values) == sorted(VALUES * 4), WAIT_S, "all values")
            a.consumer.commit(asynchronous=False)
        until(lambda: shared(4, a), WAIT_S, "the one that is left to own all")
    with closing(Rd(node.bootstrap, topic, group, strategy)) as c:
        until(lambda: shared(4, c), WAIT_S, "a third one to own all")
        partitions = [confluent_kafka.TopicPartition(topic, index) for index in range(4)]
        until(
            lambda: any(assigned.offset > 0 for assigned in c.consumer.committed(partitions, WAIT_S)), WAIT_S, "offsets"
        )


@pytest.mark.kafka_python
def test_kafka_python_resumes_at_its_commit_even_after_a_broker_restart(
    tmp_path: Path, broker_kind: type[Node]
) -> None:
    with broker_kind(tmp_path, PROPERTIES) as node:
        topic = create_topic(node.bootstrap)
        produce(node.bootstrap, topic, VALUES)

        def read(count: int) -> list[int]:
            consumer = kafka.KafkaConsumer(
                topic,
                bootstrap_servers=node.bootstrap,
                group_id="g",
                auto_offset_reset="earliest",
                enable_auto_commit=False,
                max_poll_records=10,
                session_timeout_ms=6000,
            )
            offsets: list[int] = []

            def polled() -> bool:
                for records in consumer.poll(timeout_ms=200).values():
                    offsets.extend(record.offset for record in records)
                return len(offsets) >= count

            with closing(consumer):
                until(polled, WAIT_S, f"{count} records")
                consumer.commit()
            return offsets

        assert read(30) == list(range(30))
        assert read(10) == list(range(30, 40))
        node.kill()
        node.start()
        assert read(20) == list(range(40, 60))
    gc.collect()  # or else the warning about such a socket would fail a later test


def test_partitions_of_a_stalled_consumer_are_reassigned_after_its_timeout(groups_broker: Node) -> None:
    node = groups_broker
    topic = create_topic(node.bootstrap, partitions=2)
    group = f"g-{topic}"
    dead = Rd(node.bootstrap, topic, group, "range", **{"session.timeout.ms": 1500, "max.poll.interval.ms": 1600})
    with closing(Rd(node.bootstrap, topic, group)) as alive:
        until(lambda: shared(2, dead, alive), WAIT_S, "two consumers to share")
        until(lambda: shared(2, alive), WAIT_S, "the one that still polls to own both")  # `dead` no longer polls
    dead.close()


def test_groups_are_listed_described_and_deleted(groups_broker: Node) -> None:
    node = groups_broker
    topic = create_topic(node.bootstrap, partitions=2)
    group, admin = f"g-{topic}", librdkafka_admin(node.bootstrap)
    with closing(Rd(node.bootstrap, topic, group)) as a:
        until(lambda: shared(2, a), WAIT_S, "an owner")
        description = admin.describe_consumer_groups([group])[group].result(WAIT_S)
        assert (description.state.name, description.partition_assignor, len(description.members)) == (
            "STABLE",
            "range",
            1,
        )
        assert {partition.partition for partition in description.members[0].assignment.topic_partitions} == {0, 1}
        with pytest.raises(confluent_kafka.KafkaException, match="NON_EMPTY_GROUP"):
            admin.delete_consumer_groups([group])[group].result(WAIT_S)
    listed = admin.list_consumer_groups(states={confluent_kafka.ConsumerGroupState.EMPTY}).result(WAIT_S).valid
    assert group in {listing.group_id for listing in listed}
    admin.delete_consumer_groups([group])[group].result(WAIT_S)
    with pytest.raises(confluent_kafka.KafkaException, match="GROUP_ID_NOT_FOUND"):
        admin.delete_consumer_groups([group])[group].result(WAIT_S)
