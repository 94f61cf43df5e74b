"""JoinGroup (key 11): become a member of a classic group, or take part in its next generation.

The response is sent when the join phase is over: when all members have joined, or the rebalance timeout has expired.

Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, FENCED_INSTANCE_ID, GROUP_MAX_SIZE_REACHED,
INCONSISTENT_GROUP_PROTOCOL, INVALID_GROUP_ID, INVALID_SESSION_TIMEOUT, MEMBER_ID_REQUIRED, NOT_COORDINATOR,
REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER_ID.
Source: KIP-62 (v1), KIP-394 (v4), KIP-345 (v5), KIP-559 (v7), KIP-800 (v8), KIP-814 (v9).
"""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupResponse
from kcli_server.broker.broker import Broker
from kcli_server.groups.classic.classic_group_rebalance import join_error
from kcli_server.groups.classic.classic_group_requests import JoinGroupCaller
from kcli_server.request_context import RequestContext

FIRST_REBALANCE_TIMEOUT_VERSION = 1


async def handle(broker: Broker, ctx: RequestContext, request: JoinGroupRequest) -> JoinGroupResponse:
    if ctx.api_version < FIRST_REBALANCE_TIMEOUT_VERSION:
        request.rebalance_timeout_ms = request.session_timeout_ms
    limits = broker.group_configs
    if not request.group_id:
        return join_error(request.member_id, ErrorCode.INVALID_GROUP_ID)
    if not limits.min_session_timeout_ms <= request.session_timeout_ms <= limits.max_session_timeout_ms:
        return join_error(request.member_id, ErrorCode.INVALID_SESSION_TIMEOUT)
    name = request.group_instance_id if request.group_instance_id is not None else ctx.client_id or ""
    new_id = f"{name}-{broker.rng.uuid()}"
    caller = JoinGroupCaller(ctx.client_id or "", f"/{ctx.client_host}", new_id, ctx.api_version)
    return await broker.group_coordinator.shard_for(request.group_id).decide_or_park(
        lambda core, now, token: core.join_group(request, caller, now, token)
    )
