"""An application that keeps a table in a topic, with librdkafka. It shows whether it can continue on a copy."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import confluent_kafka

from tests.support import ROOT
from tests.support.project.pages import code_blocks
from tests.support.workloads.clients import WAIT_S, librdkafka_admin, librdkafka_consumer, rdkafka


class KeyedApplication:
    def __init__(self, bootstrap: str, topic: str, partitioner: str = "murmur2_random") -> None:
        self._bootstrap = bootstrap
        self._topic = topic
        self._configs = {"bootstrap.servers": bootstrap, "partitioner": partitioner, "max.in.flight": 1}

    def send(self, records: Iterable[Mapping[str, Any]], transaction: str | None = None) -> None:
        """Produce records, given as the arguments of `produce`. `transaction` is "commit" or "abort"."""
        producer = confluent_kafka.Producer(self._configs | ({"transactional.id": self._topic} if transaction else {}))
        producer.list_topics(self._topic, WAIT_S)
        if transaction:
            producer.init_transactions(WAIT_S)
            producer.begin_transaction()
        errors = []
        for record in records:
            producer.produce(self._topic, **record, on_delivery=lambda error, _: errors.append(error))
        assert (producer.flush(WAIT_S), any(errors)) == (0, False), errors
        if transaction:
            getattr(producer, f"{transaction}_transaction")(WAIT_S)

    def put(self, keys: Iterable[bytes], value: bytes | None, **fields: Any) -> None:
        self.send({"key": key, "value": value, **fields} for key in keys)

    def grow(self, partitions: int) -> None:
        admin = librdkafka_admin(self._bootstrap)
        admin.create_partitions([rdkafka.NewPartitions(self._topic, partitions)])[self._topic].result(WAIT_S)

    def records(self) -> list[Any]:
        """Return the committed records. Those of each partition are in order."""
        records = []
        with librdkafka_consumer(self._bootstrap, {"fetch.wait.max.ms": 20}) as consumer:
            unread = set(consumer.list_topics(self._topic, WAIT_S).topics[self._topic].partitions)
            start = confluent_kafka.OFFSET_BEGINNING
            consumer.assign([confluent_kafka.TopicPartition(self._topic, partition, start) for partition in unread])
            while unread:
                record = consumer.poll(WAIT_S)
                if error := record.error():
                    assert error.code() == confluent_kafka.KafkaError._PARTITION_EOF, error
                    unread.discard(record.partition())
                else:
                    records.append(record)
        return records

    def wrong_keys_after_changes(self, keys: Sequence[bytes], copied_value: bytes) -> set[bytes]:
        """Delete a third of the keys and update another. Return the keys with a wrong last value in any partition."""
        expected = {key: (None, b"updated", copied_value)[index % 3] for index, key in enumerate(keys)}
        self.send({"key": key, "value": value} for key, value in expected.items() if value != copied_value)
        last_values = {(record.partition(), record.key()): record.value() for record in self.records()}
        wrong_keys = {key for (_, key), value in last_values.items() if key not in expected or value != expected[key]}
        return wrong_keys | (expected.keys() - {key for _, key in last_values})


def advised_commands(warning: str) -> str:
    """Return the commands of the guide's section to which a warning points: "...: see PAGE, 'HEADING'."."""
    page, _, heading = warning.rpartition(": see ")[2].removesuffix("'.").partition(", '")
    section = (ROOT / page).read_text().partition(f"# {heading}\n")[2].partition("\n#")[0]
    (commands,) = code_blocks(section, "shell")
    return commands
