"""SyncGroup: the leader's response waits briefly for the requests of the other members."""

import asyncio

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment
from tests.support.server_parts.one_node import OneNode

PROPERTIES = "offsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\n"


async def join(world, member_id=""):
    request = JoinGroupRequest(
        group_id="billing",
        session_timeout_ms=30_000,
        rebalance_timeout_ms=30_000,
        member_id=member_id,
        protocol_type="consumer",
        protocols=[JoinGroupRequestProtocol("cooperative-sticky", b"")],
    )
    return await world.call(ApiKey.JOIN_GROUP, request, version=3)


async def sync(world, member):
    assignments = [SyncGroupRequestAssignment(peer.member_id, b"partitions") for peer in member.members]
    request = SyncGroupRequest("billing", member.generation_id, member.member_id, assignments=assignments)
    return await world.call(ApiKey.SYNC_GROUP, request, version=3)


async def group_of_two():
    """Return a node, and the JoinGroup responses of the group leader and of the other member."""
    world = OneNode(properties=PROPERTIES)
    await world.start()
    await world.call(ApiKey.FIND_COORDINATOR, FindCoordinatorRequest(coordinator_keys=["billing"]))
    return world, *await asyncio.gather(join(world), join(world))


async def test_late_sync_group_gets_its_assignment_even_if_the_group_leader_rejoins_at_once():
    world, leader, follower = await group_of_two()

    async def sync_and_rejoin():
        await sync(world, leader)
        await join(world, leader.member_id)

    rejoining = asyncio.create_task(sync_and_rejoin())
    await asyncio.sleep(0.02)  # simulated time
    response = await sync(world, follower)
    assert (response.error_code, response.assignment) == (ErrorCode.NONE, b"partitions")
    await asyncio.gather(rejoining, join(world, follower.member_id))
    await world.node.stop()


async def test_a_leader_gets_its_assignment_soon_even_if_a_member_never_syncs():
    world, leader, _ = await group_of_two()
    async with asyncio.timeout(0.1):
        response = await sync(world, leader)
    assert response.assignment == b"partitions"
    await world.node.stop()
