"""UnregisterBroker (key 64): remove the registration of a broker that was shut down permanently.

Errors: BROKER_ID_NOT_REGISTERED, NOT_CONTROLLER.
Source: KIP-631.
"""

from kcli_protocol.messages.unregister_broker import UnregisterBrokerRequest, UnregisterBrokerResponse
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import brokers
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: UnregisterBrokerRequest) -> UnregisterBrokerResponse:
    return await broker.controller.decide(lambda image: brokers.unregister_broker(image, broker.config.static, request))
