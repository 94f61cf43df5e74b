"""Decides from a resource's ACLs whether a principal may perform an operation, as a broker's authorizer does.

A matching DENY forbids the operation; otherwise a matching ALLOW permits it; without either it is forbidden. But super
users may do everything, and a cluster may permit access to resources without ACLs. Configs control both exceptions, and
most brokers do not return their values.
Source: KIP-11, KIP-801; StandardAuthorizer of Apache Kafka.
"""

from collections.abc import Collection, Iterable, Mapping

from kcli.access.plan.principals import matches_no_client
from kcli.client.model.acls import (
    ALLOW_IF_NO_ACL,
    AUTHORIZER,
    CLUSTER,
    EVERY,
    HOST,
    SUPER_USERS,
    AccessQuestion,
    AccessVerdict,
    Acl,
    AuthorizerConfig,
)
from kcli_protocol.acls import EVERYBODY, IMPLIED, Operation
from kcli_protocol.address_ranges import is_range, range_contains

OPTIONS = {
    "TOPIC": "--topic",
    "GROUP": "--group",
    "TRANSACTIONAL_ID": "--transactional-id",
    "DELEGATION_TOKEN": "--delegation-token",
    "USER": "--user-principal",
}
# Authorizers that decide only by ACLs and the configs above.
STANDARD = (
    "",
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "kafka.security.authorizer.AclAuthorizer",
    "kafka.security.auth.SimpleAclAuthorizer",
)


def authorizer_configs(configs: Mapping[str, str | None] | None) -> AuthorizerConfig:
    """Extract the authorizer's configs from a broker's configs, in which a value of None is secret.

    If `configs` is None, because the broker returned no configs, the values in the result are unknown (None).
    """
    if configs is None:
        return AuthorizerConfig(None, None)
    super_users, allow_if_no_acl = configs.get(SUPER_USERS, ""), configs.get(ALLOW_IF_NO_ACL, "")
    return AuthorizerConfig(
        None if super_users is None else frozenset(filter(None, map(str.strip, super_users.split(";")))),
        None if allow_if_no_acl is None else allow_if_no_acl.strip().lower() == "true",
        configs.get(AUTHORIZER, "") in STANDARD,
    )


def check_access(
    acls: Collection[Acl], question: AccessQuestion, config: AuthorizerConfig, ignored_hosts: Collection[str] = ()
) -> AccessVerdict:
    """Decide an access question from the ACLs that apply to the resource and from the authorizer's configs.

    ignored_hosts  ACL hosts that these brokers never match against a client
    """
    if config.super_users and question.principal in config.super_users:
        return AccessVerdict(True, None, "a super user may do everything")
    effective_acls = [acl for acl in acls if not (acl.entry.host in ignored_hosts or matches_no_client(acl.entry.host))]
    verdict = check_acls(effective_acls, question)
    hosts = _hosts_with_other_verdict(effective_acls, question) if question.host == EVERY else {}
    unknown = [HOST] if hosts else []
    if not verdict.allowed:
        if not acls and config.allows_if_no_acl and config.is_standard:
            return AccessVerdict(True, None, f"{ALLOW_IF_NO_ACL} is set, and there is no ACL")
        unknown += [ALLOW_IF_NO_ACL] if not acls and config.allows_if_no_acl is None else []
        unknown += [SUPER_USERS] if config.super_users is None else []
        unknown += [] if config.is_standard else [AUTHORIZER]
    return verdict._replace(allowed=None, unknown=tuple(unknown), hosts=hosts) if unknown else verdict


def _hosts_with_other_verdict(acls: Collection[Acl], question: AccessQuestion) -> dict[str, bool]:
    """Map each ACL host or CIDR range that gets a different decision than other hosts to whether it is allowed.

    Hosts that are exceptions within such a range are included.
    """
    usual_verdict = check_acls(acls, question).allowed
    hosts = sorted({acl.entry.host for acl in acls} - {EVERY})
    verdicts = {host: bool(check_acls(acls, question._replace(host=host)).allowed) for host in hosts}
    unusual = [host for host, allowed in verdicts.items() if allowed != usual_verdict]
    ranges = list(filter(is_range, unusual))
    exceptions = [
        host
        for host, allowed in verdicts.items()
        if allowed == usual_verdict and any(range_contains(address_range, host) for address_range in ranges)
    ]
    return {host: verdicts[host] for host in (*unusual, *exceptions)}


def _matches(acl_host: str, host: str) -> bool:
    """Return whether an ACL's host covers `host`: an IP address, a CIDR range, or * for any unlisted address."""
    return acl_host in (EVERY, host) or (is_range(acl_host) and range_contains(acl_host, host))


def check_acls(acls: Iterable[Acl], question: AccessQuestion) -> AccessVerdict:
    """Decide an access question from the resource's ACLs alone, ignoring the authorizer's configs."""
    implied_by = {operation.name for operation in IMPLIED.get(Operation[question.operation], ())}
    sufficient = {question.operation, "ALL", *implied_by}
    allowing_acl = None
    for acl in acls:
        entry = acl.entry
        if entry.principal not in (question.principal, EVERYBODY) or not _matches(entry.host, question.host):
            continue
        if entry.permission == "DENY" and entry.operation in (question.operation, "ALL"):
            return AccessVerdict(False, acl)
        if entry.permission == "ALLOW" and entry.operation in sufficient:
            allowing_acl = allowing_acl or acl
    return AccessVerdict(allowing_acl is not None, allowing_acl)


def alternative_right(question: AccessQuestion) -> AccessQuestion | None:
    """Return another permission that would suffice, or None. CREATE on the cluster permits creating any topic."""
    if (question.operation, question.kind) != ("CREATE", "TOPIC"):
        return None
    return question._replace(kind="CLUSTER", name=CLUSTER)


def allow_command(question: AccessQuestion) -> tuple[str, ...]:
    """Return the arguments of the `kcli acls --add` command that would grant the requested access."""
    words = ["acls", "--add", "--allow-principal", question.principal]
    if question.host != EVERY:
        words += ["--allow-host", question.host]
    return (*words, *_operation_and_resource(question))


def check_command(question: AccessQuestion) -> tuple[str, ...]:
    """Return the arguments of the `kcli acls check` command that shows which ACL allows or denies the access."""
    return ("acls", "check", "--principal", question.principal, *_operation_and_resource(question))


def _operation_and_resource(question: AccessQuestion) -> tuple[str, ...]:
    operation = question.operation.title().replace("_", "")
    resource = ("--cluster",) if question.name == CLUSTER else (OPTIONS[question.kind], question.name)
    return ("--operation", operation, *resource)
