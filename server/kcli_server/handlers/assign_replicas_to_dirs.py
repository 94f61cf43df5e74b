"""AssignReplicasToDirs (key 73): a broker reports the log directories of its replicas.

Errors: BROKER_ID_NOT_REGISTERED, NOT_CONTROLLER, STALE_BROKER_EPOCH; per partition: NOT_LEADER_OR_FOLLOWER,
UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-858.
"""

from kcli_protocol.messages.assign_replicas_to_dirs import AssignReplicasToDirsRequest, AssignReplicasToDirsResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: AssignReplicasToDirsRequest
) -> AssignReplicasToDirsResponse:
    return await broker.members.assign_directories(request)
