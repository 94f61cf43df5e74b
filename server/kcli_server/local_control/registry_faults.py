"""Applies fault rules to the HTTP requests of the schema registry."""

import logging
from collections.abc import Iterable

from kcli_server.interception.rules import registry_status
from kcli_server.interception.selector import REGISTRY
from kcli_server.local_control.active_rules import ActiveRule
from kcli_server.local_control.faulty_call import MAX_LOGGED, NOT_COUNTED
from kcli_server.net.http_server import HttpHandler, HttpRequest, HttpResponse
from kcli_server.net.service import Disconnect
from kcli_server.schema_registry.service import json_response

log = logging.getLogger(__name__)


async def serve_with_faults(rules: Iterable[ActiveRule], serve: HttpHandler, request: HttpRequest) -> HttpResponse:
    """Serve a schema registry request, applying fault rules. All delays apply, but only the oldest failing rule fires.

    Raises Disconnect if a fault closes the connection.
    """
    fired: list[ActiveRule] = []
    failure = None
    for active in rules:
        rule = active.rule
        can_fire = rule.selector.is_for_registry and not active.is_spent and not (failure and rule.effect.is_failure)
        if can_fire and _fire(active, request):
            fired.append(active)
            if rule.effect.is_failure:
                failure = rule

    response = None
    if failure is None or failure.effect.after_work or failure.effect.lose_response:
        response = await serve(request)
    for active in fired:
        if delay_ms := active.rule.effect.delay_ms:
            await active.delay(delay_ms)
    if failure is None:
        assert response is not None
        return response
    if failure.effect.error is None:
        raise Disconnect
    error = {"error_code": int(failure.effect.error), "message": f"Injected by fault {failure.id}"}
    status = registry_status(failure.effect.error)
    assert status is not None
    return json_response(request, status, error)


def _fire(active: ActiveRule, request: HttpRequest) -> bool:
    """Count the request for a fault rule, and return whether the rule fires."""
    try:
        effect = active.fire(REGISTRY)
    except OSError as error:
        log.warning(NOT_COUNTED, active.rule.id, error.strerror)
        return False
    if effect is not None and active.fired_here <= MAX_LOGGED:
        log.info("Fault %d: %s %s %r: %s", active.rule.id, REGISTRY, request.method, request.target, effect)
    return effect is not None
