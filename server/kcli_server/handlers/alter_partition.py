"""AlterPartition (key 56): a leader proposes the ISR of its partitions to the active controller.

Errors: BROKER_ID_NOT_REGISTERED, NOT_CONTROLLER, STALE_BROKER_EPOCH; per partition: FENCED_LEADER_EPOCH,
INELIGIBLE_REPLICA, INVALID_REQUEST, INVALID_UPDATE_VERSION, NEW_LEADER_ELECTED, NOT_CONTROLLER, UNKNOWN_TOPIC_ID,
UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-497, KIP-704 (v1), KIP-841 (v2), KIP-903 (v3).
"""

from kcli_protocol.messages.alter_partition import AlterPartitionRequest, AlterPartitionResponse
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import alter_partition
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: AlterPartitionRequest) -> AlterPartitionResponse:
    return await broker.controller.decide(lambda image: alter_partition.alter_isr(image, broker.config.static, request))
