"""StandardAuthorizer: which principals may do what, by the ACLs of one image.

A super user may do everything. For other principals, a matching DENY ACL rejects; otherwise a matching ALLOW ACL
permits. A resource without any ACL is closed, unless allow.everyone.if.no.acl.found is set.
Source: KIP-801; the rules are those of Apache Kafka's StandardAuthorizerData.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kcli_protocol.acls import EVERYBODY, IMPLIED, WILDCARD, Operation, Pattern, Permission, Resource
from kcli_protocol.address_ranges import is_range, range_contains
from kcli_server.metadata.metadata_records import AccessControlEntryRecord as Acl
from kcli_server.model.client_addresses import java_address

ANY_NAME = "hardcode"  # Apache Kafka uses this name to find out whether resources of a type are open


class AuthorizationResult(NamedTuple):
    """Whether an action is allowed, and the ACL that decided.

    If no ACL decided, `rule` has Apache Kafka's name for the rule that applied.
    """

    allowed: bool
    acl: Acl | None = None
    rule: str = ""

    def __str__(self) -> str:
        """Format the deciding rule as in Apache Kafka's audit log."""
        if self.acl is None:
            return self.rule
        acl = self.acl
        return (
            f"MatchingAcl(acl=StandardAcl[resourceType={Resource(acl.resource_type).name}, "
            f"resourceName={acl.resource_name}, patternType={Pattern(acl.pattern_type).name}, "
            f"principal={acl.principal}, host={acl.host}, operation={Operation(acl.operation).name}, "
            f"permissionType={Permission(acl.permission_type).name}])"
        )


SUPER_USER = AuthorizationResult(True, rule="SuperUser")
DEFAULT_DENY = AuthorizationResult(False, rule="DefaultDeny")
DEFAULT_ALLOW = AuthorizationResult(True, rule="DefaultAllow")


class StandardAuthorizer:
    def __init__(
        self, acls: Iterable[Acl], super_users: frozenset[str] = frozenset(), *, otherwise: bool = False
    ) -> None:
        """Index the ACLs by resource.

        `otherwise` is whether a resource without ACLs is open (allow.everyone.if.no.acl.found).
        """
        self._super_users = super_users
        self._default = DEFAULT_ALLOW if otherwise else DEFAULT_DENY
        self._literal: dict[tuple[int, str], list[Acl]] = {}  # by resource type and name
        self._prefixed: dict[tuple[int, str], list[Acl]] = {}
        for acl in acls:
            by_resource = self._prefixed if acl.pattern_type == Pattern.PREFIXED else self._literal
            by_resource.setdefault((acl.resource_type, acl.resource_name), []).append(acl)
        self._prefix_lengths = sorted({len(name) for _, name in self._prefixed})

    def allows(self, principal: str, host: str, operation: Operation, resource: Resource, name: str) -> bool:
        """Return whether a principal at this host may perform the operation on the resource."""
        return self.authorize(principal, host, operation, resource, name).allowed

    def authorize(
        self, principal: str, host: str, operation: Operation, resource: Resource, name: str
    ) -> AuthorizationResult:
        if principal in self._super_users:
            return SUPER_USER
        allowing_acl: Acl | None = None
        default = self._default
        for acl in self._acls_of(resource, name):
            default = DEFAULT_DENY
            if _applies_to(acl, principal, host):
                if acl.permission_type == Permission.DENY:
                    if acl.operation in (operation, Operation.ALL):
                        return AuthorizationResult(False, acl)
                elif acl.operation in (operation, Operation.ALL) or acl.operation in IMPLIED.get(operation, ()):
                    allowing_acl = acl
        return default if allowing_acl is None else AuthorizationResult(True, allowing_acl)

    def allows_on_any_resource(self, principal: str, host: str, operation: Operation, resource: Resource) -> bool:
        """Return whether the principal may perform the operation on at least one possible resource of this type."""
        if self.allows(principal, host, operation, resource, ANY_NAME):
            return True
        denials = list[Acl]()
        permissions = list[Acl]()
        for by_resource in (self._literal, self._prefixed):
            for (type_, _), acls in by_resource.items():
                for acl in acls if type_ == resource else ():
                    if acl.operation in (operation, Operation.ALL) and _applies_to(acl, principal, host):
                        (denials if acl.permission_type == Permission.DENY else permissions).append(acl)
        if any(_is_for_all_names(acl) for acl in denials):
            return False
        return any(not any(_cancels(denial, permission) for denial in denials) for permission in permissions)

    def _acls_of(self, resource: Resource, name: str) -> Iterator[Acl]:
        yield from self._literal.get((resource, name), ())
        if name != WILDCARD:
            yield from self._literal.get((resource, WILDCARD), ())
        for length in self._prefix_lengths:
            if length > len(name):
                break
            yield from self._prefixed.get((resource, name[:length]), ())


def _applies_to(acl: Acl, principal: str, host: str) -> bool:
    """Return whether an ACL's principal and host match a client. `host` is in Java's notation.

    ACLs may contain a range, or an IPv6 address in any form.
    """
    if acl.principal not in (principal, EVERYBODY):
        return False
    if acl.host in (WILDCARD, host):
        return True
    return range_contains(acl.host, host) if is_range(acl.host) else java_address(acl.host) == host


def _is_for_all_names(acl: Acl) -> bool:
    return acl.pattern_type == Pattern.LITERAL and acl.resource_name == WILDCARD


def _cancels(denial: Acl, permission: Acl) -> bool:
    """Return whether a DENY ACL covers all resources of an ALLOW ACL."""
    if denial.pattern_type == Pattern.PREFIXED:
        return not _is_for_all_names(permission) and permission.resource_name.startswith(denial.resource_name)
    return permission.pattern_type == Pattern.LITERAL and permission.resource_name == denial.resource_name
