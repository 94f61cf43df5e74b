"""The ACLs that the options of `kcli acls` describe.

Source: AclCommand of Apache Kafka.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.access.plan.principals import address, matches_no_client, parse_principal
from kcli.client.model.acls import (
    CLUSTER,
    CONSUMER_OPERATIONS,
    EVERY,
    OPERATIONS,
    PRODUCER_OPERATIONS,
    Acl,
    AclEntry,
    AclRemoval,
    ResourcePattern,
)
from kcli.command_line.list_options import ListOptions
from kcli.errors import Failure, UsageError

NO_RESOURCE = (
    "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token "
    "<Delegation Token ID>"
)
NO_PRINCIPAL = "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs."
PATTERN_TYPES = ("ANY", "MATCH", "LITERAL", "PREFIXED")
Entries = dict[ResourcePattern, tuple[AclEntry, ...]]


class ResourceOptions(NamedTuple):
    """The options that select ACL resources. `kcli acls check` lacks the field that has a default."""

    topic: tuple[str, ...]
    group: tuple[str, ...]
    transactional_id: tuple[str, ...]
    delegation_token: tuple[str, ...]
    user_principal: tuple[str, ...]
    cluster: bool
    resource_pattern_type: str | None = None


class EntryOptions(NamedTuple):
    """The options that say who is allowed or denied what."""

    operation: tuple[str, ...]
    allow_principal: tuple[str, ...]
    deny_principal: tuple[str, ...]
    allow_host: tuple[str, ...]
    deny_host: tuple[str, ...]
    producer: bool
    consumer: bool
    idempotent: bool


class ListRequest(NamedTuple):
    resources: ResourceOptions
    principal: tuple[str, ...]
    names: tuple[str, ...]
    listing: ListOptions


class AddRequest(NamedTuple):
    resources: ResourceOptions
    access: EntryOptions
    dry_run: bool


class RemoveRequest(NamedTuple):
    resources: ResourceOptions
    access: EntryOptions
    force: bool
    dry_run: bool
    yes: bool


def match(text: str | None) -> str:
    """Parse --resource-pattern-type to upper case. Raises Failure for an unknown type."""
    if text is None:
        return "LITERAL"
    if text.upper() not in PATTERN_TYPES:
        message = f"Cannot parse argument '{text}' of option resource-pattern-type"
        raise Failure(message, f"Choose from {', '.join(PATTERN_TYPES).lower()}.")
    return text.upper()


def patterns(resources: ResourceOptions) -> tuple[ResourcePattern, ...]:
    """The resources on the command line, in the order of Kafka's tool."""
    pattern_type = match(resources.resource_pattern_type)
    names_by_kind = {
        "TOPIC": resources.topic,
        "GROUP": resources.group,
        "TRANSACTIONAL_ID": resources.transactional_id,
        "DELEGATION_TOKEN": resources.delegation_token,
        "USER": resources.user_principal,
    }
    patterns = [
        ResourcePattern(kind, name.strip(), pattern_type) for kind, names in names_by_kind.items() for name in names
    ]
    if pattern_type == "LITERAL" and resources.cluster:
        patterns.append(ResourcePattern("CLUSTER", CLUSTER, pattern_type))
    return tuple(dict.fromkeys(patterns))


def requested(resources: ResourceOptions, access: EntryOptions) -> Entries:
    """Return the requested ACL entries of each resource; no entries means all of its ACLs.

    Raises UsageError, Failure.
    """
    named_patterns = patterns(resources._replace(cluster=resources.cluster or access.idempotent))
    entries_of: Entries = {}
    if access.producer:
        operations = dict(PRODUCER_OPERATIONS)
        if access.idempotent:
            operations["CLUSTER"] = ("IDEMPOTENT_WRITE",)
        _add_entries(entries_of, named_patterns, access, operations)
    if access.consumer:
        _add_entries(entries_of, named_patterns, access, CONSUMER_OPERATIONS)
    if not (access.producer or access.consumer):
        acl_entries = entries(access, [operation(word) for word in access.operation])
        entries_of = dict.fromkeys(named_patterns, acl_entries)
    if not entries_of:
        raise UsageError(NO_RESOURCE)
    for pattern, acl_entries in entries_of.items():
        supported = ("ALL", *OPERATIONS[pattern.kind])
        if any(entry.operation not in supported for entry in acl_entries):
            raise UsageError(f"ResourceType {pattern.kind} only supports operations [{', '.join(supported)}]")
    return entries_of


def _add_entries(
    entries_of: Entries,
    patterns: Iterable[ResourcePattern],
    access: EntryOptions,
    operations: Mapping[str, Sequence[str]],
) -> None:
    for pattern in patterns:
        if pattern.kind in operations:
            acl_entries = (*entries_of.get(pattern, ()), *entries(access, operations[pattern.kind]))
            entries_of[pattern] = tuple(dict.fromkeys(acl_entries))


def operation(word: str) -> str:
    """Convert an ACL operation such as DescribeConfigs, in upper or lower case, to DESCRIBE_CONFIGS.

    An unknown word is returned unchanged.
    """
    names = {name.replace("_", ""): name for operations in OPERATIONS.values() for name in ("ALL", *operations)}
    return names.get(word.strip().upper(), word)


def entries(access: EntryOptions, operations: Iterable[str]) -> tuple[AclEntry, ...]:
    """The entries for these operations. Raises Failure: a principal has no type."""
    grants = []
    for permission, typed_principals, typed_hosts in (
        ("ALLOW", access.allow_principal, access.allow_host),
        ("DENY", access.deny_principal, access.deny_host),
    ):
        principals = [parse_principal(text) for text in typed_principals]
        hosts = [host.strip() for host in typed_hosts] or [EVERY]
        grants += [(name, host, permission) for name in principals for host in hosts]
    return tuple(
        dict.fromkeys(
            AclEntry(name, host, word, permission) for name, host, permission in grants for word in operations
        )
    )


def unmatched_hosts(acls: Iterable[Acl]) -> dict[str, str | None]:
    """Return the ACL hosts that can match no client, each with the brokers' spelling of that host.

    The spelling is None if the host is not an address.
    """
    return {acl.entry.host: address(acl.entry.host) for acl in acls if matches_no_client(acl.entry.host)}


def literal_stars(acls: Iterable[Acl]) -> list[ResourcePattern]:
    """Return the resources whose names contain a literal *; only the whole name * is a wildcard."""
    patterns = dict.fromkeys(acl.pattern for acl in acls)
    return [
        pattern
        for pattern in patterns
        if pattern.kind in ("TOPIC", "GROUP", "TRANSACTIONAL_ID")
        and EVERY in pattern.name
        and (pattern.name, pattern.match) != (EVERY, "LITERAL")
    ]


def check_add(resources: ResourceOptions) -> None:
    """Reject the pattern types that only filters can have."""
    pattern_type = match(resources.resource_pattern_type)
    if pattern_type in ("ANY", "MATCH"):
        raise UsageError(f"A '--resource-pattern-type' value of '{pattern_type}' is not valid when adding acls.")


def additions(entries_of: Entries) -> tuple[Acl, ...]:
    """Return the ACLs to add. Raises UsageError if no principal is specified."""
    if not all(entries_of.values()):
        raise UsageError(NO_PRINCIPAL)
    return tuple(Acl(pattern, entry) for pattern, acl_entries in entries_of.items() for entry in acl_entries)


def removals(entries_of: Entries) -> tuple[AclRemoval, ...]:
    return tuple(
        AclRemoval(pattern, entry) for pattern, acl_entries in entries_of.items() for entry in acl_entries or (None,)
    )


def others(removals: Iterable[AclRemoval], existing: Mapping[ResourcePattern, Iterable[Acl]]) -> tuple[Acl, ...]:
    """Return existing ACLs with the same principal, permission and resource as `removals`.

    These ACLs are suggested if no ACL matched.
    """
    similar = {
        acl
        for removal in removals
        for acl in existing[removal.pattern]
        if removal.entry
        and (acl.entry.principal, acl.entry.permission) == (removal.entry.principal, removal.entry.permission)
    }
    return tuple(sorted(similar))


def by_pattern(acls: Iterable[Acl]) -> dict[ResourcePattern, list[AclEntry]]:
    """Group ACL entries by their resource pattern, preserving their order."""
    entries_of: dict[ResourcePattern, list[AclEntry]] = {}
    for acl in acls:
        entries_of.setdefault(acl.pattern, []).append(acl.entry)
    return entries_of


def of_data(items: Iterable[Mapping[str, str]]) -> tuple[Acl, ...]:
    """Parse the ACLs in a journal entry."""
    return tuple(
        Acl(
            ResourcePattern(item["resourceType"], item["resourceName"], item["patternType"]),
            AclEntry(item["principal"], item["host"], item["operation"], item["permissionType"]),
        )
        for item in items
    )
