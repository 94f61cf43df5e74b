"""ConsumerGroupDescribe (key 69): the state, the epochs, the members and the assignments of consumer groups.

Errors, per group: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_ID_NOT_FOUND (also for a group of
another protocol), INVALID_GROUP_ID, NOT_COORDINATOR, UNSUPPORTED_VERSION.
Source: KIP-848, KIP-1099 (v1: a member's type).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.consumer_group_describe import (
    ConsumerGroupDescribeRequest,
    ConsumerGroupDescribeResponse,
    DescribedGroup,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.group_coordinator import check_consumer_protocol
from kcli_server.broker.requests.metadata_view import GROUP_OPERATIONS
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: ConsumerGroupDescribeRequest
) -> ConsumerGroupDescribeResponse:
    groups = await broker.loop_turns.gather(_describe(broker, group_id) for group_id in request.group_ids)
    if request.include_authorized_operations:
        for group in groups:
            if group.error_code == ErrorCode.NONE:
                group.authorized_operations = GROUP_OPERATIONS
    return ConsumerGroupDescribeResponse(groups=groups)


async def _describe(broker: Broker, group_id: str) -> DescribedGroup:
    try:
        check_consumer_protocol(broker.config, broker.image)
        if not group_id:
            raise Rejected(ErrorCode.INVALID_GROUP_ID)
        return await broker.group_coordinator.shard_for(group_id).read(
            lambda core: core.describe_consumer_group(group_id)
        )
    except Rejected as e:
        return DescribedGroup(e.code, e.message, group_id)
