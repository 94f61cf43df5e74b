"""Upkeep of the transaction state log on a running broker: unused transactional ids expire, and it is compacted.

With --kafka the same tests run against Apache Kafka.
"""

from collections.abc import Iterator, Mapping

import pytest
from confluent_kafka import KafkaError, KafkaException

from kcli_protocol.ids import TRANSACTIONS_TOPIC
from kcli_protocol.messages.list_transactions import ListTransactionsRequest, ListTransactionsResponse
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic
from tests.support.workloads.librdkafka_transactions import CALL_S, producer, write
from tests.support.workloads.raw_client import RawClient

EXPIRY = {
    "transactional.id.expiration.ms": "1500",
    "transaction.remove.expired.transaction.cleanup.interval.ms": "100",
}
COMPACTION = {
    "log.cleaner.backoff.ms": "100",
    "log.cleaner.min.cleanable.ratio": "0.01",
    "log.cleaner.delete.retention.ms": "0",
    "log.roll.ms": "100",
}
ROUNDS = 40


def ended(node: Node, transactional_id: str) -> bool:
    """Return whether the id's transaction is over; the id may already have expired."""
    return listed(node).get(transactional_id) not in ("Ongoing", "PrepareCommit")


@pytest.fixture(scope="module")
def broker(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Node]:
    configs = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", **EXPIRY}
    with broker_kind(tmp_path_factory.mktemp("upkeep"), configs) as node:
        yield node


def values(node: Node, topic: str) -> list[bytes | None]:
    """Return the values that a read_committed consumer sees."""
    return [record.value for record in consume(node.bootstrap, topic)]


def listed(node: Node) -> Mapping[str, str]:
    """Return the transactional ids that the broker knows, each with its state."""
    with RawClient(node.bootstrap) as client:
        response: ListTransactionsResponse = client.call(ListTransactionsRequest())
    assert response.error_code in (0, KafkaError.COORDINATOR_LOAD_IN_PROGRESS), response
    return {entry.transactional_id: entry.transaction_state for entry in response.transaction_states}


def test_idle_transactional_id_expires_unless_its_transaction_is_open(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    idle, used = producer(broker, "idle"), producer(broker, "used")
    write(idle, topic, b"1")
    idle.commit_transaction(CALL_S)
    write(used, topic, b"2")
    until(lambda: listed(broker) == {"used": "Ongoing"}, CALL_S, "the idle id to be forgotten")
    broker.restart()
    until(lambda: listed(broker), CALL_S, "the log to be loaded")
    assert listed(broker) == {"used": "Ongoing"}
    used.commit_transaction(CALL_S)
    until(lambda: ended(broker, "used"), CALL_S, "the markers to be written")
    assert values(broker, topic) == [b"1", b"2"]


def test_expired_transactional_id_gets_an_error_and_can_be_reused(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    previous = producer(broker, "former")
    until(lambda: "former" not in listed(broker), CALL_S, "the id to be forgotten")
    previous.begin_transaction()
    previous.produce(topic, b"lost", partition=0)
    with pytest.raises(KafkaException, match="code=INVALID_PRODUCER_ID_MAPPING,"):
        previous.commit_transaction(CALL_S)
    again = producer(broker, "former")
    write(again, topic, b"1")
    again.commit_transaction(CALL_S)
    until(lambda: ended(broker, "former"), CALL_S, "the markers to be written")
    assert values(broker, topic) == [b"1"]


@pytest.mark.long
def test_transaction_state_log_is_compacted_while_transactions_run(
    tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]
) -> None:
    configs = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", **COMPACTION}
    with broker_kind(tmp_path_factory.mktemp("compacted"), configs) as node:
        topic = create_topic(node.bootstrap)
        writers = [producer(node, f"writer-{number}") for number in range(3)]

        def compacted() -> bool:
            """Commit one more round of transactions, and return whether most of the log has been compacted away."""
            for writer in writers:
                write(writer, topic, b"x")
                writer.commit_transaction(CALL_S)
            offsets = [record.offset for record in consume(node.bootstrap, TRANSACTIONS_TOPIC)]
            return offsets[-1] > ROUNDS and len(offsets) < offsets[-1] / 2

        until(compacted, 3 * CALL_S, "the log to be compacted")
        node.restart()
        rest = dict.fromkeys([f"writer-{number}" for number in range(3)], "CompleteCommit")
        until(lambda: listed(node) == rest, CALL_S, "the log to be loaded")
        for writer in writers:
            write(writer, topic, b"the last")
            writer.commit_transaction(CALL_S)
        until(lambda: listed(node) == rest, CALL_S, "the markers to be written")
        assert values(node, topic)[-3:] == [b"the last"] * 3
