"""AlterConfigs (key 33): replace all settings of resources; what the request leaves out goes back to its default.

A broker looks at changes of its own settings itself; the rest is the controller's. Levels of loggers are not set so.
Errors, each resource its own: as IncrementalAlterConfigs.
Source: KIP-133, KIP-226 (brokers).
"""

from kcli_protocol.messages.alter_configs import (
    AlterConfigsRequest,
    AlterConfigsResourceResponse,
    AlterConfigsResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.config_changes import change
from kcli_server.metadata.controller import configs
from kcli_server.request_context import RequestContext

KEY = 33


async def handle(broker: Broker, ctx: RequestContext, request: AlterConfigsRequest) -> AlterConfigsResponse:
    config = broker.config

    async def others(rest: AlterConfigsRequest) -> AlterConfigsResponse:
        if ctx.controller:
            return await broker.controller.decide_by_rows(
                lambda image, some: configs.replace_configs(image, config.static, some),
                rest,
                "resources",
                "responses",
                key=lambda row: (row.resource_type, row.resource_name),
            )
        response: AlterConfigsResponse = await broker.controller_channel.forward(ctx, KEY, rest)
        return response

    answers = await change(broker, ctx, request, configs.replacement_changes, others)
    rows = [
        AlterConfigsResourceResponse(*answer, each.resource_type, each.resource_name)
        for each, answer in zip(request.resources, answers, strict=True)
    ]
    return AlterConfigsResponse(responses=rows)
