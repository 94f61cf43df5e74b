"""The application that the cookbook tests: a shop that writes records, and workers that process them in a group."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from threading import Event

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

WAIT_S = 60
# librdkafka's default backoffs are meant for real networks, and would take most of the time of each test.
SHORT_PAUSES = {"retry.backoff.ms": 10, "reconnect.backoff.ms": 10, "log_level": 0}
READER = SHORT_PAUSES | {"enable.auto.commit": False, "fetch.wait.max.ms": 20, "fetch.error.backoff.ms": 10}


class Shop:
    """A producer. `errors` has the names of the errors with which it has given up on records."""

    def __init__(self, cluster, **configs):
        self.producer = Producer({**cluster.client_config(), **SHORT_PAUSES, "client.id": "shop", **_dotted(configs)})
        self.errors = []

    def send(self, topic, *values, **fields):
        """Send records, and wait until each has been written or has failed."""
        for value in values:
            self.producer.produce(topic, value, on_delivery=self._on_delivery, **fields)
        assert self.producer.flush(WAIT_S) == 0

    def _on_delivery(self, error, record):
        if error:
            self.errors.append(error.name())


class Worker:
    """A member of the group `billing`, which commits each record after it has processed it."""

    def __init__(self, cluster, topic, **configs):
        self._configs = {**cluster.client_config(), **READER, "group.id": "billing", "client.id": "billing"}
        self._configs |= {"auto.offset.reset": "earliest", "heartbeat.interval.ms": 50, **_dotted(configs)}
        if self._configs.get("group.protocol") == "consumer":
            del self._configs["heartbeat.interval.ms"]
        self._topic, self._stop = topic, Event()
        self.processed = []

    def run(self):
        """Process records until the end of `running`. Raises KafkaException if a commit fails."""
        with closing(Consumer(self._configs)) as consumer:
            consumer.subscribe([self._topic])
            while not self._stop.is_set():
                record = consumer.poll(0.02)
                if record is not None and not record.error():
                    self.processed.append(record.value().decode())
                    consumer.commit(record, asynchronous=False)

    @contextmanager
    def running(self) -> Iterator[Worker]:
        """Run in a thread during a `with` block. Its exception, if any, is raised at the end."""
        with ThreadPoolExecutor() as threads:
            result = threads.submit(self.run)
            try:
                yield self
            finally:
                self._stop.set()
                result.result()


def read(cluster, topic):
    """Return the committed values in the first partition of a topic. A tombstone's value is None."""
    configs = {**cluster.client_config(), **READER, "group.id": "unused", "enable.partition.eof": True}
    with closing(Consumer(configs)) as consumer:
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        values = []
        while not (record := consumer.poll(WAIT_S)).error():
            values.append(record.value() and record.value().decode())
        if record.error().code() != KafkaError._PARTITION_EOF:
            raise KafkaException(record.error())
        return values


def _dotted(configs):
    return {name.replace("_", "."): value for name, value in configs.items()}
