"""BrokerHeartbeat (key 63): a broker reports to the active controller, and may request unfencing or a shutdown.

Errors: BROKER_ID_NOT_REGISTERED, NOT_CONTROLLER, STALE_BROKER_EPOCH.
Source: KIP-631, KIP-841 (shutdown), KIP-858 (v1), KIP-1066 (v2).
"""

from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest, BrokerHeartbeatResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: BrokerHeartbeatRequest) -> BrokerHeartbeatResponse:
    return await broker.members.heartbeat(request, ctx.client)
