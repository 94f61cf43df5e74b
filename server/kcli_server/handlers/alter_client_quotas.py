"""AlterClientQuotas (key 49): set and remove the quotas of users, client ids and addresses.

Errors per entity: INVALID_REQUEST; for the whole request: NOT_CONTROLLER.
Source: KIP-546, KIP-612.
"""

from kcli_protocol.messages.alter_client_quotas import AlterClientQuotasRequest, AlterClientQuotasResponse
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import client_quotas
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: AlterClientQuotasRequest) -> AlterClientQuotasResponse:
    return await broker.controller.decide_by_entries(
        client_quotas.alter_client_quotas, request, "entries", "entries", key=client_quotas.quota_entity
    )
