"""Changes of configurations: a node first handles its own settings, and forwards the rest to the active controller.

Resources that are refused or finished here are not forwarded. The answers have the order of the request.
Source: KIP-226, KIP-412 (loggers), KIP-590 (what is forwarded), KIP-1066 (cordons).
"""

from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.broker.broker import Broker
from kcli_server.metadata import reconfiguration_checks
from kcli_server.metadata.controller.configs import CORDONED, Changes, refuse_new_cordons
from kcli_server.metadata.image import Image
from kcli_server.model.settings.definition import ResourceType
from kcli_server.model.settings.dynamic import KEY_STORES
from kcli_server.request_context import RequestContext

FORWARDED_AT_ONCE = 500  # resources in one request; other requests are served in between
Answer = tuple[int, str | None]  # error code and message of one resource


async def change(
    broker: Broker,
    ctx: RequestContext,
    request: Any,
    changes_of: Callable[[Image, Any], Changes],
    others: Callable[[Any], Awaitable[Any]],
    own: Callable[[Any], bool] = lambda resource: False,
) -> list[Answer]:
    """Carry out a request. A change of this broker's cordons is answered when the controller places replicas by it.

    request     an AlterConfigsRequest or an IncrementalAlterConfigsRequest
    changes_of  what a resource of the request changes. Raises Rejected
    others      forwards the rest of the request to the controller
    own         handles a resource if it is this node's alone; returns whether it was. Raises Rejected
    """
    counts = Counter((resource.resource_type, resource.resource_name) for resource in request.resources)
    answers: dict[tuple[int, str], Answer] = {}
    remaining = []
    new_cordons: dict[tuple[int, str], str | None] = {}
    for resource in request.resources:
        key = (resource.resource_type, resource.resource_name)
        try:
            # The controller refuses duplicates.
            if counts[key] == 1 and own(resource):
                answers[key] = ErrorCode.NONE, None
                continue
            if counts[key] == 1 and resource.resource_type == ResourceType.BROKER:
                changes = _check_broker_resource(broker, ctx, resource, changes_of)
                if CORDONED in changes and not request.validate_only:
                    new_cordons[key] = changes[CORDONED]
            remaining.append(resource)
        except Rejected as refused:
            answers[key] = refused.code, refused.message
    # The controller has to see duplicates together.
    batch_size = FORWARDED_AT_ONCE if len(counts) == len(request.resources) else len(remaining)
    for start in range(0, len(remaining), batch_size):
        response = await others(replace(request, resources=remaining[start : start + batch_size]))
        for row in response.responses:
            answers[row.resource_type, row.resource_name] = row.error_code, row.error_message
    missing = ErrorCode.UNKNOWN_SERVER_ERROR, None
    for key, value in new_cordons.items():
        if answers.get(key, missing)[0] == ErrorCode.NONE:
            await broker.lifecycle.wait_for_cordons(value)
    return [answers.get((resource.resource_type, resource.resource_name), missing) for resource in request.resources]


def _check_broker_resource(
    broker: Broker, ctx: RequestContext, resource: Any, changes_of: Callable[[Image, Any], Changes]
) -> Changes:
    """Check a change of brokers' settings at the node that a client has sent it to; return what it changes there.

    Raises Rejected: INVALID_CONFIG, INVALID_REQUEST.
    """
    name = resource.resource_name
    if ctx.controller:
        if not ctx.client.forwarded and broker.controller.active:
            image = broker.controller.image
            refuse_new_cordons(image, name, changes_of(image, resource))
        return {}
    reconfiguration_checks.check_resource_name(broker.config, name)
    changes = changes_of(broker.image, resource)
    _check_own(broker, name, changes)
    return changes


def _check_own(broker: Broker, name: str, changes: Changes) -> None:
    """Check that this broker can apply a change of its settings (`name` is its id), or of all brokers' (`name` is "").

    Raises Rejected(INVALID_REQUEST).
    """
    reconfiguration_checks.check_reconfiguration(broker.config, broker.image, name, changes)
    if any(key.endswith(tuple(KEY_STORES)) for key, value in changes.items() if value is not None):
        _check_stores(broker, {**broker.image.config(ResourceType.BROKER, name), **changes})


def _check_stores(broker: Broker, settings: Changes) -> None:
    """Check that the listeners can use the changed key and trust stores."""
    from kcli_security.security_error import SecurityError

    try:
        broker.listener_security.check_stores({key: value for key, value in settings.items() if value is not None})
    except SecurityError as error:
        reason = f"Validation of dynamic config update of SSLFactory failed: {error.message}"
        raise Rejected(ErrorCode.INVALID_REQUEST, reconfiguration_checks.invalid_dynamic_config(reason)) from None
