"""Which ACLs apply to a topic, and whom they allow to read and write."""

import pytest

from kcli.access.plan.topic_access import applying_to, summary_text
from kcli.client.model.acls import Acl, AclEntry, ResourcePattern


def acl(text):
    """An ACL on all topics, from words such as "allow ann read 10.0.0.7"."""
    permission, user, operation, host = [*text.split(), "*"][:4]
    entry = AclEntry(f"User:{user}", host, operation.upper(), permission.upper())
    return Acl(ResourcePattern("TOPIC", "*", "LITERAL"), entry)


def test_literal_prefixed_and_wildcard_acls_apply():
    applying = [("TOPIC", "shop.orders", "LITERAL"), ("TOPIC", "shop.", "PREFIXED"), ("TOPIC", "*", "LITERAL")]
    others = [("TOPIC", "shop.", "LITERAL"), ("TOPIC", "*", "PREFIXED"), ("GROUP", "shop.orders", "LITERAL")]
    acls = [acl("allow ann read")._replace(pattern=ResourcePattern(*pattern)) for pattern in (*applying, *others)]
    assert [selected.pattern for selected in applying_to(acls, "shop.orders")] == applying


@pytest.mark.parametrize(
    ("acls", "summary"),
    [
        ([], "no ACL applies"),
        (["allow ann describe"], "read: none; write: none"),
        (["allow bill read", "allow ann all"], "read: ann, bill; write: ann"),
        (["allow ann all", "deny ann write"], "read: ann; write: none"),
        (["allow ann read", "deny * all"], "read: none; write: none"),
        (["allow * read", "allow ann read", "deny eve all"], "read: everybody except eve; write: none"),
        (["allow * read", "deny eve read 10.0.0.7"], "read: everybody except eve (some hosts); write: none"),
        (["allow ann write 10.0.0.7"], "read: none; write: ann (some hosts)"),
        (["allow ann write a-host-name"], "read: none; write: none"),
        (
            ["allow * read 10.0.0.7", "allow ann read", "deny eve read"],
            "read: ann, everybody (some hosts) except eve; write: none",
        ),
        ([f"allow {user} read" for user in "abcdef"], "read: a, b, c, d and 2 more; write: none"),
    ],
)
def test_the_summary_says_what_the_authorizer_would_decide(acls, summary):
    assert summary_text([*map(acl, acls)]) == summary
