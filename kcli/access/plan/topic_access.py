"""Which ACLs apply to a topic, and whom they allow to read and write. Super users need no ACL, and are omitted."""

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import NamedTuple

from kcli.access.plan.permissions import check_access
from kcli.client.model.acls import EVERY, AccessQuestion, Acl, AuthorizerConfig, ResourcePattern
from kcli.errors import few_of
from kcli.report import printable
from kcli_protocol.acls import EVERYBODY


class Grant(NamedTuple):
    """The principals that may perform one operation.

    allowed          those that may from any host
    from_some_hosts  those for which it depends on the client's address
    denied           the exceptions, if User:* may
    """

    allowed: tuple[str, ...]
    from_some_hosts: tuple[str, ...]
    denied: tuple[str, ...]


class TopicAccess(NamedTuple):
    read: Grant
    write: Grant


def applies_to(pattern: ResourcePattern, name: str) -> bool:
    """Return whether a pattern covers the resource of its type with this name."""
    return name.startswith(pattern.name) if pattern.match == "PREFIXED" else pattern.name in (name, EVERY)


def applying_to(acls: Iterable[Acl], topic: str) -> list[Acl]:
    """Return the literal, prefixed and wildcard ACLs that apply to a topic."""
    return [acl for acl in acls if acl.pattern.kind == "TOPIC" and applies_to(acl.pattern, topic)]


def summarize(acls: Collection[Acl]) -> TopicAccess:
    """Return who may read and write, given all the ACLs that apply to one topic."""
    return TopicAccess(_grant(acls, "READ"), _grant(acls, "WRITE"))


def _grant(acls: Collection[Acl], operation: str) -> Grant:
    acls_of = defaultdict[str, list[Acl]](list)
    for acl in acls:
        acls_of[acl.entry.principal].append(acl)
    for_everybody = acls_of.get(EVERYBODY, [])
    principals = defaultdict[bool | None, list[str]](list)
    for principal, own_acls in sorted(acls_of.items()):
        question = AccessQuestion(principal, EVERY, operation, "TOPIC", "")
        principals[check_access([*own_acls, *for_everybody], question, AuthorizerConfig()).allowed].append(principal)
    has_exceptions = EVERYBODY in (*principals[True], *principals[None])
    return Grant(tuple(principals[True]), tuple(principals[None]), tuple(principals[False]) if has_exceptions else ())


def summary_text(acls: Collection[Acl], limit: int = 4) -> str:
    """Say who may use a topic, as in "read: ann, bill; write: shop". `limit` is the most names in each list."""
    if not acls:
        return "no ACL applies"
    access = summarize(acls)
    return f"read: {_grant_text(access.read, limit)}; write: {_grant_text(access.write, limit)}"


def _grant_text(grant: Grant, limit: int) -> str:
    denied = [*map(_short_name, grant.denied)]
    if EVERYBODY in grant.allowed:
        exceptions = [*denied, *(f"{_short_name(principal)} (some hosts)" for principal in grant.from_some_hosts)]
        return f"everybody except {few_of(exceptions, most=limit)}" if exceptions else "everybody"
    names = [*map(_short_name, grant.allowed)]
    if EVERYBODY in grant.from_some_hosts:
        everybody = "everybody (some hosts)" + (f" except {few_of(denied, most=limit)}" if denied else "")
        return f"{few_of(names, most=limit)}, {everybody}" if names else everybody
    names += [f"{_short_name(principal)} (some hosts)" for principal in grant.from_some_hosts]
    return few_of(names, most=limit) or "none"


def _short_name(principal: str) -> str:
    return printable(principal.removeprefix("User:"))
