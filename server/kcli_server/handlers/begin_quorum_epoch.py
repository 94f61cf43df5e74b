"""BeginQuorumEpoch (key 53): the new leader of the metadata quorum announces itself.

Errors: INCONSISTENT_CLUSTER_ID, INVALID_REQUEST; per partition: the quorum's error.
Source: KIP-595, KIP-853 (v1).
"""

from kcli_protocol.messages.begin_quorum_epoch import BeginQuorumEpochRequest, BeginQuorumEpochResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: BeginQuorumEpochRequest) -> BeginQuorumEpochResponse:
    response: BeginQuorumEpochResponse = await broker.controller.handle_replica_request(request)
    return response
