"""ReadShareGroupState (key 84): read the states of share partitions. For brokers only.

Errors: see broker/coordinators/share_coordinator. Source: KIP-932.
"""

from kcli_protocol.messages.read_share_group_state import ReadShareGroupStateRequest, ReadShareGroupStateResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.request_slices import in_slices
from kcli_server.request_context import RequestContext


@in_slices("topics", within="partitions", response_field="results", most=200)
async def handle(
    broker: Broker, ctx: RequestContext, request: ReadShareGroupStateRequest
) -> ReadShareGroupStateResponse:
    return await broker.share_coordinator.read(request)
