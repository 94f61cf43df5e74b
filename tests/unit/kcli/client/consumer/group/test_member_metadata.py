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

PARTITIONS = {("b", 1), ("a", 0), ("b", 0)}
SUBSCRIPTION = MemberSubscription(("b", "a"), frozenset(PARTITIONS), 5)


@pytest.mark.parametrize(
    ("assignor", "expected"),
    [
        ("range", MemberSubscription(("b", "a"))),
        ("roundrobin", MemberSubscription(("b", "a"))),
        ("sticky", SUBSCRIPTION),
        ("cooperative-sticky", SUBSCRIPTION),
    ],
)
def test_subscriptions_and_assignments_survive_a_round_trip(assignor: str, expected: MemberSubscription) -> None:
    assert read_subscription(encode_subscription(SUBSCRIPTION, assignor), assignor) == expected
    assert read_assignment(encode_assignment(list(PARTITIONS))) == sorted(PARTITIONS)
    assert read_assignment(b"") == []


@pytest.mark.parametrize("assignor", ["range", "roundrobin", "sticky", "cooperative-sticky"])
@pytest.mark.parametrize("rack", [None, "here"])
def test_subscription_includes_the_member_rack(assignor: str, rack: str | None) -> None:
    """KIP-881. The subscription is decoded with the server's codec."""
    subscription = encode_subscription(SUBSCRIPTION, assignor, rack)
    cooperative = assignor == "cooperative-sticky"
    owned = (TopicPartition("a", (0,)), TopicPartition("b", (0, 1))) if cooperative else ()
    read = consumer_protocol.read_subscription(subscription)
    assert read == Subscription(("b", "a"), read.user_data, owned, 5 if cooperative else -1, rack)
    assert read_subscription(subscription, assignor) == read_subscription(
        encode_subscription(SUBSCRIPTION, assignor), assignor
    )


def test_unknown_fields_of_newer_subscriptions_and_assignments_are_skipped() -> None:
    newest = encode_subscription(MemberSubscription(("a",)), rack="here")
    assert read_subscription(b"\0\4" + newest[2:] + b"more") == MemberSubscription(("a",))
    assert read_assignment(b"\0\3" + encode_assignment([("a", 2)])[2:] + b"more") == [("a", 2)]


def test_sticky_subscription_without_user_data_owns_no_partitions() -> None:
    for assignor in ("sticky", "cooperative-sticky"):
        assert read_subscription(encode_subscription(MemberSubscription(("a",))), assignor) == MemberSubscription(
            ("a",)
        )
