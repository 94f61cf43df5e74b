"""EndQuorumEpoch (key 54): the leader of the metadata quorum steps down.

Errors: INCONSISTENT_CLUSTER_ID, INVALID_REQUEST; per partition: the quorum's error.
Source: KIP-595, KIP-853 (v1).
"""

from kcli_protocol.messages.end_quorum_epoch import EndQuorumEpochRequest, EndQuorumEpochResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: EndQuorumEpochRequest) -> EndQuorumEpochResponse:
    response: EndQuorumEpochResponse = await broker.controller.handle_replica_request(request)
    return response
