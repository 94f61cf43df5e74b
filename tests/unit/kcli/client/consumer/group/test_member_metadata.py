"""The subscriptions and assignments that members exchange, also with older and newer members."""

import pytest

from kcli.client.consumer.group.member_metadata import (
    MemberSubscription,
    encode_assignment,
    encode_subscription,
    read_assignment,
    read_subscription,
)
from kcli_protocol import consumer_protocol
from kcli_protocol.consumer_protocol import Subscription, TopicPartition

KEYS = {("b", 1), ("a", 0), ("b", 0)}
TOLD = MemberSubscription(("b", "a"), frozenset(KEYS), 5)


@pytest.mark.parametrize(
    ("assignor", "expected"),
    [
        ("range", MemberSubscription(("b", "a"))),
        ("roundrobin", MemberSubscription(("b", "a"))),
        ("sticky", TOLD),
        ("cooperative-sticky", TOLD),
    ],
)
def test_subscriptions_and_assignments_survive_a_round_trip(assignor: str, expected: MemberSubscription) -> None:
    assert read_subscription(encode_subscription(TOLD, assignor), assignor) == expected
    assert read_assignment(encode_assignment(list(KEYS))) == sorted(KEYS)
    assert read_assignment(b"") == []


@pytest.mark.parametrize("assignor", ["range", "roundrobin", "sticky", "cooperative-sticky"])
@pytest.mark.parametrize("rack", [None, "here"])
def test_a_member_reports_where_it_is(assignor: str, rack: str | None) -> None:
    """KIP-881; the server's codec reads it."""
    subscription = encode_subscription(TOLD, assignor, rack)
    cooperative = assignor == "cooperative-sticky"
    owned = (TopicPartition("a", (0,)), TopicPartition("b", (0, 1))) if cooperative else ()
    read = consumer_protocol.read_subscription(subscription)
    assert read == Subscription(("b", "a"), read.user_data, owned, 5 if cooperative else -1, rack)
    assert read_subscription(subscription, assignor) == read_subscription(encode_subscription(TOLD, assignor), assignor)


def test_fields_of_newer_versions_are_skipped() -> None:
    newest = encode_subscription(MemberSubscription(("a",)), rack="here")
    assert read_subscription(b"\0\4" + newest[2:] + b"more") == MemberSubscription(("a",))
    assert read_assignment(b"\0\3" + encode_assignment([("a", 2)])[2:] + b"more") == [("a", 2)]


def test_older_members_say_nothing_of_what_they_had() -> None:
    for assignor in ("sticky", "cooperative-sticky"):
        assert read_subscription(encode_subscription(MemberSubscription(("a",))), assignor) == MemberSubscription(
            ("a",)
        )
