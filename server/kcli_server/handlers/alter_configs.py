"""AlterConfigs (key 33): replace all configs of resources; what the request leaves out goes back to its default.

A broker checks changes to its own configs itself; the controller handles the rest. This API cannot set logger levels.
Errors per resource: as for IncrementalAlterConfigs.
Source: KIP-133, KIP-226 (brokers).
"""

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.alter_configs import (
    AlterConfigsRequest,
    AlterConfigsResourceResponse,
    AlterConfigsResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.config_changes import AlterApi, alter
from kcli_server.metadata.controller import configs
from kcli_server.request_context import RequestContext

API = AlterApi(
    ApiKey.ALTER_CONFIGS,
    changes_of=lambda image, _, resource: configs.replacement_changes(image, resource),
    decide=configs.replace_configs,
    build_response=AlterConfigsResourceResponse,
    sets_loggers=False,
)


async def handle(broker: Broker, ctx: RequestContext, request: AlterConfigsRequest) -> AlterConfigsResponse:
    return AlterConfigsResponse(responses=await alter(broker, ctx, API, request))
