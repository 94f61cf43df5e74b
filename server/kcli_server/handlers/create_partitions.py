"""CreatePartitions (key 37): add partitions to topics. With validate_only, the request is only checked.

Errors, per topic: INVALID_PARTITIONS, INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR, INVALID_REQUEST,
NOT_CONTROLLER, POLICY_VIOLATION, THROTTLING_QUOTA_EXCEEDED, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-195, KIP-599 (v3).
"""

from kcli_protocol.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsResponse
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import create_partitions
from kcli_server.quotas.controller_mutation_quota import ControllerMutationQuota
from kcli_server.request_context import RequestContext

FIRST_STRICT_VERSION = 3  # from this version on, clients know THROTTLING_QUOTA_EXCEEDED


async def handle(broker: Broker, ctx: RequestContext, request: CreatePartitionsRequest) -> CreatePartitionsResponse:
    quota = ControllerMutationQuota(ctx.meter, broker.clock.now_ms, strict=ctx.api_version >= FIRST_STRICT_VERSION)
    response = await broker.controller.decide(
        lambda image: create_partitions.add_partitions(image, request, broker.rng.below, quota)
    )
    response.throttle_time_ms = quota.wait_ms
    return response
