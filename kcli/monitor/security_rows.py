"""Users, ACLs, quotas and tokens as table rows for the monitor's page. No row has a secret. Does no I/O.

A sentence is a list of strings in which every second string is a name, which the page highlights.
"""

from collections.abc import Iterable, Mapping, Sequence

from kcli.access.plan.principals import matches_no_client
from kcli.client.model.acls import (
    ALLOW_IF_NO_ACL,
    AUTHORIZER,
    EVERY,
    SUPER_USERS,
    AccessQuestion,
    AccessVerdict,
    Acl,
    ResourcePattern,
)
from kcli.client.model.quotas import CLIENT, IP, USER, Entity, Scram
from kcli.client.model.tokens import DelegationToken
from kcli.errors import BrokerError, few_of
from kcli.monitor.json_output import Row
from kcli.monitor.sentences import marked, parts
from kcli_protocol.acls import EVERYBODY

# Shown instead of a name for a default quota entity.
DEFAULT = "(default)"
VERBS = {
    "ALL": "do everything with",
    "READ": "read",
    "WRITE": "write to",
    "CREATE": "create",
    "DELETE": "delete",
    "ALTER": "alter",
    "DESCRIBE": "describe",
    "DESCRIBE_CONFIGS": "describe the configs of",
    "ALTER_CONFIGS": "alter the configs of",
    "CLUSTER_ACTION": "act as a broker of",
    "IDEMPOTENT_WRITE": "write idempotently to",
    "TWO_PHASE_COMMIT": "commit in two phases with",
    "CREATE_TOKENS": "create tokens for",
    "DESCRIBE_TOKENS": "see the tokens of",
}
VERBS_OF_KINDS = {("CLUSTER", "CREATE"): "create topics in", ("GROUP", "READ"): "consume in"}
CAVEATS = {
    SUPER_USERS: "Super users may do everything, and brokers do not report who they are.",
    ALLOW_IF_NO_ACL: f"Everybody may if {ALLOW_IF_NO_ACL} is true, which brokers do not report.",
    AUTHORIZER: "The authorizer of this cluster may apply additional rules.",
}


def users(credentials: Mapping[str, Sequence[Scram] | BrokerError]) -> list[Row]:
    """Return a row for each SCRAM credential. `mechanisms` has all those of its user."""
    return [
        {
            "user": user,
            "mechanism": scram.mechanism,
            "iterations": scram.iterations,
            "mechanisms": ",".join(sorted(other.mechanism for other in scrams)),
        }
        for user, scrams in sorted(credentials.items())
        if not isinstance(scrams, BrokerError)
        for scram in scrams
    ]


def acls(all_acls: Iterable[Acl]) -> list[Row]:
    """Return a row for each set of ACLs that differ only in operation, with the form fields for removing the set."""
    operations: dict[Acl, list[str]] = {}
    for pattern, entry in sorted(all_acls, key=lambda acl: (acl.entry.principal, acl)):
        operations.setdefault(Acl(pattern, entry._replace(operation="")), []).append(entry.operation)
    return [
        {
            "sentence": parts(_sentence(acl, names)),
            "principal": acl.entry.principal,
            "may": acl.entry.permission,
            "operations": ",".join(names),
            "kind": acl.pattern.kind,
            "name": acl.pattern.name,
            "prefixed": acl.pattern.match == "PREFIXED",
            "host": acl.entry.host,
            "matchesNothing": _matches_nothing(acl),
        }
        for acl, names in operations.items()
    ]


def _matches_nothing(acl: Acl) -> bool:
    """A * is a wildcard only as a whole literal name, and no topic has one in its name."""
    kind, name, match = acl.pattern
    is_impossible_topic = kind == "TOPIC" and EVERY in name and (name, match) != (EVERY, "LITERAL")
    return is_impossible_topic or matches_no_client(acl.entry.host)


def verdict(question: AccessQuestion, result: AccessVerdict) -> Row:
    """Return the result of an authorization check, with a sentence that explains it.

    `allowed` is None if the result depends on something that brokers do not report.
    """
    by_acls = result.allowed or (result.by is not None and result.by.entry.permission == "ALLOW")
    action = _action(ResourcePattern(question.kind, question.name, "LITERAL"), [question.operation], question.host)
    text = f"{marked(question.principal)} {'may' if by_acls else 'may not'} {action}"
    if result.hosts:
        text += f", {'but not' if by_acls else 'except'} from {few_of([*map(marked, result.hosts)])}"
    reason = "No ACL allows it."
    if result.by:
        reason = f"This ACL decides: {_sentence(result.by, [result.by.entry.operation])}"
    elif result.reason:
        reason = f"The reason: {result.reason}."
    caveats = [CAVEATS[name] for name in result.unknown if name in CAVEATS]
    scope = "By the ACLs, " if caveats else ""
    return {"allowed": result.allowed, "sentence": parts(" ".join([f"{scope}{text}.", reason, *caveats]))}


def _sentence(acl: Acl, operations: Sequence[str]) -> str:
    pattern, entry = acl
    subject = "Everybody" if entry.principal == EVERYBODY else marked(entry.principal)
    if entry.permission == "ALLOW":
        return f"{subject} may {_action(pattern, operations, entry.host)}."
    action = _action(pattern, operations, entry.host, "or").replace(VERBS["ALL"], "do anything with", 1)
    return f"Nobody may {action}." if entry.principal == EVERYBODY else f"{subject} may not {action}."


def _action(pattern: ResourcePattern, operations: Sequence[str], host: str, conjunction: str = "and") -> str:
    *verbs, last = [VERBS_OF_KINDS.get((pattern.kind, name)) or VERBS.get(name, name.lower()) for name in operations]
    listed = f"{', '.join(verbs)} {conjunction} {last}" if verbs else last
    return f"{listed} {_resource(pattern)}{'' if host == EVERY else f' from {marked(host)}'}"


def _resource(pattern: ResourcePattern) -> str:
    noun = pattern.kind.lower().replace("_", " ")
    if pattern.kind == "CLUSTER":
        return "the cluster"
    if pattern.match == "PREFIXED":
        return f"any {noun} that begins with {marked(pattern.name)}"
    return f"any {noun}" if pattern.name == EVERY else f"the {noun} {marked(pattern.name)}"


def quotas(by_entity: Mapping[Entity, Mapping[str, float]]) -> list[Row]:
    """A row for each quota, with the fields of the form that changes it."""
    fields = {USER: "user", CLIENT: "client", IP: "ip"}
    return [
        {**{fields[part]: DEFAULT if name is None else name for part, name in entity}, "setting": quota, "value": value}
        for entity, values in by_entity.items()
        for quota, value in sorted(values.items())
    ]


def tokens(all_tokens: Iterable[DelegationToken]) -> list[Row]:
    return [
        {
            "token": token.id,
            "owner": token.owner,
            "renewers": token.renewers,
            "issued": token.issued_ms,
            "expires": token.expires_ms,
            "latest": token.latest_ms,
        }
        for token in all_tokens
    ]
