"""Real clients under load while a test causes faults, and the history of their events (history.py).

The producers are librdkafka's, idempotent, with acks=all; each value is sent once and named after its client and
number. A reader follows all partitions from their start, and requests their end offsets. All clients append events to
one list. The padding of a value is sent and checked, but not recorded.
"""

import threading
from collections.abc import Mapping, Sequence
from time import monotonic, monotonic_ns
from typing import Any, Literal

import confluent_kafka
from confluent_kafka import TopicPartition

from tests.support.workloads import history
from tests.support.workloads.clients import consume, librdkafka_consumer
from tests.support.workloads.history import FINAL, Event

MAX_UNACKNOWLEDGED = 500
FLUSH_S = 60
STOP_S = 240  # longer than a flush, and than the timeouts of the end offsets of 100 partitions
READER = "reader"
PAUSE_S = 0.01
FILLER = "."
# Errors that a broker returns only if it did not write; after any other error the write may have happened.
REJECTIONS = {"MSG_SIZE_TOO_LARGE", "INVALID_TIMESTAMP", "TOPIC_AUTHORIZATION_FAILED", "INVALID_MSG"}
LOST_PLACE = (confluent_kafka.KafkaError._AUTO_OFFSET_RESET, confluent_kafka.KafkaError.OFFSET_OUT_OF_RANGE)
Kind = Literal["invoke", "ok", "fail", "info"]


class ReaderHangs(TimeoutError):
    """The producers have stopped, but the reader has not. The history can be judged, but may lack some reads.

    A consumer of librdkafka 2.16 can deadlock if a broker leaves the metadata during the validation of an offset:
    rd_kafka_toppar_undelegate and rd_kafka_toppar_handle_OffsetForLeaderEpoch take two locks in opposite orders.
    """


class Workload:
    """A producer and consumer load: call `start`, inject faults, call `stop`, then check the history with `judge`."""

    def __init__(
        self,
        bootstrap: str,
        topic: str,
        partitions: int,
        producers: int = 2,
        value_bytes: int = 100,
        *,
        rate: float | None = None,
        max_unacknowledged: int = MAX_UNACKNOWLEDGED,
        configs: Mapping[str, Any] | None = None,
    ) -> None:
        """Set up the workload.

        rate                records per second of each producer; None: unlimited
        max_unacknowledged  the maximum number of unacknowledged records of each producer
        configs             producer configs; the configs that the history needs override them
        """
        self.events: list[Event] = []  # list.append is atomic: no lock
        self.last_ok_ns = [0] * partitions  # the time of each partition's last acknowledgement
        self.fatal: list[str] = []  # fatal producer errors: the broker has lost records that it acknowledged
        self.lost_places: list[str] = []  # errors of the reader whose position was out of range
        self._bootstrap, self._topic, self._partitions = bootstrap, topic, partitions
        self._names = [f"{topic}-{partition}" for partition in range(partitions)]
        self._filler = FILLER * value_bytes
        self._rate, self._max_unacknowledged = rate, max_unacknowledged
        self._configs = {"reconnect.backoff.max.ms": 200} if configs is None else configs
        self._stopping = threading.Event()
        self._failures: list[BaseException] = []
        mains = [(self._produce, f"p{number}") for number in range(producers)] + [(self._read, READER)]
        self._threads = [threading.Thread(target=self._guard, args=main, name=main[1], daemon=True) for main in mains]

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """Wait for all responses, and stop the producers. All brokers must be running."""
        self._stopping.set()
        deadline = monotonic() + STOP_S
        for thread in self._threads:
            thread.join(deadline - monotonic())
        if self._failures:
            raise self._failures[0]
        if hanging := [thread.name for thread in self._threads if thread.is_alive()]:
            message = f"waited {STOP_S} s for these clients to stop: {', '.join(hanging)}"
            raise ReaderHangs(message) if hanging == [READER] else TimeoutError(message)

    def abandon(self) -> None:
        """Stop without waiting for responses."""
        self._stopping.set()

    def flows(self, within_s: float) -> bool:
        """Whether every partition has acknowledged something in the last `within_s` seconds."""
        return min(self.last_ok_ns) > monotonic_ns() - within_s * 1e9

    @property
    def acknowledged(self) -> int:
        return history.acknowledged(self.events)

    def judge(self) -> list[history.Anomaly]:
        """Read every partition from its start, and check the history against it."""
        for partition in range(self._partitions):
            records = [
                (r.offset, self._value(r.value or b""))
                for r in consume(self._bootstrap, self._topic, partition=partition)
            ]
            self._note("ok", "poll", FINAL, partition, records=tuple(records), start=0)
        return history.check(self.events)

    def _guard(self, main: Any, name: str) -> None:
        try:
            main(name)
        except confluent_kafka.KafkaException as e:
            self.fatal.append(f"{name}: {e.args[0].str()}")
        except BaseException as e:
            self._failures.append(e)
            raise

    def _note(
        self, kind: Kind, operation: Literal["send", "poll", "end"], client: str, partition: int, **fields: Any
    ) -> None:
        self.events.append(Event(kind, operation, monotonic_ns(), client, self._names[partition], **fields))

    def _value(self, data: bytes) -> str:
        """Return a value without its padding; if the padding has the wrong length, the size is appended."""
        value = data.decode(errors="replace").rstrip(FILLER)
        return value if len(data) == len(value) + len(self._filler) else f"{value} of {len(data)} bytes"

    def _produce(self, name: str) -> None:
        producer = confluent_kafka.Producer(
            {
                "linger.ms": 2,
                "log_level": 0,
                **self._configs,
                "bootstrap.servers": self._bootstrap,
                "client.id": name,
                "enable.idempotence": True,
                "acks": "all",
            }
        )

        def delivered(error: Any, message: Any) -> None:
            value, partition = self._value(message.value()), message.partition()
            if not error:
                offset = history.NO_OFFSET if message.offset() is None else message.offset()
                self._note("ok", "send", name, partition, value=value, offset=offset)
                self.last_ok_ns[partition] = monotonic_ns()
            else:
                kind: Kind = "fail" if error.name() in REJECTIONS else "info"
                self._note(kind, "send", name, partition, value=value)

        number, began = 0, monotonic()
        while not self._stopping.is_set():
            if self._rate is not None and number > self._rate * (monotonic() - began):
                producer.poll(PAUSE_S)
            elif len(producer) < self._max_unacknowledged:
                value, partition = f"{name}-{number}", number % self._partitions
                self._note("invoke", "send", name, partition, value=value)
                data = (value + self._filler).encode()
                producer.produce(self._topic, data, value.encode(), partition=partition, on_delivery=delivered)
                number += 1
                producer.poll(0)
            else:
                producer.poll(PAUSE_S)
                began = (
                    monotonic() - number / self._rate if self._rate else began
                )  # the producer need not catch up on missed sends
        unsent = producer.flush(FLUSH_S)
        assert not unsent, f"{name} waited {FLUSH_S} s for {unsent} answers"

    def _read(self, name: str) -> None:
        places = [TopicPartition(self._topic, partition, 0) for partition in range(self._partitions)]
        requested_s = monotonic()
        with librdkafka_consumer(self._bootstrap, {"enable.partition.eof": False, "log_level": 0}) as consumer:
            consumer.assign(places)
            while not self._stopping.is_set():
                self._polled(name, consumer.consume(1000, 0.1))
                if monotonic() - requested_s > 0.5:
                    requested_s = monotonic()
                    self._request_end_offsets(name, consumer, places)

    def _polled(self, name: str, messages: Sequence[Any]) -> None:
        records: dict[int, list[history.PolledRecord]] = {}
        for message in messages:
            if not message.error():
                records.setdefault(message.partition(), []).append((message.offset(), self._value(message.value())))
            elif message.error().code() in LOST_PLACE:
                self.lost_places.append(f"{self._names[message.partition()]}: {message.error().str()}")
        for partition, offsets in records.items():
            self._note("ok", "poll", name, partition, records=tuple(offsets))

    def _request_end_offsets(self, name: str, consumer: Any, places: Sequence[TopicPartition]) -> None:
        for place in places:
            self._note("invoke", "end", name, place.partition)
            try:
                _, end = consumer.get_watermark_offsets(place, timeout=1)
            except confluent_kafka.KafkaException:
                self._note("info", "end", name, place.partition)
                return
            self._note("ok", "end", name, place.partition, offset=end)
