"""Predicts the brokers' authorization decisions, from the ACLs and from the authorizer's configs."""

from collections.abc import Iterable

from kcli.access.plan import permissions
from kcli.brokers import releases
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.client.model.acls import (
    ALLOW_IF_NO_ACL,
    AUTHORIZER,
    SUPER_USERS,
    AccessQuestion,
    AccessVerdict,
    Acl,
    AuthorizerConfig,
    ResourcePattern,
)
from kcli.errors import BrokerError
from kcli_protocol.address_ranges import is_range


def configs(admin: Admin) -> AuthorizerConfig:
    """Read the authorizer's configs from one broker. They are unknown if the client is connected to controllers."""
    try:
        broker = ConfigResource("broker", str(admin.describe_cluster().brokers[0].id))
    except BrokerError as error:
        if error.name != "MISMATCHED_ENDPOINT_TYPE":
            raise
        return permissions.authorizer_configs(None)
    configs = admin.describe_configs([broker], [SUPER_USERS, ALLOW_IF_NO_ACL, AUTHORIZER])[broker]
    values = None if isinstance(configs, BrokerError) else {config.name: config.value for config in configs}
    return permissions.authorizer_configs(values)


def acls_of_topic(admin: Admin, topic: str) -> tuple[Acl, ...]:
    """Return the literal, prefixed and wildcard ACLs that apply to a topic. Raises BrokerError."""
    return admin.describe_acls(ResourcePattern("TOPIC", topic, "MATCH"))


def ignored_ranges(admin: Admin, acls: Iterable[Acl]) -> list[str]:
    """Return the CIDR ranges in these ACLs that the brokers ignore because they are older than Kafka 4.4."""
    ranges = [host for host in dict.fromkeys(acl.entry.host for acl in acls) if is_range(host)]
    return ranges if ranges and releases.is_before_4_4(admin) else []


def judge_access(admin: Admin, question: AccessQuestion, authorizer: AuthorizerConfig) -> AccessVerdict:
    """Return whether the brokers would authorize an operation, and which ACL decides. Raises BrokerError."""
    verdict = _check_access(admin, question, authorizer)
    alternative = permissions.alternative_right(question)
    if verdict.allowed or alternative is None:
        return verdict
    other_verdict = _check_access(admin, alternative, authorizer)
    return other_verdict if other_verdict.allowed else verdict


def _check_access(admin: Admin, question: AccessQuestion, authorizer: AuthorizerConfig) -> AccessVerdict:
    pattern = ResourcePattern(question.kind, question.name, "MATCH")
    # Confluent Cloud reports a service account by its number, unless the filter has its name.
    acls = sorted({*admin.describe_acls(pattern), *admin.describe_acls(pattern, question.principal)})
    return permissions.check_access(acls, question, authorizer, ignored_ranges(admin, acls))
