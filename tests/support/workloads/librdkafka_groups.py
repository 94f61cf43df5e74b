"""Members of a group that use librdkafka, and how they share its partitions."""

from typing import Any

import confluent_kafka


class Rd:
    """A consumer of librdkafka with the records that it has read."""

    def __init__(self, bootstrap: str, topic: str, group: str, strategy: str = "range", **config: Any) -> None:
        self.consumer = confluent_kafka.Consumer(
            {
                "bootstrap.servers": bootstrap,
                "group.id": group,
                "auto.offset.reset": "earliest",
                "enable.auto.commit": False,
                "session.timeout.ms": 6000,
                "heartbeat.interval.ms": 200,
                "partition.assignment.strategy": strategy,
                **config,
            }
        )
        self.values: list[bytes] = []
        self.consumer.subscribe([topic])

    def poll(self) -> None:
        """Take all records that have arrived, or wait a moment for the first one."""
        message = self.consumer.poll(0.05)
        while message is not None:
            if message.error() is None:
                self.values.append(message.value() or b"")
            message = self.consumer.poll(0)

    @property
    def partitions(self) -> set[int]:
        return {place.partition for place in self.consumer.assignment()}

    def close(self) -> None:
        self.consumer.close()


def share(*consumers: Rd) -> list[set[int]]:
    for consumer in consumers:
        consumer.poll()
    return [consumer.partitions for consumer in consumers]


def shared(partitions: int, *consumers: Rd) -> bool:
    parts = share(*consumers)
    return all(parts) and sum(map(len, parts)) == partitions and set.union(*parts) == set(range(partitions))
