"""Where a share group starts, and what may delete its state."""

import asyncio

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.describe_share_group_offsets import (
    DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponsePartition,
)
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from kcli_protocol.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteRequestPartition,
    OffsetDeleteRequestTopic,
)
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.support.server_parts.share_node import GROUP, ShareNode

ACCEPT = 1
LEAVE = -1
HOUR_MS = 3_600_000
UPKEEP_S = 300


async def described(world: ShareNode) -> DescribeShareGroupOffsetsResponsePartition:
    request = DescribeShareGroupOffsetsRequest([DescribeShareGroupOffsetsRequestGroup("workers", None)])
    (group,) = (await world.call_api(request)).groups
    return group.topics[0].partitions[0]


async def error_code(world: ShareNode, request) -> int:
    try:
        return (await world.call_api(request)).error_code
    except Rejected as rejection:
        return rejection.code


async def idle_group(properties: str = "") -> ShareNode:
    """Return a node whose share group has accepted two of three records, and has no members."""
    world = ShareNode(f"metadata.max.idle.interval.ms=0\n{properties}")
    await world.set_up()
    await world.produce(b"a", b"b")
    await world.take(ACCEPT, 2)
    assert not (await world.call_api(ShareGroupHeartbeatRequest("workers", "me", LEAVE))).error_code
    await world.produce(b"c")
    assert (await described(world)).lag == 1
    return world


@pytest.mark.parametrize(("duration", "first_offset"), [("PT90M", 2), ("p1dt2h", 1), ("P3D", 0)])
async def test_by_duration_starts_at_the_first_record_of_that_age(duration: str, first_offset: int) -> None:
    world = ShareNode()
    await world.set_up()
    await world.set(GROUP, "workers", {"share.auto.offset.reset": f"by_duration:{duration}"})
    now_ms = world.clock.timestamp_ms()
    for age_hours in (27, 25, 1):
        data = build([Record(0, now_ms - age_hours * HOUR_MS, None, b"value")])
        topic = TopicProduceData("orders", world.topic_id("orders"), [PartitionProduceData(0, data)])
        await world.call_api(ProduceRequest(acks=-1, timeout_ms=1000, topic_data=[topic]))
    await world.fetch_once()
    await asyncio.sleep(1)
    assert (await described(world)).start_offset == first_offset


async def test_pruning_the_state_topic_keeps_the_groups_progress() -> None:
    world = await idle_group("share.coordinator.snapshot.update.records.per.snapshot=0")
    await asyncio.sleep(UPKEEP_S + 1)
    assert world.node.broker.partition("__share_group_state", 0).log_start_offset > 0
    await world.node.stop()
    await world.start()
    await asyncio.sleep(1)
    assert (await described(world)).lag == 1


async def test_an_empty_share_group_neither_expires_nor_is_replaced_by_a_consumer_group() -> None:
    world = await idle_group("offsets.retention.minutes=1\noffsets.retention.check.interval.ms=10000")
    await asyncio.sleep(90)
    join = JoinGroupRequest("workers", 10_000, 10_000, "", None, "consumer", [JoinGroupRequestProtocol("range", b"")])
    assert await error_code(world, join) == ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    assert (await described(world)).lag == 1


async def test_offset_delete_does_not_reach_a_share_group() -> None:
    world = await idle_group()
    request = OffsetDeleteRequest("workers", [OffsetDeleteRequestTopic("orders", [OffsetDeleteRequestPartition(0)])])
    assert await error_code(world, request) == ErrorCode.GROUP_ID_NOT_FOUND
    assert (await described(world)).lag == 1
