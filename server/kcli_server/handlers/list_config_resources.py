"""ListConfigResources (key 74): the resources that can have configs, by type.

Version 0 is for client metrics only, and has no resource type.
Errors: UNSUPPORTED_VERSION (an unknown type).
Source: KIP-714 (v0), KIP-1142 (v1).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.list_config_resources import (
    ConfigResource,
    ListConfigResourcesRequest,
    ListConfigResourcesResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.metadata_view import reachable
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType
from kcli_server.request_context import RequestContext

KINDS = (
    ResourceType.GROUP,
    ResourceType.CLIENT_METRICS,
    ResourceType.BROKER_LOGGER,
    ResourceType.BROKER,
    ResourceType.TOPIC,
)


def handle(broker: Broker, ctx: RequestContext, request: ListConfigResourcesRequest) -> ListConfigResourcesResponse:
    supported = KINDS if ctx.api_version else (ResourceType.CLIENT_METRICS,)
    requested = set(request.resource_types) or set(supported)
    if not requested <= set(supported):
        raise Rejected(ErrorCode.UNSUPPORTED_VERSION)
    return ListConfigResourcesResponse(
        config_resources=[
            ConfigResource(name, kind)
            for kind in supported
            if kind in requested
            for name in _names(broker.image, kind, ctx.listener)
        ]
    )


def _names(image: Image, kind: ResourceType, listener: str) -> list[str]:
    """Return the names of the config resources of one type.

    Topics and brokers always have configs; other resources exist once one of their configs is set.
    """
    if kind == ResourceType.TOPIC:
        return sorted(image.topics)
    if kind in (ResourceType.BROKER, ResourceType.BROKER_LOGGER):
        return [str(node.broker_id) for node, _, _ in reachable(image, listener)]
    return sorted(resource.name for resource in image.configs if resource.type == kind and resource.name)
