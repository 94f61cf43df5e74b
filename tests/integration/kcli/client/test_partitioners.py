"""kcli's partitioners put each key where librdkafka's partitioner of the same name puts it."""

import random
from functools import partial

import confluent_kafka
import pytest

from kcli.client.producer.partitioner import partitions_by_key
from tests.support.workloads.clients import create_topic

PARTITIONS = 7
KEYS = [None, b"", *(random.Random(size).randbytes(size) for size in range(1, 60))]


def librdkafka_partitions(broker, topic, partitioner):
    partitions = {}

    def on_delivery(key, error, message):
        partitions[key] = error or message.partition()

    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "partitioner": partitioner})
    for key in KEYS:
        producer.produce(topic, key=key, on_delivery=partial(on_delivery, key))
    assert producer.flush(30) == 0
    return partitions


@pytest.mark.parametrize(
    ("partitioner", "random_keys"),
    [
        ("murmur2", []),
        ("murmur2_random", [None]),
        ("consistent", []),
        ("consistent_random", [None, b""]),
        ("fnv1a", []),
        ("fnv1a_random", [None]),
        ("random", KEYS),
    ],
)
def test_partitioner_maps_each_key_to_the_same_partition_as_librdkafka(broker, partitioner, random_keys):
    create_topic(broker.bootstrap, partitioner, PARTITIONS)
    partitions = librdkafka_partitions(broker, partitioner, partitioner)
    expected = {key: partitions[key] for key in KEYS if key not in random_keys}
    assert partitions_by_key(KEYS, PARTITIONS, partitioner) == expected
