"""The response to a Produce for several partitions, one of which loses its leadership while another still waits."""

import asyncio

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.fetch import EpochEndOffset, PartitionData
from kcli_protocol.messages.produce import PartitionProduceResponse, ProduceResponse, TopicProduceResponse
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.broker.partitions.delayed_produce import ALL, DelayedProduce
from tests.support.server_parts.broker_partition import TWO, World, registered

MINE, THEIRS = registered(replicas=(1, 2), isr=(1, 2)), registered(2, 1, (1, 2), (1, 2), partition_epoch=1)


async def test_waiting_produce_fails_if_a_new_leader_has_overwritten_its_records() -> None:
    """The high watermark passes the produced offset again, but a different record is now at that offset."""

    lost, still_led = worlds = World(), World()
    results = [PartitionProduceResponse(0), PartitionProduceResponse(1)]
    for world in worlds:
        world.become(MINE)
        world.append()
    staged = [(result, world.partition, MINE.leader_epoch, 1) for result, world in zip(results, worlds, strict=True)]
    response = DelayedProduce(
        ProduceResponse([TopicProduceResponse("a", partition_responses=results)]), staged, ALL, 5000
    )
    pending = response.settle()
    assert not isinstance(pending, ProduceResponse)
    responded = asyncio.ensure_future(pending)
    await asyncio.sleep(0)

    p = lost.become(THEIRS)
    assert p.follower is not None
    p.handle_fetch_response(p.follower.position, PartitionData(diverging_epoch=EpochEndOffset(0, 0), records=b""))
    assert p.leo == 0
    replacement = build([Record(0, 0, None, b"other")], leader_epoch=THEIRS.leader_epoch)
    p.handle_fetch_response(p.follower.position, PartitionData(high_watermark=1, records=replacement))
    assert p.hw == 1

    still_led.partition.follower_fetched(TWO, 1)
    await responded
    assert [result.error_code for result in results] == [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NONE]
