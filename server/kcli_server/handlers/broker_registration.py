"""BrokerRegistration (key 62): a starting broker registers with the active controller.

Errors: DUPLICATE_BROKER_REGISTRATION, INCONSISTENT_CLUSTER_ID, INVALID_REGISTRATION, INVALID_REQUEST, NOT_CONTROLLER,
UNSUPPORTED_VERSION.
Source: KIP-631, KIP-858 (v2), KIP-966 (v3).
"""

from kcli_protocol.messages.broker_registration import BrokerRegistrationRequest, BrokerRegistrationResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: BrokerRegistrationRequest) -> BrokerRegistrationResponse:
    return await broker.members.register(request, ctx.client)
