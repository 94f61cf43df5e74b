"""AlterPartitionReassignments (key 45): move replicas of partitions to other brokers, or cancel such moves.

The response is sent once the moves have begun; ListPartitionReassignments returns the moves in progress.
Errors: NOT_CONTROLLER; per partition: INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT,
NO_REASSIGNMENT_IN_PROGRESS, POLICY_VIOLATION, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-455, KIP-860 (v1: whether the replication factor may change).
"""

from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse,
)
from kcli_server.active_controller.partition_reassignment import reassign_partitions
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: AlterPartitionReassignmentsRequest
) -> AlterPartitionReassignmentsResponse:
    return await reassign_partitions(broker.controller, broker.config.static, request)
