"""Transactions with librdkafka: only committed records are read."""

from collections.abc import Iterator

import confluent_kafka
import pytest
from confluent_kafka import KafkaException

from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic
from tests.support.workloads.librdkafka_transactions import CALL_S, PROPERTIES, consumer, producer, write


@pytest.fixture(scope="module")
def broker(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Node]:
    with broker_kind(tmp_path_factory.mktemp("transactions"), PROPERTIES) as node:
        yield node


def committed(node: Node, topic: str) -> list[bytes]:
    """Return the values that a read_committed consumer sees, after open transactions have ended."""
    reader = consumer(node, "reader")
    place = confluent_kafka.TopicPartition(topic, 0, 0)
    _, end = reader.get_watermark_offsets(place, CALL_S)
    reader.assign([place])
    values: list[bytes] = []
    while reader.position([place])[0].offset < end:
        message = reader.poll(CALL_S)
        assert message is not None, f"nothing comes behind {reader.position([place])[0].offset}, and it ends at {end}"
        if message.error() is None:
            values.append(message.value() or b"")
        if message.offset() == end - 2:
            break  # the last offset is a transaction marker
    reader.close()
    return values


def test_committed_transactions_are_consumed_and_aborted_ones_are_not(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    writer = producer(broker, "a")
    write(writer, topic, b"1", b"2")
    writer.commit_transaction(CALL_S)
    write(writer, topic, b"not 3")
    writer.abort_transaction(CALL_S)
    write(writer, topic, b"3")
    writer.commit_transaction(CALL_S)
    assert committed(broker, topic) == [b"1", b"2", b"3"]


def test_zombie_producer_is_fenced_by_a_new_one_with_the_same_id(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    zombie = producer(broker, "z")
    write(zombie, topic, b"of the zombie")
    heir = producer(broker, "z")
    with pytest.raises(KafkaException, match="code=_FENCED,"):
        zombie.commit_transaction(CALL_S)
    write(heir, topic, b"of the heir")
    heir.commit_transaction(CALL_S)
    assert committed(broker, topic) == [b"of the heir"]


def test_a_transaction_that_takes_too_long_is_aborted(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    slow, quick = producer(broker, "slow", 1000), producer(broker, "quick")
    write(slow, topic, b"too late")
    write(quick, topic, b"in time")
    quick.commit_transaction(CALL_S)
    assert committed(broker, topic) == [b"in time"]


@pytest.mark.parametrize("commit", [True, False])
def test_offsets_are_committed_with_their_transaction(broker: Node, commit: bool) -> None:
    topic, group = create_topic(broker.bootstrap), f"copiers-{commit}"
    writer = producer(broker, f"copier-{commit}")
    write(writer, topic, b"1", b"2")
    writer.commit_transaction(CALL_S)
    reader = consumer(broker, group)
    reader.subscribe([topic])
    while reader.poll(CALL_S).value() != b"2":  # type: ignore[union-attr]
        pass
    write(writer, topic, b"copied")
    writer.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata(), CALL_S)
    writer.commit_transaction(CALL_S) if commit else writer.abort_transaction(CALL_S)
    (place,) = reader.committed(reader.assignment(), CALL_S)
    assert place.offset == (2 if commit else confluent_kafka.OFFSET_INVALID)
    reader.close()
