"""The rules of StandardAuthorizer, with examples and in comparison with a simple second implementation."""

from itertools import product
from random import Random

import pytest

from kcli_protocol.acls import IMPLIED, Operation, Pattern, Permission, Resource
from kcli_protocol.ids import ZERO_UUID
from kcli_server.metadata.authorizer import StandardAuthorizer
from kcli_server.metadata.metadata_records import AccessControlEntryRecord
from kcli_server.model.client_addresses import java_address
from tests.support.thorough import seeds

ANN, HOST = "User:ann", "10.0.0.1"


def acl(text: str) -> AccessControlEntryRecord:
    """Parse `allow read orders` or `deny all pre* User:* from 10.0.0.2`. The default is the user ann on any host."""
    words, _, host = text.partition(" from ")
    permission, operation, name, *who = words.split()
    prefixed = name.endswith("*") and len(name) > 1
    return AccessControlEntryRecord(
        ZERO_UUID,
        Resource.TOPIC,
        name.removesuffix("*") if prefixed else name,
        Pattern.PREFIXED if prefixed else Pattern.LITERAL,
        who[0] if who else ANN,
        host or "*",
        Operation[operation.upper()],
        Permission[permission.upper()],
    )


@pytest.mark.parametrize(
    ("acls", "operation", "allowed"),
    [
        ("", "READ", False),
        ("allow read orders", "READ", True),
        ("allow read orders", "WRITE", False),
        ("allow read orders", "DESCRIBE", True),
        ("allow alter_configs orders", "DESCRIBE_CONFIGS", True),
        ("allow alter_configs orders", "DESCRIBE", False),
        ("allow all orders", "DELETE", True),
        ("allow read ord*", "READ", True),
        ("allow read *", "READ", True),
        ("allow read orders2", "READ", False),
        ("allow read orders User:*", "READ", True),
        ("allow read orders User:Ann", "READ", False),
        ("allow read orders from 10.0.0.1", "READ", True),
        ("allow read orders from 10.0.0.2", "READ", False),
        ("allow read orders from 10.0.0.0/8", "READ", True),
        ("allow read orders from 10.0.0.99/24", "READ", True),
        ("allow read orders from 10.0.0.2/31", "READ", False),
        ("allow read orders from ::/0", "READ", False),
        ("allow read orders from 10.0.0.1/33", "READ", False),
        ("allow read orders from 0.0.0.0/0; deny read orders from 10.0.0.1/32", "READ", False),
        ("allow all *; deny read ord*", "READ", False),
        ("allow all *; deny read ord*", "DESCRIBE", True),
        ("allow read orders; deny describe orders", "READ", True),
        ("allow read orders; deny describe orders", "DESCRIBE", False),
        ("allow read orders; deny all orders User:* from 10.0.0.2", "READ", True),
    ],
)
def test_acls_allow_and_deny_operations(acls: str, operation: str, allowed: bool) -> None:
    authorizer = StandardAuthorizer([acl(text) for text in acls.split("; ") if text])
    assert authorizer.allows(ANN, HOST, Operation[operation], Resource.TOPIC, "orders") is allowed


LONG = "2001:db8:0:0:0:0:0:7"  # as Java writes 2001:db8::7


@pytest.mark.parametrize("host", [LONG, "2001:db8::7", "2001:DB8::0007", "2001:db8::/125"])
def test_an_ipv6_address_may_be_written_in_any_form(host: str) -> None:
    authorizer = StandardAuthorizer([acl("allow read orders"), acl(f"deny read orders User:* from {host}")])
    assert not authorizer.allows(ANN, LONG, Operation.READ, Resource.TOPIC, "orders")
    assert authorizer.allows(ANN, LONG[:-1] + "8", Operation.READ, Resource.TOPIC, "orders")


@pytest.mark.parametrize(
    ("address", "text"),
    [
        ("10.0.0.1", "10.0.0.1"),
        ("::1", "0:0:0:0:0:0:0:1"),
        ("2001:db8::a0b", "2001:db8:0:0:0:0:0:a0b"),
        ("::ffff:10.0.0.1", "10.0.0.1"),
        ("fe80::1%eth0", "fe80:0:0:0:0:0:0:1%eth0"),
        ("client", "client"),
        ("x:y", "x:y"),
    ],
)
def test_addresses_are_formatted_as_in_java(address: str, text: str) -> None:
    assert java_address(address) == text


def test_allow_everyone_permits_write_on_any_topic_unless_a_wildcard_acl_exists() -> None:
    """A cluster with ACLs on a few topics, and allow.everyone.if.no.acl.found=true."""
    authorizer = StandardAuthorizer([acl("allow read orders User:bob"), acl("deny all pay*")], otherwise=True)
    assert authorizer.allows_on_any_resource(ANN, HOST, Operation.WRITE, Resource.TOPIC)
    closed = StandardAuthorizer([acl("allow read * User:bob")], otherwise=True)
    assert not closed.allows_on_any_resource(ANN, HOST, Operation.WRITE, Resource.TOPIC)


def test_a_super_user_cannot_be_denied() -> None:
    authorizer = StandardAuthorizer([acl("deny all * User:*")], frozenset({ANN}))
    assert authorizer.allows(ANN, HOST, Operation.ALTER, Resource.TOPIC, "orders")
    assert authorizer.allows_on_any_resource(ANN, HOST, Operation.WRITE, Resource.TOPIC)


def test_allow_everyone_applies_only_to_resources_without_acls() -> None:
    authorizer = StandardAuthorizer(
        [acl("allow read orders User:bob"), acl("allow read pay* User:bob")], otherwise=True
    )
    names = ("orders", "payments", "other")
    assert [authorizer.allows(ANN, HOST, Operation.READ, Resource.TOPIC, name) for name in names] == [
        False,
        False,
        True,
    ]


@pytest.mark.parametrize(
    ("acls", "allowed"),
    [
        ("", False),
        ("allow write a", True),
        ("allow read a", False),
        ("allow write a; deny write *", False),
        ("allow write a; deny write b", True),
        ("allow write a; deny write a", False),
        ("allow write ab*; deny write a*", False),
        ("allow write a*; deny write ab*", True),
        ("allow write *; deny write a*", True),
    ],
)
def test_acls_decide_whether_a_principal_may_write_to_at_least_one_topic(acls: str, allowed: bool) -> None:
    """An idempotent producer without transactions needs write access to at least one topic (KIP-679)."""
    authorizer = StandardAuthorizer([acl(text) for text in acls.split("; ") if text])
    assert authorizer.allows_on_any_resource(ANN, HOST, Operation.WRITE, Resource.TOPIC) is allowed


def authorize_by_full_scan(acls: list[AccessControlEntryRecord], operation: Operation, name: str) -> bool:
    """Authorize by applying the documented rules in order to all ACLs."""
    covering = [
        entry
        for entry in acls
        if (
            name.startswith(entry.resource_name)
            if entry.pattern_type == Pattern.PREFIXED
            else entry.resource_name in ("*", name)
        )
        and entry.principal in (ANN, "User:*")
        and entry.host in ("*", HOST)
    ]
    denied = [entry for entry in covering if entry.permission_type == Permission.DENY]
    if any(entry.operation in (Operation.ALL, operation) for entry in denied):
        return False
    enough = {Operation.ALL, operation, *IMPLIED.get(operation, ())}
    return any(entry.permission_type == Permission.ALLOW and entry.operation in enough for entry in covering)


@pytest.mark.parametrize("seed", seeds(8, thorough=20))
def test_indexed_authorizer_agrees_with_a_full_scan_of_the_acls(seed: int) -> None:
    rng = Random(seed)
    names = ["a", "ab", "abc", "b", "*", "a*", "ab*", "abc*", "b*"]
    operations = ["all", "read", "write", "describe", "alter_configs", "describe_configs"]
    texts = [
        f"{rng.choice(('allow', 'allow', 'deny'))} {rng.choice(operations)} {rng.choice(names)} "
        f"{rng.choice((ANN, ANN, 'User:bob', 'User:*'))} from {rng.choice(('*', HOST, '10.0.0.2'))}"
        for _ in range(rng.randrange(12))
    ]
    acls = [acl(text) for text in texts]
    authorizer = StandardAuthorizer(acls)
    for operation, name in product(operations[1:], ("a", "ab", "abcd", "b", "c")):
        requested = Operation[operation.upper()]
        assert authorizer.allows(ANN, HOST, requested, Resource.TOPIC, name) is authorize_by_full_scan(
            acls, requested, name
        ), (
            texts,
            operation,
            name,
        )
