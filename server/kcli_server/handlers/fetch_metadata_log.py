"""Fetch (key 1) on a controller's listener: a replica of the metadata log fetches the next records.

Unlike a broker's Fetch, it has no sessions and one partition; epochs show where two logs diverge.
Errors: INCONSISTENT_CLUSTER_ID, INVALID_REQUEST; per partition: the quorum's error.
Source: KIP-595, KIP-630, KIP-853 (v17), KIP-1166 (v18).
"""

from kcli_protocol.messages.fetch import FetchRequest, FetchResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: FetchRequest) -> FetchResponse:
    response: FetchResponse = await broker.controller.handle_replica_request(request)
    return response
