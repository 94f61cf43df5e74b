"""DeleteGroups (key 42): delete groups without members, with all their offsets or share-partition states.

Errors, per group: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP,
NOT_COORDINATOR.
Source: KIP-229.
"""

from kcli_protocol.errors import Rejected
from kcli_protocol.messages.delete_groups import DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.share_offsets import forget_states
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: DeleteGroupsRequest) -> DeleteGroupsResponse:
    results = await broker.loop_turns.gather(
        _delete(broker, group_id) for group_id in dict.fromkeys(request.groups_names)
    )
    return DeleteGroupsResponse(results=results)


async def _delete(broker: Broker, group_id: str) -> DeletableGroupResult:
    try:
        shard = broker.group_coordinator.shard_for(group_id)
        if await shard.read(lambda core: core.shared_partitions(group_id)):
            await forget_states(broker, group_id, None)
        return (await shard.decide(lambda core, now: core.delete_groups([group_id], now)))[0]
    except Rejected as e:
        return DeletableGroupResult(group_id, e.code)
