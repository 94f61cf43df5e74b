"""CreateTopics (key 19): create topics. With validate_only, the request is only checked.

Errors, per topic: INVALID_CONFIG, INVALID_PARTITIONS, INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR,
INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, NOT_CONTROLLER, POLICY_VIOLATION, THROTTLING_QUOTA_EXCEEDED,
TOPIC_ALREADY_EXISTS.
Source: KIP-4, KIP-525 (v5), KIP-599 (v6), KIP-516 (v7).
"""

from kcli_protocol.messages.create_topics import CreateTopicsRequest, CreateTopicsResponse
from kcli_server.active_controller.topic_creation import create_topics
from kcli_server.broker.broker import Broker
from kcli_server.quotas.controller_mutation_quota import ControllerMutationQuota
from kcli_server.request_context import RequestContext

FIRST_STRICT_VERSION = 6  # from this version on, clients know THROTTLING_QUOTA_EXCEEDED


async def handle(broker: Broker, ctx: RequestContext, request: CreateTopicsRequest) -> CreateTopicsResponse:
    quota = ControllerMutationQuota(ctx.meter, broker.clock.now_ms, strict=ctx.api_version >= FIRST_STRICT_VERSION)
    response = await create_topics(broker.controller, broker.config.static, broker.rng, request, quota)
    response.throttle_time_ms = quota.wait_ms
    return response
