"""Formats ACLs as kafka-acls.sh does, with Java's notation for patterns and entries, and kcli's own ACL messages."""

import itertools
from collections.abc import Iterable, Mapping, Sequence

from kcli.client.model.acls import (
    ALLOW_IF_NO_ACL,
    AUTHORIZER,
    CLUSTER,
    EVERY,
    SUPER_USERS,
    AccessQuestion,
    AccessVerdict,
    Acl,
    AclEntry,
    ResourcePattern,
)
from kcli.errors import few_of
from kcli.system.shell import SHELL

Entries = Mapping[ResourcePattern, Sequence[AclEntry]]


def _pattern(pattern: ResourcePattern) -> str:
    return f"ResourcePattern(resourceType={pattern.kind}, name={pattern.name}, patternType={pattern.match})"


def _entry(entry: AclEntry) -> str:
    host = entry.host
    operation = entry.operation
    permission = entry.permission
    return f"(principal={entry.principal}, host={host}, operation={operation}, permissionType={permission})"


def _entries(acl_entries: Iterable[AclEntry]) -> str:
    return "\n".join(f"\t{_entry(entry)}" for entry in acl_entries)


def existing(acls: Iterable[Acl]) -> str:
    return "".join(
        f"Acl (pattern={_pattern(acl.pattern)}, entry={_entry(acl.entry)}) already exists.\n" for acl in acls
    )


def adding(entries: Entries) -> str:
    return "".join(
        f"Adding ACLs for resource `{_pattern(pattern)}`: \n {_entries(acl_entries)}\n\n"
        for pattern, acl_entries in entries.items()
    )


def listing(entries: Entries) -> str:
    return "".join(
        f"Current ACLs for resource `{_pattern(pattern)}`:\n{_entries(acl_entries)}\n\n"
        for pattern, acl_entries in entries.items()
    )


def of_principal(principal: str, entries: Entries) -> str:
    return f"ACLs for principal `{principal}`\n{listing(entries)}"


def question(pattern: ResourcePattern, acl_entries: Sequence[AclEntry]) -> str:
    """Return the confirmation prompt for removing the ACLs of a resource."""
    if not acl_entries:
        return f"Are you sure you want to delete all ACLs for resource filter `{_pattern(pattern)}`? (y/n)"
    listed = _entries(acl_entries)
    return f"Are you sure you want to remove ACLs: \n {listed}\n from resource filter `{_pattern(pattern)}`? (y/n)"


def removing(entries: Entries) -> str:
    return "".join(
        f"Removing ACLs for resource `{_pattern(pattern)}`: \n {_entries(acl_entries)}\n\n"
        for pattern, acl_entries in entries.items()
    )


def undo_lines(added: Iterable[Acl], removed: Iterable[Acl]) -> list[str]:
    """Return a preview line for each ACL that an undo would add or remove."""
    return [*(f"  add     {_short(acl)}" for acl in added), *(f"  remove  {_short(acl)}" for acl in removed)]


def others(acls: Sequence[Acl], requested: Entries) -> list[str]:
    """Return lines that list ACLs similar to the requested ones, and the options that select them."""
    if not acls:
        return []
    entries = [acl.entry for acl in acls]
    options = [f"--operation {_typed(entry.operation)}" for entry in entries]
    if any(entry.host != EVERY for entry in itertools.chain(entries, *requested.values())):
        options += [f"--{entry.permission.lower()}-host {SHELL.quote(entry.host)}" for entry in entries]
    return ["There is:", *(f"  {_short(acl)}" for acl in acls), f"To name these: {' '.join(dict.fromkeys(options))}"]


def history(previous: Sequence[Acl], new: Sequence[Acl]) -> str:
    """Summarize the ACLs that a journal entry removed and added, for `kcli acls history`."""
    parts = (("removed", previous), ("added", new))
    return ", ".join(f"{word} {few_of([_short(acl) for acl in acls], '; ')}" for word, acls in parts if acls)


def _short(acl: Acl) -> str:
    pattern, entry = acl
    kind = pattern.kind.lower().replace("_", " ")
    name = "" if pattern.name == CLUSTER else f" {pattern.name}"
    prefixed = "..." if pattern.match == "PREFIXED" else ""
    host = "" if entry.host == EVERY else f" from {entry.host}"
    return f"{entry.permission.lower()} {entry.principal} {_typed(entry.operation)} on {kind}{name}{prefixed}{host}"


def _typed(operation: str) -> str:
    """An operation as it is typed for --operation, e.g. DescribeConfigs."""
    return operation.title().replace("_", "")


def first(pattern: ResourcePattern) -> str:
    """The warning before a resource gets its first ACL."""
    return (
        f"{pattern.kind} {pattern.name} has no ACL yet. If {ALLOW_IF_NO_ACL} is true, all users have access now. "
        "After this change, every user needs an ACL for it."
    )


def unmatched(host: str, normalized: str | None) -> str:
    """The warning for a host that matches no client.

    `normalized` is the host as brokers write it, or None if it is not an address.
    """
    problem = f"No client matches the host {host}: brokers compare addresses"
    return f"{problem}, and write this one {normalized}." if normalized else f"{problem}, not names."


def ignored_range(host: str) -> str:
    """The warning for a range of addresses where the brokers are too old for it."""
    return f"No client matches the host {host}: Apache Kafka 4.4 or newer is needed for ranges of addresses."


def literal_star(pattern: ResourcePattern) -> str:
    """Return the warning for a literal * in a resource name, with the options that match a prefix instead."""
    start = pattern.name.rstrip("*")
    if not start:
        return "With --resource-pattern-type prefixed, * matches only names that start with *. Omit it to match all."
    problem = f"{pattern.name} is used literally: a * means 'any' only if it is the whole name."
    if "*" in start:
        return problem
    option = pattern.kind.lower().replace("_", "-")
    return f"{problem} For all names that start with {start}: --{option} {start} --resource-pattern-type prefixed"


def outlook(action: str, entries: Entries) -> str:
    """Format the result of a dry run. `action` is "added" or "removed"."""
    rows = "".join(f"{_pattern(pattern)}\n{_entries(rows)}\n" for pattern, rows in entries.items())
    return f"These would be {action}:\n{rows}Nothing was changed.\n" if rows else f"Nothing would be {action}.\n"


def describe_acl(acl: Acl) -> str:
    return f"{_pattern(acl.pattern)} {_entry(acl.entry)}"


def verdict(question: AccessQuestion, verdict: AccessVerdict, remedy: str, deciding: str) -> str:
    """Format the result of an authorization check, with its reason.

    remedy    the command that adds the missing ACL
    deciding  the words for the ACL that decides, or empty if there is none
    """
    operation = f"{question.operation} {question.kind} {question.name}"
    operation += "" if question.host == EVERY else f" from {question.host}"
    reason = verdict.reason or deciding
    if ALLOW_IF_NO_ACL in verdict.unknown:
        return (
            f"It is unknown whether {question.principal} may {operation}: there is no ACL for it, and brokers do not "
            f"report whether {ALLOW_IF_NO_ACL} is true. If it is, everybody may, until the first ACL is added.\n"
        )
    if AUTHORIZER in verdict.unknown:
        return (
            f"It is unknown whether {question.principal} may {operation}: {reason or 'no ACL allows it'}. But the "
            f"authorizer of this cluster ({AUTHORIZER}) may have other rules, too.\n"
        )
    by_acls = verdict.allowed or (verdict.by is not None and verdict.by.entry.permission == "ALLOW")
    sentence = f"{question.principal} {'may' if by_acls else 'may NOT'} {operation}"
    if verdict.hosts:
        unusual = [host for host, allowed in verdict.hosts.items() if allowed != by_acls]
        exceptions = [host for host, allowed in verdict.hosts.items() if allowed == by_acls]
        sentence += f", {'but not' if by_acls else 'except'} from {few_of(unusual)}"
        sentence += f" (without {few_of(exceptions)})" if exceptions else ""
    if SUPER_USERS in verdict.unknown:
        sentence += f", unless it is one of {SUPER_USERS}, which brokers do not report"
    if reason:
        return f"{sentence}: {reason}\n"
    if verdict.hosts:
        return f"{sentence}: no ACL allows it\n"
    return f"{sentence}: no ACL allows it. This one would:\n  {remedy}\n"


def verdict_data(question: AccessQuestion, verdict: AccessVerdict) -> dict[str, object]:
    """Return the result of an authorization check for --output json."""
    return {
        "principal": question.principal,
        "host": question.host,
        "operation": question.operation,
        "resourceType": question.kind,
        "resourceName": question.name,
        "allowed": verdict.allowed,
        "acl": data([verdict.by])[0] if verdict.by else None,
        "reason": verdict.reason or None,
        "unknown": list(verdict.unknown),
        "hosts": [{"host": host, "allowed": allowed} for host, allowed in verdict.hosts.items()],
    }


def data(acls: Iterable[Acl]) -> list[dict[str, object]]:
    """Return ACLs as JSON data, for --output json and for the journal."""
    return [
        {
            "resourceType": pattern.kind,
            "resourceName": pattern.name,
            "patternType": pattern.match,
            "principal": entry.principal,
            "host": entry.host,
            "operation": entry.operation,
            "permissionType": entry.permission,
        }
        for pattern, entry in acls
    ]
