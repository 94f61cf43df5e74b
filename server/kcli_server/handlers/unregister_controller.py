"""UnregisterController (key 94): remove the registration of a controller that was shut down permanently.

Its registration would otherwise prevent upgrades to features that it does not support.

Errors: CONTROLLER_ID_NOT_REGISTERED, INVALID_REQUEST (the active controller), NOT_CONTROLLER, UNSUPPORTED_VERSION.
Source: Apache Kafka 4.4.0.
"""

from kcli_protocol.messages.unregister_controller import UnregisterControllerRequest, UnregisterControllerResponse
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import controllers
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: UnregisterControllerRequest
) -> UnregisterControllerResponse:
    return await broker.controller.decide(
        lambda image: controllers.unregister_controller(image, request, active_id=broker.node_id)
    )
