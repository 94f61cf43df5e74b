"""IncrementalAlterConfigs (key 44): set, delete, append to and subtract from single settings of resources.

A broker looks at changes of its own settings itself, and sets the levels of its loggers; the rest is the controller's.
Errors, each resource its own: BROKER_ID_NOT_REGISTERED, INVALID_CONFIG, INVALID_REQUEST, INVALID_TOPIC_EXCEPTION,
NOT_CONTROLLER, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-339, KIP-226 (brokers), KIP-412 (loggers).
"""

from kcli_protocol.messages.incremental_alter_configs import (
    AlterConfigsResource,
    AlterConfigsResourceResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.config_changes import change
from kcli_server.broker.settings import logger_levels as loggers
from kcli_server.metadata.controller import configs
from kcli_server.metadata.image import Image
from kcli_server.model.settings.definition import ResourceType
from kcli_server.request_context import RequestContext

KEY = 44


async def handle(
    broker: Broker, ctx: RequestContext, request: IncrementalAlterConfigsRequest
) -> IncrementalAlterConfigsResponse:
    config = broker.config

    def own(resource: AlterConfigsResource) -> bool:
        if resource.resource_type == ResourceType.BROKER_LOGGER:
            loggers.change(config.node_id, resource, validate_only=request.validate_only)
            return True
        return False

    def changes_of(image: Image, resource: AlterConfigsResource) -> configs.Changes:
        return configs.incremental_changes(image, config.static, resource)

    async def others(rest: IncrementalAlterConfigsRequest) -> IncrementalAlterConfigsResponse:
        if ctx.controller:
            return await broker.controller.decide_by_rows(
                lambda image, some: configs.alter_configs_incrementally(image, config.static, some),
                rest,
                "resources",
                "responses",
                key=lambda row: (row.resource_type, row.resource_name),
            )
        response: IncrementalAlterConfigsResponse = await broker.controller_channel.forward(ctx, KEY, rest)
        return response

    answers = await change(broker, ctx, request, changes_of, others, own)
    rows = [
        AlterConfigsResourceResponse(*answer, each.resource_type, each.resource_name)
        for each, answer in zip(request.resources, answers, strict=True)
    ]
    return IncrementalAlterConfigsResponse(responses=rows)
