"""LeaveGroup (key 13): remove a member from a classic group; from v3 on several, and static members by instance id.

Errors, per member from v3 on: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, FENCED_INSTANCE_ID,
INVALID_GROUP_ID, NOT_COORDINATOR, UNKNOWN_MEMBER_ID.
Source: KIP-345 (v3), KIP-800 (v5).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.leave_group import LeaveGroupRequest, LeaveGroupResponse, MemberIdentity
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext

FIRST_BATCHED_VERSION = 3


async def handle(broker: Broker, ctx: RequestContext, request: LeaveGroupRequest) -> LeaveGroupResponse:
    if not request.group_id:
        raise Rejected(ErrorCode.INVALID_GROUP_ID)
    batched = ctx.api_version >= FIRST_BATCHED_VERSION
    if not batched:
        request.members = [MemberIdentity(request.member_id)]
    response = await broker.group_coordinator.shard_for(request.group_id).decide(
        lambda core, now: core.leave_group(request, now)
    )
    return response if batched else LeaveGroupResponse(error_code=response.members[0].error_code)
