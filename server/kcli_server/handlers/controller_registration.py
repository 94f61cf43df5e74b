"""ControllerRegistration (key 70): a controller registers its endpoints with the active controller.

Errors: NOT_CONTROLLER, UNSUPPORTED_VERSION.
Source: KIP-919.
"""

from kcli_protocol.messages.controller_registration import ControllerRegistrationRequest, ControllerRegistrationResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: ControllerRegistrationRequest
) -> ControllerRegistrationResponse:
    return await broker.members.register_controller(request)
