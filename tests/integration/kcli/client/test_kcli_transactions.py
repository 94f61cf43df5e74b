"""kcli's transactional producer on a real broker: all of a transaction is read, or nothing of it."""

from collections.abc import Iterator
from contextlib import contextmanager

import confluent_kafka
import pytest

from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.encoding import RecordChunk
from kcli.client.pipeline.network import Network
from kcli.client.producer.sender import FailedRecords
from kcli.client.producer.txn.transactional_producer import TransactionalProducer
from kcli.errors import BrokerError, Failure
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import HOST, Node
from tests.support.workloads.clients import create_topic
from tests.support.workloads.librdkafka_transactions import CALL_S, PROPERTIES, consumer

VALUES = [b"%d" % number for number in range(1000)]
FENCED = 90


@pytest.fixture(scope="module", params=["2", "0"], ids=["new", "old"])
def broker(
    tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node], request: pytest.FixtureRequest
) -> Iterator[Node]:
    """A broker with transaction.version 2 or 0."""
    level = request.param

    class OfLevel(broker_kind):  # type: ignore[misc, valid-type]
        def format_command(self) -> list[str]:
            return [*super().format_command(), "--feature", f"transaction.version={level}"]

    with OfLevel(tmp_path_factory.mktemp("txn"), PROPERTIES) as node:
        yield node


@contextmanager
def producer(node: Node, name: str, **configs: str) -> Iterator[TransactionalProducer]:
    texts = {"transactional.id": name} | {key.replace("_", "."): value for key, value in configs.items()}
    failed: list[FailedRecords] = []
    with Network(Connection(((HOST, node.port),), texts)) as network:
        network.start()
        producer = TransactionalProducer(network, ProducerConfig.of(texts, transactions=True), failed=failed.append)
        producer.start()
        yield producer


def committed(node: Node, topic: str) -> list[bytes]:
    """Return all committed values of partition 0, as read by librdkafka."""
    reader = consumer(node, "reader", **{"enable.partition.eof": True})
    reader.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    values: list[bytes] = []
    while message := reader.poll(CALL_S):
        if error := message.error():
            assert error.code() == confluent_kafka.KafkaError._PARTITION_EOF, error
            reader.close()
            return values
        values.append(message.value() or b"")
    raise AssertionError(f"nothing comes behind {len(values)} records")


def test_committed_transactions_are_consumed_and_aborted_ones_are_not(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    with producer(broker, "a", batch_size="500") as first:
        for part in (VALUES[:10], VALUES[10:300], VALUES[300:]):
            first.begin()
            first.send_chunk(topic, RecordChunk(part))
            first.commit()
            first.begin()
            first.send_chunk(topic, RecordChunk([b"nothing"] * 100))
            first.abort()
    assert committed(broker, topic) == VALUES


def test_zombie_producer_is_fenced_and_its_transaction_aborted(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    with producer(broker, "z") as zombie, producer(broker, "z2") as other:
        zombie.begin()
        zombie.send_chunk(topic, RecordChunk([b"of the zombie"]))
        zombie.flush()
        with producer(broker, "z") as successor:
            successor.begin()
            successor.send_chunk(topic, RecordChunk([b"of the heir"]))
            with pytest.raises(BrokerError) as fenced:
                zombie.commit()
            assert (fenced.value.code, fenced.value.advice) == (FENCED, None)
            successor.commit()
        other.begin()
        other.send_chunk(topic, RecordChunk([b"of another"]))
        other.commit()
    assert committed(broker, topic) == [b"of the heir", b"of another"]


def test_failure_of_an_old_transaction_names_its_timeout_as_a_possible_cause(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    with producer(broker, "slow", transaction_timeout_ms="1") as slow:
        slow.begin()
        slow.send_chunk(topic, RecordChunk([b"late"]))
        slow.flush()
        with producer(broker, "slow"), pytest.raises(Failure) as failure:
            slow.commit()
    assert "older than transaction.timeout.ms (1)" in failure.value.advice


def test_transactional_console_producer_writes_all_lines_or_none(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    args = ("console-producer", "--bootstrap-server", broker.bootstrap, "--topic", topic)
    large = b"x" * 2_000_000
    results = [
        kcli(*args, "--command-property", "transactional.id=lines", stdin=b"\n".join(lines))
        for lines in ([b"1", b"2"], [b"3", large, b"4"], [b"5"])
    ]
    assert [result.returncode for result in results] == [0, 1, 0]
    assert results[1].stderr.decode().endswith(f"Produced 0 records to {topic}.\n")
    assert committed(broker, topic) == [b"1", b"2", b"5"]


def test_a_failed_synchronous_record_leaves_no_open_transaction(broker: Node) -> None:
    topic = create_topic(broker.bootstrap)
    line = f"produce {topic} --sync -X transactional.id=sync -X max.request.size=500 -b {broker.bootstrap}"
    result = kcli(*line.split(), "-K:", "--skip-message-on-error", stdin=b"no key\na:1\nb:%b\n" % bytes(1000))
    assert (b"aborted" in result.stderr, result.returncode) == (True, 1)
    assert b"2 of 2 records could not be sent." in result.stderr
