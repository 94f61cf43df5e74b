"""kcli acls check reaches the same decision as the broker's authorizer."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli.access.plan import permissions
from kcli.client.model.acls import (
    ALLOW_IF_NO_ACL,
    AUTHORIZER,
    EVERY,
    HOST,
    SUPER_USERS,
    AccessQuestion,
    Acl,
    AclEntry,
    ResourcePattern,
)
from kcli.text.shell_commands import line
from kcli_protocol import acls as words
from kcli_server.metadata.authorizer import StandardAuthorizer
from kcli_server.metadata.metadata_records import AccessControlEntryRecord

OPERATIONS = ("ALL", "READ", "WRITE", "DESCRIBE", "ALTER", "ALTER_CONFIGS", "DESCRIBE_CONFIGS")
ACLS = st.builds(
    Acl,
    st.builds(
        ResourcePattern,
        st.just("TOPIC"),
        st.sampled_from(["a", "ab", "b", EVERY]),
        st.sampled_from(["LITERAL", "PREFIXED"]),
    ),
    st.builds(
        AclEntry,
        st.sampled_from(["User:ann", "User:bob", "User:*"]),
        st.sampled_from([EVERY, "10.0.0.1"]),
        st.sampled_from(OPERATIONS),
        st.sampled_from(["ALLOW", "ALLOW", "DENY"]),
    ),
)


def covers(pattern: ResourcePattern, name: str) -> bool:
    if pattern.match == "PREFIXED":
        return name.startswith(pattern.name)
    return pattern.name in (EVERY, name)


@given(st.lists(ACLS, max_size=6), st.sampled_from(["a", "ab", "abc"]), st.sampled_from(OPERATIONS[1:]))
def test_access_is_decided_as_by_the_authorizer_of_a_broker(acls: list[Acl], name: str, operation: str) -> None:
    records = [
        AccessControlEntryRecord(
            resource_type=words.Resource.TOPIC,
            resource_name=pattern.name,
            pattern_type=words.Pattern[pattern.match],
            principal=entry.principal,
            host=entry.host,
            operation=words.Operation[entry.operation],
            permission_type=words.Permission[entry.permission],
        )
        for pattern, entry in acls
    ]
    allowed = StandardAuthorizer(records).allows(
        "User:ann", "10.0.0.1", words.Operation[operation], words.Resource.TOPIC, name
    )
    question = AccessQuestion("User:ann", "10.0.0.1", operation, "TOPIC", name)
    assert permissions.check_acls([acl for acl in acls if covers(acl.pattern, name)], question).allowed == allowed


def acl(permission: str, host: str = EVERY, principal: str = "User:ann") -> Acl:
    return Acl(ResourcePattern("TOPIC", "t", "LITERAL"), AclEntry(principal, host, "READ", permission))


QUESTION = AccessQuestion("User:ann", EVERY, "READ", "TOPIC", "t")
ALLOW, DENY = acl("ALLOW"), acl("DENY")


@pytest.mark.parametrize(
    ("acls", "configs", "allowed", "unknown"),
    [
        # Kafka's brokers report that these configs are set, but not their values.
        ([ALLOW], {SUPER_USERS: None, ALLOW_IF_NO_ACL: None}, True, ()),
        ([DENY], {SUPER_USERS: None}, None, (SUPER_USERS,)),
        ([], {SUPER_USERS: None, ALLOW_IF_NO_ACL: None}, None, (ALLOW_IF_NO_ACL, SUPER_USERS)),
        ([acl("ALLOW", principal="User:bob")], {ALLOW_IF_NO_ACL: None}, False, ()),
        ([], None, None, (ALLOW_IF_NO_ACL, SUPER_USERS)),
        ([], {}, False, ()),
        # Other brokers report the values.
        ([DENY], {SUPER_USERS: "User:admin; User:ann"}, True, ()),
        ([DENY], {SUPER_USERS: "User:admin;"}, False, ()),
        ([], {ALLOW_IF_NO_ACL: " True "}, True, ()),
        ([], {AUTHORIZER: "com.example.Roles"}, None, (AUTHORIZER,)),
        # ACLs for single addresses.
        ([ALLOW, acl("DENY", "10.0.0.7")], {}, None, (HOST,)),
        ([acl("ALLOW", "10.0.0.7")], {}, None, (HOST,)),
        ([ALLOW, acl("ALLOW", "10.0.0.7")], {}, True, ()),
    ],
)
def test_acl_verdict_is_unknown_if_authorizer_configs_are_hidden(
    acls: list[Acl], configs: dict[str, str | None] | None, allowed: bool | None, unknown: tuple[str, ...]
) -> None:
    verdict = permissions.check_access(acls, QUESTION, permissions.authorizer_configs(configs))
    assert (verdict.allowed, verdict.unknown) == (allowed, unknown)


def test_the_command_that_allows_access_is_quoted_for_the_shell() -> None:
    question = AccessQuestion("User:ann b", "10.0.0.1", "DESCRIBE_CONFIGS", "TOPIC", "x*")
    assert line(permissions.allow_command(question)) == (
        "kcli acls --add --allow-principal 'User:ann b' --allow-host 10.0.0.1 --operation DescribeConfigs --topic 'x*'"
    )
