"""The permissions that a command uses, and the accounts that lack some of them."""

from typing import NamedTuple

from kcli.command_line.missing_permissions import API_KEYS
from kcli_protocol.acls import CLUSTER_NAME, WILDCARD, Operation, Pattern, Resource
from kcli_protocol.acls import Permission as PermissionType
from kcli_protocol.messages.create_acls import AclCreation
from kcli_server.model.configs.definition import ResourceType
from tests.campaigns.degraded_cluster.cluster import USER
from tests.campaigns.interrupted_changes.wire import NAMES

PRINCIPAL = f"User:{USER}"


class Permission(NamedTuple):
    operation: Operation
    resource: Resource

    def __str__(self):
        return f"{_camel_case(self.resource)}:{_camel_case(self.operation)}"

    def acl(self, permission_type, name=WILDCARD):
        return AclCreation(
            resource_type=self.resource,
            resource_name=CLUSTER_NAME if self.resource == Resource.CLUSTER else name,
            resource_pattern_type=Pattern.LITERAL,
            principal=PRINCIPAL,
            host=WILDCARD,
            operation=self.operation,
            permission_type=permission_type,
        )


def _camel_case(member):
    return member.name.title().replace("_", "")


_REQUESTS = {
    Permission(Operation[operation], Resource[resource]): {NAMES[key] for key in keys}
    for resource, operations in API_KEYS.items()
    for operation, keys in operations.items()
    if operation not in ("CLUSTER_ACTION", "IDEMPOTENT_WRITE", "CREATE_TOKENS")  # no line depends on these
}
ALL = frozenset(_REQUESTS)
_BY_NAME = {str(permission): permission for permission in ALL}


def parse(names):
    """Parse the permissions in a string such as "Topic:Describe Group:Read"."""
    return frozenset(_BY_NAME[name] for name in names.split())


# Without these permissions, brokers leave resources out of their lists, and report no error.
HIDING = parse("Topic:Describe Group:Describe TransactionalId:Describe")
_CONFIG_RESOURCES = {ResourceType.TOPIC: Resource.TOPIC, ResourceType.GROUP: Resource.GROUP}
_TRANSACTION_KEY = 1
_LISTS = {"ListGroups": parse("Group:Describe Cluster:Describe"), "ListTransactions": parse("TransactionalId:Describe")}


def checked_for(request):
    """The permissions that a broker checks for a request."""
    permissions = {permission for permission, names in _REQUESTS.items() if request.name in names}
    if request.name in ("DescribeConfigs", "IncrementalAlterConfigs"):
        resources = {
            _CONFIG_RESOURCES.get(resource.resource_type, Resource.CLUSTER) for resource in request.message.resources
        }
    elif request.name == "FindCoordinator":
        resources = {Resource.TRANSACTIONAL_ID if request.message.key_type == _TRANSACTION_KEY else Resource.GROUP}
    elif request.name in ("Produce", "InitProducerId") and request.message.transactional_id is None:
        resources = {Resource.TOPIC}
    else:
        return permissions | _LISTS.get(request.name, frozenset())
    return {permission for permission in permissions if permission.resource in resources}


class Account(NamedTuple):
    """The permissions of a test account.

    denied    permissions that are denied, even if another permission implies them
    only_on   the name of the resource on which they are denied; by default all
    """

    description: str
    allowed: frozenset = ALL
    denied: frozenset = frozenset()
    only_on: str = WILDCARD

    def acls(self):
        return [
            *(permission.acl(PermissionType.ALLOW) for permission in sorted(self.allowed)),
            *(permission.acl(PermissionType.DENY, self.only_on) for permission in sorted(self.denied)),
        ]

    def lacks(self):
        return (ALL - self.allowed) | self.denied


UNRESTRICTED = Account("with all permissions")
# One resource of each type, for accounts that lack a permission on only that resource.
_SINGLE_RESOURCES = {Resource.TOPIC: "orders", Resource.GROUP: "billing"}


def restricted_accounts(used, needed):
    """Yield the accounts to test a command with.

    For each `used` permission, one account lacks that permission. One account has only `needed`, and one has no
    permissions.
    """
    for permission in sorted(used):
        yield Account(f"without {permission}", denied=frozenset([permission]))
        if permission not in needed and (name := _SINGLE_RESOURCES.get(permission.resource)):
            yield Account(f"without {permission} on {name}", denied=frozenset([permission]), only_on=name)
    if needed:
        yield Account(f"with only {' '.join(map(str, sorted(needed)))}", allowed=needed)
    yield Account("without any permission", allowed=frozenset())
