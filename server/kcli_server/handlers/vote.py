"""Vote (key 52): a voter requests this node's vote, or a pre-vote.

Errors: INCONSISTENT_CLUSTER_ID, INVALID_REQUEST; the quorum's error is in the partition's entry.
Source: KIP-595, KIP-853 (v1), KIP-996 (v2: pre-vote).
"""

from kcli_protocol.messages.vote import VoteRequest, VoteResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: VoteRequest) -> VoteResponse:
    response: VoteResponse = await broker.controller.handle_replica_request(request)
    return response
