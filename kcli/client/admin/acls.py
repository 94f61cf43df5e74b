"""The Admin calls that describe, create and delete ACLs. Source: KIP-140, KIP-290."""

from collections.abc import Collection, Mapping
from typing import Any

from kcli.client.admin import response_values
from kcli.client.admin.features import advise_on_upgrade
from kcli.client.admin.routing import Routing
from kcli.client.model.acls import Acl, AclEntry, AclRemoval, ResourcePattern
from kcli.errors import BrokerError
from kcli_protocol.messages.create_acls import AclCreation, CreateAclsRequest
from kcli_protocol.messages.delete_acls import DeleteAclsFilter, DeleteAclsRequest
from kcli_protocol.messages.describe_acls import DescribeAclsRequest

KINDS = ("UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER")
MATCHES = ("UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED")
OPERATIONS = (
    "UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
    "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT",
)  # fmt: skip
PERMISSIONS = ("UNKNOWN", "ANY", "DENY", "ALLOW")
ANY = 1  # the code in a filter


def describe_acls(
    kafka: Routing, pattern: ResourcePattern | None = None, principal: str | None = None
) -> tuple[Acl, ...]:
    fields = _filter(pattern, None)
    fields["principal_filter"] = principal
    response = kafka.request(DescribeAclsRequest(**fields))
    response_values.raise_error(response)
    return tuple(sorted(_acl(resource, acl) for resource in response.resources for acl in resource.acls))


def create_acls(kafka: Routing, acls: Collection[Acl]) -> Mapping[Acl, BrokerError | None]:
    def send(broker: int, acls_to_create: list[Acl]) -> dict[Acl, BrokerError | None]:
        response = kafka.change_at(broker, CreateAclsRequest(creations=list(map(_creation, acls_to_create))))
        return dict(zip(acls_to_create, map(_creation_error, response.results), strict=True))

    def find_results(acls_to_create: Collection[Acl]) -> dict[Acl, None]:
        """Return the requested ACLs that now exist, to learn the outcome after a lost CreateAcls response."""
        return dict.fromkeys({*acls_to_create}.intersection(describe_acls(kafka)))

    return kafka.at_controller(acls, send, find_results=find_results)


def delete_acls(kafka: Routing, removals: Collection[AclRemoval]) -> Mapping[AclRemoval, tuple[Acl, ...] | BrokerError]:
    def send(broker: int, removals_to_send: list[AclRemoval]) -> dict[AclRemoval, tuple[Acl, ...] | BrokerError]:
        filters = [DeleteAclsFilter(**_filter(removal.pattern, removal.entry)) for removal in removals_to_send]
        response = kafka.change_at(broker, DeleteAclsRequest(filters=filters))
        return {
            removal: response_values.error_of(result) or _removed_acls(result)
            for removal, result in zip(removals_to_send, response.filter_results, strict=True)
        }

    return kafka.at_controller(removals, send)


def _creation_error(result: Any) -> BrokerError | None:
    rejected = response_values.error_of(result)
    if rejected and rejected.name == "UNSUPPORTED_VERSION":  # a range of addresses before metadata.version 4.4-IV1
        advise_on_upgrade(rejected)
    return rejected


def _removed_acls(result: Any) -> tuple[Acl, ...] | BrokerError:
    """Return the ACLs that a DeleteAcls filter removed, or the first error of an ACL that was not removed."""
    errors = (response_values.error_of(acl) for acl in result.matching_acls)
    return next(filter(None, errors), tuple(_acl(acl, acl) for acl in result.matching_acls))


def _name(names: tuple[str, ...], code: int) -> str:
    return names[code] if 0 <= code < len(names) else names[0]


def _acl(resource: Any, description: Any) -> Acl:
    kind = _name(KINDS, resource.resource_type)
    return Acl(
        ResourcePattern(kind, resource.resource_name, _name(MATCHES, resource.pattern_type)), _entry(description)
    )


def _entry(description: Any) -> AclEntry:
    return AclEntry(
        description.principal,
        description.host,
        _name(OPERATIONS, description.operation),
        _name(PERMISSIONS, description.permission_type),
    )


def _creation(acl: Acl) -> AclCreation:
    return AclCreation(
        resource_type=KINDS.index(acl.pattern.kind),
        resource_name=acl.pattern.name,
        resource_pattern_type=MATCHES.index(acl.pattern.match),
        principal=acl.entry.principal,
        host=acl.entry.host,
        operation=OPERATIONS.index(acl.entry.operation),
        permission_type=PERMISSIONS.index(acl.entry.permission),
    )


def _filter(pattern: ResourcePattern | None, entry: AclEntry | None) -> dict[str, Any]:
    return {
        "resource_type_filter": KINDS.index(pattern.kind) if pattern else ANY,
        "resource_name_filter": pattern.name if pattern else None,
        "pattern_type_filter": MATCHES.index(pattern.match) if pattern else ANY,
        "principal_filter": entry.principal if entry else None,
        "host_filter": entry.host if entry else None,
        "operation": OPERATIONS.index(entry.operation) if entry else ANY,
        "permission_type": PERMISSIONS.index(entry.permission) if entry else ANY,
    }
