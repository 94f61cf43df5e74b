"""With and without the fast path for plain batches, a broker sends the same responses and stores the same state."""

from random import Random

import pytest

from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from tests.support.server_parts.data_plane import DataPlane, topic_id
from tests.support.server_parts.logs import records
from tests.unit.server.handlers.worlds import plane

PARTITIONS = range(3)
DAY_MS = 86_400_000
TOPIC_CONFIGS = [
    {},
    {"cleanup_policy": "compact"},
    {"message_timestamp_type": "LogAppendTime"},
    {"message_timestamp_before_max_ms": "1000"},
    {"compression_type": "lz4"},
    {"max_message_bytes": "150"},
    {"segment_ms": "5"},
]


def random_batch(rng: Random, broker: DataPlane, index: int) -> memoryview:
    """Return the next batch of a producer, or one that differs from it in one way."""
    now_ms = broker.clock.timestamp_ms()
    producers = broker.partition("a", index).log.producers.describe()
    epoch, sequence = (producers[0].producer_epoch, producers[0].last_sequence + 1) if producers else (1, 0)
    usual = {"producer_id": 7, "producer_epoch": epoch, "base_sequence": sequence, "key": b"k", "at": now_ms}
    deviations = [
        {"producer_id": -1},
        {"producer_epoch": epoch - 1},
        {"producer_epoch": epoch + 1, "base_sequence": 0},
        {"base_sequence": sequence - 1},
        {"base_sequence": sequence + 1},
        {"key": None},
        {"at": now_ms - DAY_MS},
        {"at": now_ms + DAY_MS},
        {"at": -1},
        {"step": 7},
        {"transactional": True},
    ]
    return memoryview(records(rng.randint(1, 4), **usual | (rng.choice(deviations) if rng.random() < 0.4 else {})))


async def produce_at_random(configs: dict[str, str], off: str) -> list[object]:
    """Return the responses, and then the bytes, producers and metrics of each partition."""
    rng = Random(0)
    broker = plane(properties={"fast.paths.off": off})
    broker.create("a", len(PARTITIONS), **configs)
    outcome = list[object]()
    for _ in range(60):
        batches = [PartitionProduceData(index, random_batch(rng, broker, index)) for index in PARTITIONS]
        request = ProduceRequest(None, -1, 1000, [TopicProduceData("a", topic_id("a"), batches)])
        outcome.append(await broker.call(request, 9))
    for index in PARTITIONS:
        partition = broker.partition("a", index)
        assert partition.hw > 0
        for segment in partition.log.segments:
            outcome.append(bytes(partition.read(segment.base, 1 << 20, partition.hw, minimum_one=True).data))
        outcome += [partition.log.producers.describe(), partition.metrics.produces, partition.metrics.bytes_in]
    return outcome


@pytest.mark.parametrize("configs", TOPIC_CONFIGS, ids=str)
async def test_fast_path_changes_no_result(configs: dict[str, str]) -> None:
    assert await produce_at_random(configs, off="") == await produce_at_random(configs, off="plain-batches")
