"""ReadShareGroupStateSummary (key 87): read the progress of a share group in partitions. For brokers only.

Errors: see broker/coordinators/share_coordinator. Source: KIP-932, KIP-1226 (v1: how many deliveries are complete).
"""

from kcli_protocol.messages.read_share_group_state_summary import (
    ReadShareGroupStateSummaryRequest,
    ReadShareGroupStateSummaryResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.request_slices import in_slices
from kcli_server.request_context import RequestContext


@in_slices("topics", within="partitions", response_field="results", most=200)
async def handle(
    broker: Broker, ctx: RequestContext, request: ReadShareGroupStateSummaryRequest
) -> ReadShareGroupStateSummaryResponse:
    return await broker.share_coordinator.summary(request)
