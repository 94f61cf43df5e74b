"""WriteShareGroupState (key 85): write changes of the states of share partitions. For brokers only.

Errors: see broker/coordinators/share_coordinator. Source: KIP-932.
"""

from kcli_protocol.messages.write_share_group_state import WriteShareGroupStateRequest, WriteShareGroupStateResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.request_slices import in_slices
from kcli_server.request_context import RequestContext


@in_slices("topics", within="partitions", response_field="results", most=200)
async def handle(
    broker: Broker, ctx: RequestContext, request: WriteShareGroupStateRequest
) -> WriteShareGroupStateResponse:
    return await broker.share_coordinator.write(request)
