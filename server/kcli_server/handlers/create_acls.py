"""CreateAcls (key 30): create ACLs, each of which may fail independently.

Errors: NOT_CONTROLLER, SECURITY_DISABLED (there is no authorizer); per ACL: INVALID_REQUEST, UNSUPPORTED_VERSION (a
range of addresses before metadata.version 4.4-IV1).
Source: KIP-140, KIP-290 (v1: patterns).
"""

from kcli_protocol.messages.create_acls import CreateAclsRequest, CreateAclsResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.configs import authorizer as guarding
from kcli_server.metadata.controller import acls
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: CreateAclsRequest) -> CreateAclsResponse:
    guarding.require_authorizer(broker.authorizer)
    acls.check_acl_count(request)
    return await broker.controller.decide_by_entries(
        lambda image, part: acls.create_acls(image, part, broker.rng.uuid), request, "creations", "results", key=id
    )
