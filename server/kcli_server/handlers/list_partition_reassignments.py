"""ListPartitionReassignments (key 46): the reassignments in progress, of all or of the specified partitions.

Errors: NOT_CONTROLLER.
Source: KIP-455.
"""

from kcli_protocol.messages.list_partition_reassignments import (
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import reassignments
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: ListPartitionReassignmentsRequest
) -> ListPartitionReassignmentsResponse:
    return await broker.controller.decide(
        lambda image: ControllerResult((), reassignments.list_reassignments(image, request))
    )
