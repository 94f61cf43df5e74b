"""Transactional producers and consumers of librdkafka."""

from typing import Any

import confluent_kafka

from tests.support.servers.nodes import Node

PROPERTIES = {
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "3",
    "transaction.state.log.num.partitions": "3",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",
}
CALL_S = 20.0


def producer(node: Node, transactional_id: str, timeout_ms: int = 60_000) -> confluent_kafka.Producer:
    configs = {"transactional.id": transactional_id, "transaction.timeout.ms": timeout_ms, "linger.ms": 0}
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, **configs})
    producer.init_transactions(CALL_S)
    return producer


def write(into: confluent_kafka.Producer, topic: str, *values: bytes) -> None:
    """Begin a transaction, and write records that reach the broker."""
    into.begin_transaction()
    for value in values:
        into.produce(topic, value, partition=0)
    assert into.flush(CALL_S) == 0


def consumer(node: Node, group: str, **config: Any) -> confluent_kafka.Consumer:
    fixed = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "isolation.level": "read_committed"}
    configs = {"bootstrap.servers": node.bootstrap, "group.id": group, "fetch.wait.max.ms": 50}
    return confluent_kafka.Consumer(configs | fixed | config)
