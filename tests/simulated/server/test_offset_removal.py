"""The coordinator removes a group's offsets even if their tombstones do not fit into one batch."""

import asyncio

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.list_groups import ListGroupsRequest
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup
from tests.sim.inodes import Temper
from tests.support.server_parts.share_node import ShareNode

PARTITIONS = 40
GROUP = "a-group-with-a-long-name" * 3
PROPERTIES = """
message.max.bytes=1000
offsets.retention.minutes=1
offsets.retention.check.interval.ms=5000
"""


async def node_with_offsets() -> ShareNode:
    """The group has an offset for each partition of `clicks`, and one for `orders`."""
    world = ShareNode(PROPERTIES)
    await world.set_up()
    await world.create("clicks", partitions=PARTITIONS)
    await world.call_api(FindCoordinatorRequest(coordinator_keys=[GROUP]))  # creates the topic
    await asyncio.sleep(0.5)
    for name, index in [("orders", 0), *(("clicks", index) for index in range(PARTITIONS))]:
        topic = OffsetCommitRequestTopic(name, world.topic_id(name), [OffsetCommitRequestPartition(index, 1)])
        await world.call_api(OffsetCommitRequest(GROUP, topics=[topic]))
    assert await offset_counts(world) == {"orders": 1, "clicks": PARTITIONS}
    return world


async def offset_counts(world: ShareNode) -> dict[str, int]:
    request = OffsetFetchRequest(groups=[OffsetFetchRequestGroup(GROUP, topics=None)])
    (group,) = (await world.call(ApiKey.OFFSET_FETCH, request, 9)).groups
    assert not group.error_code
    return {topic.name: len(topic.partitions) for topic in group.topics}


async def test_many_offsets_expire_together_with_their_group() -> None:
    world = await node_with_offsets()
    await asyncio.sleep(66)
    assert await offset_counts(world) == {}
    assert not (await world.call_api(ListGroupsRequest())).groups


async def test_the_many_offsets_of_a_deleted_topic_are_removed_permanently() -> None:
    world = await node_with_offsets()
    await world.call_api(DeleteTopicsRequest([DeleteTopicState("clicks")], timeout_ms=10_000))
    await asyncio.sleep(1)
    assert await offset_counts(world) == {"orders": 1}
    world.power_cut(Temper.KEEP)
    await world.start()
    await asyncio.sleep(1)
    assert await offset_counts(world) == {"orders": 1}
