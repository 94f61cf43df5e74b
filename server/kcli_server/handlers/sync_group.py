"""SyncGroup (key 14): get the member's assignment in a generation; the group's leader sends all assignments.

A cooperative leader that revokes partitions joins again at once, and a member whose SyncGroup arrives after that misses
the generation. In Apache Kafka, the time that the leader's request takes nearly always prevents this. Here, the
leader's response waits briefly for the requests of the other members.

Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, FENCED_INSTANCE_ID, ILLEGAL_GENERATION,
INCONSISTENT_GROUP_PROTOCOL, INVALID_GROUP_ID, NOT_COORDINATOR, REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER_ID.
Source: KIP-345 (v3), KIP-559 (v5).
"""

import asyncio

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext

FIRST_PROTOCOL_VERSION = 5
LEADER_WAIT_STEPS = 25
LEADER_WAIT_STEP_S = 0.002


async def handle(broker: Broker, ctx: RequestContext, request: SyncGroupRequest) -> SyncGroupResponse:
    if not request.group_id:
        raise Rejected(ErrorCode.INVALID_GROUP_ID)
    if ctx.api_version >= FIRST_PROTOCOL_VERSION and None in (request.protocol_type, request.protocol_name):
        raise Rejected(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    shard = broker.group_coordinator.shard_for(request.group_id)
    response = await shard.decide_or_park(lambda core, now, token: core.sync_group(request, now, token))
    for _ in range(LEADER_WAIT_STEPS if request.assignments else 0):
        if not shard.core.awaits_sync(request.group_id):
            break
        await asyncio.sleep(LEADER_WAIT_STEP_S)
    return response
