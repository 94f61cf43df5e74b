"""DescribeAcls (key 29): the ACLs that a filter matches, by resource.

Errors: INVALID_REQUEST, SECURITY_DISABLED (there is no authorizer).
Source: KIP-140, KIP-290 (v1: patterns).
"""

from kcli_protocol.messages.describe_acls import (
    AclDescription,
    DescribeAclsRequest,
    DescribeAclsResource,
    DescribeAclsResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.configs import authorizer as guarding
from kcli_server.metadata.controller import acls
from kcli_server.request_context import RequestContext


def handle(broker: Broker, ctx: RequestContext, request: DescribeAclsRequest) -> DescribeAclsResponse:
    guarding.require_authorizer(broker.authorizer, "No Authorizer is configured on the broker")
    filter_ = acls.AclFilter(
        resource=request.resource_type_filter,
        name=request.resource_name_filter,
        pattern=request.pattern_type_filter,
        principal=request.principal_filter,
        host=request.host_filter,
        operation=request.operation,
        permission=request.permission_type,
    )
    filter_.check()
    by_resource: dict[tuple[int, str, int], list[AclDescription]] = {}
    for acl in acls.matching_acls(broker.image, filter_):
        entries = by_resource.setdefault((acl.resource_type, acl.resource_name, acl.pattern_type), [])
        entries.append(AclDescription(acl.principal, acl.host, acl.operation, acl.permission_type))
    resources = [DescribeAclsResource(*resource, entries) for resource, entries in by_resource.items()]
    return DescribeAclsResponse(resources=resources)
