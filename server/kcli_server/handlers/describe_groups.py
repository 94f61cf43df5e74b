"""DescribeGroups (key 15): the state, protocol and members of classic groups.

Errors, per group: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_ID_NOT_FOUND (v6; earlier versions
report such a group as Dead), NOT_COORDINATOR.
Source: KIP-430 (v3), KIP-345 (v4), KIP-1043 (v6).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.describe_groups import DescribedGroup, DescribeGroupsRequest, DescribeGroupsResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.metadata_view import GROUP_OPERATIONS
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: DescribeGroupsRequest) -> DescribeGroupsResponse:
    groups = await broker.loop_turns.gather(_describe(broker, ctx, group_id) for group_id in request.groups)
    if request.include_authorized_operations:
        for group in groups:
            if group.error_code == ErrorCode.NONE:
                group.authorized_operations = GROUP_OPERATIONS
    return DescribeGroupsResponse(groups=groups)


async def _describe(broker: Broker, ctx: RequestContext, group_id: str) -> DescribedGroup:
    try:
        return await broker.group_coordinator.shard_for(group_id).read(
            lambda core: core.describe_classic_group(group_id, ctx.api_version)
        )
    except Rejected as e:
        return DescribedGroup(e.code, e.message, group_id)
