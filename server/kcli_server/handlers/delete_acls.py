"""DeleteAcls (key 31): delete the ACLs that filters match, and return them.

Errors: NOT_CONTROLLER, SECURITY_DISABLED (there is no authorizer); per filter: INVALID_REQUEST.
Source: KIP-140, KIP-290 (v1: patterns).
"""

from kcli_protocol.messages.delete_acls import DeleteAclsRequest, DeleteAclsResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.configs import authorizer as guarding
from kcli_server.metadata.controller import acls
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: DeleteAclsRequest) -> DeleteAclsResponse:
    guarding.require_authorizer(broker.authorizer)
    return await broker.controller.decide_by_entries(acls.delete_acls, request, "filters", "filter_results", key=id)
