"""Finds the currently working clients that would lose access under a plan.

Brokers report the members of groups with their addresses, but not their principals, and they do not list producers. So
a client is attributed to each principal whose ACLs allow what it does.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kcli.access.plan.permissions import check_acls
from kcli.client.model.acls import ALLOW_IF_NO_ACL, EVERY, AccessQuestion, Acl, ResourcePattern
from kcli.errors import few_of
from kcli.manifests.model import ACLS, USERS, Change, Resource, State, Step
from kcli.manifests.notation import acl_sentences, names
from kcli.manifests.notation.acl_sentences import LITERAL, PREFIXED
from kcli.report import printable
from kcli_protocol.acls import EVERYBODY

TAKING_STEPS = (Step.DENY, Step.REVOKE, Step.DELETE_PASSWORDS)


class Use(NamedTuple):
    """An operation that clients currently perform on a resource.

    clients  a description of the clients, for messages: "group billing (app-1 at 10.0.0.7)"
    hosts    their addresses; EVERY if they are unknown
    group    the consumer group of the clients, if any
    """

    operation: str
    kind: str
    name: str
    clients: str
    hosts: frozenset[str] = frozenset({EVERY})
    group: str | None = None


class AclIndex:
    """An index of ACLs by resource pattern, so that the time of an access check does not grow with their number."""

    def __init__(self, acls: Iterable[Acl]) -> None:
        self._by_pattern = dict[ResourcePattern, dict[str, list[Acl]]]()
        for acl in acls:
            self._by_pattern.setdefault(acl.pattern, {}).setdefault(acl.entry.principal, []).append(acl)
        self._lengths = sorted({len(name) for _, name, match in self._by_pattern if match == PREFIXED})

    def _matching(self, kind: str, name: str) -> list[Mapping[str, list[Acl]]]:
        patterns = [ResourcePattern(kind, name, LITERAL), ResourcePattern(kind, EVERY, LITERAL)]
        patterns += [ResourcePattern(kind, name[:length], PREFIXED) for length in self._lengths if length <= len(name)]
        return [self._by_pattern[pattern] for pattern in patterns if pattern in self._by_pattern]

    def principals(self, kind: str, name: str) -> set[str]:
        """Return the principals that have an ACL for a resource."""
        return {principal for acls in self._matching(kind, name) for principal in acls}

    def allows(self, question: AccessQuestion) -> bool:
        matching = self._matching(question.kind, question.name)
        acls = (
            acl
            for by_principal in matching
            for principal in (question.principal, EVERYBODY)
            for acl in by_principal.get(principal, ())
        )
        return bool(check_acls(acls, question).allowed)


class AccessChange:
    """The ACLs before and after a manifest plan.

    A user whose last SCRAM credential is deleted is treated as having no ACLs.
    """

    def __init__(self, state: State, changes: Sequence[Change]) -> None:
        before = {*acl_sentences.all_acls(state)}
        added = set[Acl]()
        removed = set[Acl]()
        for change in changes:
            section, name = change.resource
            if section == ACLS:
                is_added = change.step in (Step.GRANT, Step.DENY)
                (added if is_added else removed).update(acl_sentences.acls_of(name, change.new))
        for user in _users_without_passwords(state, changes):
            principal = names.USER_TYPE + user
            removed.update(acl_sentences.acls_of(principal, state.get(Resource(ACLS, principal), {})))
        self.before = AclIndex(before)
        self.after = AclIndex((before | added) - removed)
        self.taken_away = AclIndex([*removed, *(acl for acl in added if acl.entry.permission == acl_sentences.DENY)])

    def principals_losing_access(self, use: Use) -> list[str]:
        """Return the principals that the ACLs allow the operation in `use` now, but not after the plan is applied."""
        candidates = self.taken_away.principals(use.kind, use.name)
        if EVERYBODY in candidates:
            candidates |= self.before.principals(use.kind, use.name) | self.before.principals("GROUP", use.group or "")
        return sorted(principal for principal in candidates if self._loses(principal, use))

    def _loses(self, principal: str, use: Use) -> bool:
        for host in use.hosts:
            question = AccessQuestion(principal, host, use.operation, use.kind, use.name)
            as_member = AccessQuestion(principal, host, "READ", "GROUP", use.group or "")
            is_possible = self.before.allows(question) and (use.group is None or self.before.allows(as_member))
            if is_possible and not self.after.allows(question):
                return True
        return False

    def gets_first_acl(self, use: Use) -> bool:
        return not self.before.principals(use.kind, use.name) and bool(self.after.principals(use.kind, use.name))

    def topics_at_risk(self, topics: Iterable[str]) -> list[str]:
        """Return the `topics` whose producers may lose write access through the planned ACL changes."""
        uses = (Use("WRITE", "TOPIC", name, "") for name in topics)
        return [use.name for use in uses if self.taken_away.principals(use.kind, use.name) or self.gets_first_acl(use)]


def _users_without_passwords(state: State, changes: Sequence[Change]) -> list[str]:
    with_new = {change.resource for change in changes if change.step == Step.SET_PASSWORDS}
    return [
        change.resource.name
        for change in changes
        if change.step == Step.DELETE_PASSWORDS and change.resource not in with_new
        if change.new.keys() == state[change.resource].keys()
    ]


def warnings(access: AccessChange, uses: Collection[Use], *, may_allow_without_acl: bool) -> Iterator[str]:
    """Yield a warning for each active client that the ACL changes would lock out.

    Each principal that the client may use gets a separate warning if that principal would be locked out.
    """
    lost = dict[tuple[str, str, str], list[str]]()
    for use in uses:
        for principal in access.principals_losing_access(use):
            lost.setdefault((use.clients, principal, use.operation), []).append(_resource(use))
    for (clients, principal, operation), resources in sorted(lost.items()):
        who = "any user" if principal == EVERYBODY else names.principal_key(principal)
        yield printable(f"{clients}, if authenticated as {who}, can no longer {operation.lower()} {few_of(resources)}.")
    closed = sorted({_resource(use) for use in uses if may_allow_without_acl and access.gets_first_acl(use)})
    if closed:
        yield printable(
            f"These resources are in use and get their first ACL: {few_of(closed)}. If the brokers have "
            f"{ALLOW_IF_NO_ACL}, clients without their own ACL lose access."
        )


def own_losses(principal: str | None, changes: Iterable[Change]) -> Iterator[str]:
    """Yield a warning if a plan may lock out the principal that applies it."""
    own = (Resource(ACLS, principal or ""), Resource(USERS, (principal or "").removeprefix(names.USER_TYPE)))
    for change in changes:
        is_new_password = change.step == Step.SET_PASSWORDS and any(change.old.values())
        if change.resource in own and (change.step in TAKING_STEPS or is_new_password):
            what = "rights" if change.resource.section == ACLS else "password"
            yield printable(
                f"You are authenticated as {principal} and are changing its {what}, which may lock you out."
            )


def unseen_losses(state: State, changes: Sequence[Change]) -> Iterator[str]:
    """Yield warnings about lockouts that cannot be traced to active clients.

    These affect users who lose their SCRAM credentials, including super users, and brokers that lose CLUSTER_ACTION.
    """
    if users := _users_without_passwords(state, changes):
        yield printable(f"SCRAM authentication will fail for: {few_of(users)}. Brokers do not report who is connected.")
    for change in changes:
        is_taken = change.step in (Step.DENY, Step.REVOKE)
        acls = acl_sentences.acls_of(change.resource.name, change.new) if is_taken else ()
        if any(acl.pattern.kind == "CLUSTER" and acl.entry.operation in ("ALL", "CLUSTER_ACTION") for acl in acls):
            yield printable(f"If brokers authenticate as {change.resource.name}, they can no longer replicate.")


def _resource(use: Use) -> str:
    return f"{use.kind.lower().replace('_', ' ')} {use.name}"
