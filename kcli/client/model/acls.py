"""ACLs and authorization checks. Resource types, operations and permissions have Kafka's uppercase names.

Source: KIP-11, KIP-290 (prefixes).
"""

from collections.abc import Mapping
from typing import NamedTuple

CLUSTER = "kafka-cluster"  # the name of the only cluster
EVERY = "*"
HOST = "host"
SUPER_USERS, ALLOW_IF_NO_ACL = "super.users", "allow.everyone.if.no.acl.found"
AUTHORIZER = "authorizer.class.name"

# The operations of each resource type, without ALL.
OPERATIONS = {
    "TOPIC": ("READ", "WRITE", "CREATE", "DESCRIBE", "DELETE", "ALTER", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"),
    "GROUP": ("READ", "DESCRIBE", "DELETE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"),
    "CLUSTER": (
        "CREATE",
        "CLUSTER_ACTION",
        "DESCRIBE_CONFIGS",
        "ALTER_CONFIGS",
        "IDEMPOTENT_WRITE",
        "ALTER",
        "DESCRIBE",
    ),
    "TRANSACTIONAL_ID": ("DESCRIBE", "WRITE", "TWO_PHASE_COMMIT"),
    "DELEGATION_TOKEN": ("DESCRIBE",),
    "USER": ("CREATE_TOKENS", "DESCRIBE_TOKENS"),
}
# What --producer and --consumer of kcli acls stand for.
PRODUCER_OPERATIONS = {"TOPIC": ("WRITE", "DESCRIBE", "CREATE"), "TRANSACTIONAL_ID": ("WRITE", "DESCRIBE")}
CONSUMER_OPERATIONS = {"TOPIC": ("READ", "DESCRIBE"), "GROUP": ("READ",)}


class ResourcePattern(NamedTuple):
    """The resources to which an ACL applies, or a filter for ACLs.

    kind   a key of OPERATIONS
    match  LITERAL or PREFIXED; in filters also ANY (patterns with exactly this name) and MATCH (patterns that match it)
    """

    kind: str
    name: str
    match: str


class AclEntry(NamedTuple):
    """An access control entry. `permission` is ALLOW or DENY, and `host` is an address or "*" (EVERY)."""

    principal: str
    host: str
    operation: str
    permission: str


class Acl(NamedTuple):
    pattern: ResourcePattern
    entry: AclEntry


class AclRemoval(NamedTuple):
    """The ACLs to remove: one entry of a pattern, or all of them if `entry` is None."""

    pattern: ResourcePattern
    entry: AclEntry | None


class AccessQuestion(NamedTuple):
    """An authorization check: may a principal perform an operation on a resource?

    `host` is the client's address, or "*" (EVERY) for any address.
    """

    principal: str
    host: str
    operation: str
    kind: str
    name: str


class AccessVerdict(NamedTuple):
    """The result of an authorization check. `allowed` is None if it depends on the values listed in `unknown`.

    by       the deciding ACL, if any
    reason   what decides if no ACL does
    unknown  names of configs that brokers do not report, or HOST
    hosts    the addresses whose result differs from that of all other addresses, with their result
    """

    allowed: bool | None
    by: Acl | None = None
    reason: str = ""
    unknown: tuple[str, ...] = ()
    hosts: Mapping[str, bool] = {}


class AuthorizerConfig(NamedTuple):
    """The configs of the brokers' authorizer.

    super_users       the principals in super.users; None: brokers do not report them
    allows_if_no_acl  whether every principal may use a resource without ACLs; None: brokers do not report it
    is_standard       whether the authorizer is Kafka's own, which uses only ACLs and these configs
    """

    super_users: frozenset[str] | None = frozenset()
    allows_if_no_acl: bool | None = False
    is_standard: bool = True
