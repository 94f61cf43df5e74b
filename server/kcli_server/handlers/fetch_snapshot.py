"""FetchSnapshot (key 59): a replica of the metadata log fetches a piece of a snapshot.

Errors: INCONSISTENT_CLUSTER_ID, INVALID_REQUEST; per partition: the quorum's error.
Source: KIP-630, KIP-853 (v1).
"""

from kcli_protocol.messages.fetch_snapshot import FetchSnapshotRequest, FetchSnapshotResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: FetchSnapshotRequest) -> FetchSnapshotResponse:
    response: FetchSnapshotResponse = await broker.controller.handle_replica_request(request)
    return response
