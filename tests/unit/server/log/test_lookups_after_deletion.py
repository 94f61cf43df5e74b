"""Lookups by timestamp in a log whose first records were deleted, also in the middle of a batch."""

from random import Random

import pytest

from kcli_protocol.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.broker.partitions.timestamp_lookup import MAX_RECORDS_ON_LOOP
from tests.sim.doors import BIRTH_MS
from tests.support.server_parts.share_node import ShareNode
from tests.support.thorough import seeds

NOT_FOUND = -1
TIMES = range(BIRTH_MS, BIRTH_MS + 12)


async def produce(world: ShareNode, timestamps: list[int]) -> None:
    batch = build([Record(0, timestamp, None, b"value") for timestamp in timestamps])
    topic = TopicProduceData("t", world.topic_id("t"), [PartitionProduceData(0, memoryview(batch))])
    response = await world.call_api(ProduceRequest(acks=-1, timeout_ms=1000, topic_data=[topic]))
    assert not response.responses[0].partition_responses[0].error_code


async def delete_before(world: ShareNode, offset: int) -> None:
    request = DeleteRecordsRequest([DeleteRecordsTopic("t", [DeleteRecordsPartition(0, offset)])], 1000)
    assert (await world.call_api(request)).topics[0].partitions[0].low_watermark == offset


async def offset_at(world: ShareNode, timestamp: int) -> int:
    topic = ListOffsetsTopic("t", [ListOffsetsPartition(0, timestamp=timestamp)])
    (partition,) = (await world.call_api(ListOffsetsRequest(-1, topics=[topic]))).topics[0].partitions
    assert not partition.error_code
    return partition.offset


@pytest.mark.parametrize("seed", seeds(2, thorough=50))
async def test_a_lookup_returns_the_first_match_and_never_an_offset_below_the_log_start(seed: int) -> None:
    rng = Random(seed)
    world = ShareNode()
    await world.start()
    await world.create("t")
    timestamps = []
    for count in rng.sample([1, 2, 5, 9, MAX_RECORDS_ON_LOOP + 1], 5):
        timestamps += rng.choices(TIMES, k=count)
        await produce(world, timestamps[-count:])
    for start in [*sorted(rng.sample(range(len(timestamps)), 15)), len(timestamps)]:
        await delete_before(world, start)
        for time in TIMES:
            matches = (offset for offset in range(start, len(timestamps)) if timestamps[offset] >= time)
            assert await offset_at(world, time) == next(matches, NOT_FOUND), f"the log starts at {start}"
