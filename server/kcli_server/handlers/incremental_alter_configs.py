"""IncrementalAlterConfigs (key 44): set, delete, append to and subtract from single configs of resources.

A broker validates changes to its own configs, and sets the levels of its loggers; the controller does the rest.
Errors, per resource: BROKER_ID_NOT_REGISTERED, INVALID_CONFIG, INVALID_REQUEST, INVALID_TOPIC_EXCEPTION,
NOT_CONTROLLER, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-339, KIP-226 (brokers), KIP-412 (loggers).
"""

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.incremental_alter_configs import (
    AlterConfigsResourceResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.config_changes import AlterApi, alter
from kcli_server.metadata.controller import configs
from kcli_server.request_context import RequestContext

API = AlterApi(
    ApiKey.INCREMENTAL_ALTER_CONFIGS,
    changes_of=configs.incremental_changes,
    decide=configs.alter_configs_incrementally,
    build_response=AlterConfigsResourceResponse,
    sets_loggers=True,
)


async def handle(
    broker: Broker, ctx: RequestContext, request: IncrementalAlterConfigsRequest
) -> IncrementalAlterConfigsResponse:
    return IncrementalAlterConfigsResponse(responses=await alter(broker, ctx, API, request))
