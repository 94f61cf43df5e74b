"""Changes of configurations: a node first handles its own configs, and forwards the rest to the active controller.

Resources that are rejected or finished here are not forwarded. The responses have the order of the request.
Source: KIP-226, KIP-412 (loggers), KIP-590 (what is forwarded), KIP-1066 (cordons).
"""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class
from kcli_server.broker.broker import Broker
from kcli_server.broker.configs import logger_levels
from kcli_server.metadata import reconfiguration_checks
from kcli_server.metadata.configs_lookup import StaticConfigs
from kcli_server.metadata.controller.configs import CORDONED, Changes, reject_new_cordons
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.configs.dynamic import KEY_STORES
from kcli_server.request_context import RequestContext

# A request to the controller has at most this many resources, so that other requests are served in between.
FORWARDED_AT_ONCE = 500
# The error code and the message for one resource.
ResourceResult = tuple[int, str | None]


@value_class
class AlterApi[ResourceResponse]:
    """What differs between AlterConfigs and IncrementalAlterConfigs.

    changes_of      says what a resource of the request changes, or raises Rejected
    decide          is the controller's decision about a request
    build_response  makes the response for a resource from an error code, a message, its type and its name
    sets_loggers    says whether the API can set the levels of a node's loggers
    """

    key: int
    changes_of: Callable[[Image, StaticConfigs, Any], Changes]
    decide: Callable[[Image, StaticConfigs, Any], ControllerResult[Any]]
    build_response: Callable[[int, str | None, int, str], ResourceResponse]
    sets_loggers: bool


async def alter[ResourceResponse](
    broker: Broker, ctx: RequestContext, api: AlterApi[ResourceResponse], request: Any
) -> list[ResourceResponse]:
    """Handle AlterConfigs or IncrementalAlterConfigs, and return the response for each resource of the request.

    If this broker's cordoned log directories change, the response waits until the controller honors the change.
    """
    counts = Counter((resource.resource_type, resource.resource_name) for resource in request.resources)
    results: dict[tuple[int, str], ResourceResult] = {}
    remaining = []
    new_cordons: dict[tuple[int, str], str | None] = {}
    for resource in request.resources:
        key = (resource.resource_type, resource.resource_name)
        try:
            # The controller rejects duplicates.
            if counts[key] == 1 and api.sets_loggers and resource.resource_type == ResourceType.BROKER_LOGGER:
                logger_levels.change(broker.config.node_id, resource, validate_only=request.validate_only)
                results[key] = ErrorCode.NONE, None
                continue
            if counts[key] == 1 and resource.resource_type == ResourceType.BROKER:
                changes = _check_broker_resource(broker, ctx, api, resource)
                if CORDONED in changes and not request.validate_only:
                    new_cordons[key] = changes[CORDONED]
            remaining.append(resource)
        except Rejected as error:
            results[key] = error.code, error.message
    # The controller has to see duplicates together.
    batch_size = FORWARDED_AT_ONCE if len(counts) == len(request.resources) else len(remaining)
    for start in range(0, len(remaining), batch_size):
        batch = replace(request, resources=remaining[start : start + batch_size])
        response = await _forward_to_controller(broker, ctx, api, batch)
        for result in response.responses:
            results[result.resource_type, result.resource_name] = result.error_code, result.error_message
    missing = ErrorCode.UNKNOWN_SERVER_ERROR, None
    for key, value in new_cordons.items():
        if results.get(key, missing)[0] == ErrorCode.NONE:
            await broker.lifecycle.wait_for_cordons(value)
    keys = ((resource.resource_type, resource.resource_name) for resource in request.resources)
    return [api.build_response(*results.get(key, missing), *key) for key in keys]


async def _forward_to_controller[ResourceResponse](
    broker: Broker, ctx: RequestContext, api: AlterApi[ResourceResponse], request: Any
) -> Any:
    if not ctx.controller:
        return await broker.controller_channel.forward(ctx, api.key, request)
    return await broker.controller.decide_by_entries(
        lambda image, part: api.decide(image, broker.config.static, part),
        request,
        "resources",
        "responses",
        key=lambda resource: (resource.resource_type, resource.resource_name),
    )


def _check_broker_resource[ResourceResponse](
    broker: Broker, ctx: RequestContext, api: AlterApi[ResourceResponse], resource: Any
) -> Changes:
    """Validate a broker config change on the node that received it from a client, and return the changes for this node.

    Raises Rejected: INVALID_CONFIG, INVALID_REQUEST.
    """
    name = resource.resource_name
    if ctx.controller:
        if not ctx.client.forwarded and broker.controller.active:
            image = broker.controller.image
            reject_new_cordons(image, name, api.changes_of(image, broker.config.static, resource))
        return {}
    reconfiguration_checks.check_resource_name(broker.config, name)
    changes = api.changes_of(broker.image, broker.config.static, resource)
    _check_own(broker, name, changes)
    return changes


def _check_own(broker: Broker, name: str, changes: Changes) -> None:
    """Check that this broker can apply dynamic config changes. `name` is its id, or "" for the cluster-wide default.

    Raises Rejected(INVALID_REQUEST).
    """
    reconfiguration_checks.check_reconfiguration(broker.config, broker.image, name, changes)
    if any(key.endswith(tuple(KEY_STORES)) for key, value in changes.items() if value is not None):
        _check_stores(broker, {**broker.image.config(ResourceType.BROKER, name), **changes})


def _check_stores(broker: Broker, configs: Changes) -> None:
    """Check that the TLS listeners can use the keystores and truststores in a dynamic config change."""
    from kcli_security.security_error import SecurityError

    try:
        broker.listener_security.check_stores({key: value for key, value in configs.items() if value is not None})
    except SecurityError as error:
        reason = f"Validation of dynamic config update of SSLFactory failed: {error.message}"
        raise Rejected(ErrorCode.INVALID_REQUEST, reconfiguration_checks.invalid_dynamic_config(reason)) from None
