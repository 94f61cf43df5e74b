"""DeleteTopics (key 20): delete topics by name, from v6 on by id too.

Errors, per topic: INVALID_REQUEST, NOT_CONTROLLER, THROTTLING_QUOTA_EXCEEDED, TOPIC_DELETION_DISABLED,
UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-4, KIP-599 (v5), KIP-516 (v6).
"""

from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicsResponse
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import topics
from kcli_server.quotas.controller_mutation_quota import ControllerMutationQuota
from kcli_server.request_context import RequestContext

FIRST_STRICT_VERSION = 5  # from this version on, clients know THROTTLING_QUOTA_EXCEEDED


async def handle(broker: Broker, ctx: RequestContext, request: DeleteTopicsRequest) -> DeleteTopicsResponse:
    enabled = broker.config.flag("delete.topic.enable")
    quota = ControllerMutationQuota(ctx.meter, broker.clock.now_ms, strict=ctx.api_version >= FIRST_STRICT_VERSION)
    response = await broker.controller.decide_by_entries(
        lambda image, part: topics.delete_topics(image, part, enabled=enabled, charge_quota=quota),
        request,
        "topics" if request.topics else "topic_names",
        "responses",
        key=lambda topic: topics.deletion_key(broker.controller.image, topic),
    )
    response.throttle_time_ms = quota.wait_ms
    return response
