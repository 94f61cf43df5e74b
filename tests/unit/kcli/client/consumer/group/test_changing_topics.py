"""A classic member rebalances if its assignment was made for other topics or partitions, and only then."""

import pytest

from kcli.client.consumer.group.classic_member import ClassicMember
from kcli.client.consumer.group.cooperative_member import CooperativeMember
from kcli.client.consumer.group.effects import DescribeGroup, FetchOffsets, JoinGroup, StartReading, SyncGroup
from kcli.client.consumer.group.group_configs import ASSIGNORS, GroupConfig
from kcli.client.consumer.group.group_requests import JoinResult, MemberEpoch
from kcli.client.consumer.group.member_metadata import MemberSubscription, encode_assignment, encode_subscription
from kcli.client.model import TopicPartition
from kcli_protocol.errors import ErrorCode

T0, T1, U0 = TopicPartition("t", 0), TopicPartition("t", 1), TopicPartition("u", 0)
ME = MemberEpoch("me", 1)
REJOIN = JoinGroup("me", ("t",), frozenset(), ME.generation)
MEMBERS = (
    ("me", None, encode_subscription(MemberSubscription(("t",)))),
    ("you", None, encode_subscription(MemberSubscription(("u",)))),
)
COUNTS = {"t": 1, "u": 1}
kinds = pytest.mark.parametrize("kind", [ClassicMember, CooperativeMember])


def joining(kind, instance=None):
    member = kind(GroupConfig("g", instance), ["t"])
    member.on_metadata(0, ["t"], COUNTS)
    member.on_time(0)
    assert member.on_coordinator(0, 0, 7) == [JoinGroup("", ("t",))]
    return member


@kinds
@pytest.mark.parametrize(
    ("phase", "topics", "counts"),
    [
        *((phase, ("t", "u"), COUNTS) for phase in ("JOINING", "ASSIGNING", "SYNCING", "RESTORING")),
        *((phase, ("t",), COUNTS | {topic: 2}) for phase in ("SYNCING", "RESTORING") for topic in COUNTS),
    ],
)
def test_a_change_during_a_rebalance_starts_another_at_the_first_heartbeat(kind, phase, topics, counts):
    member = joining(kind)
    for respond in (
        lambda: member.on_joined(0, JoinResult(0, ME, True, MEMBERS)),
        lambda: member.on_partition_counts(0, COUNTS),
        lambda: member.on_synced(0, 0, encode_assignment([T0])),
        lambda: member.on_committed_offsets(0, 0, {T0: 5}),
    ):
        if member.phase.name == phase:
            assert member.on_metadata(0, topics, counts) == []
        effects = respond()
    assert effects == [StartReading({T0: 5})]
    assert not member.is_stable
    assert member.on_heartbeat(3000, 0)[-1].topics == topics

    member.on_joined(3000, JoinResult(0, ME, False, ()))
    member.on_synced(3000, 0, encode_assignment([T0]))
    member.on_committed_offsets(3000, 0, {T0: 5})
    assert (member.on_heartbeat(6000, 0), member.is_stable) == ([], True)


def returning(kind):
    """Return a static follower that has taken the place of its predecessor."""
    member = joining(kind, "instance")
    (request,) = member.on_joined(0, JoinResult(0, ME, False, ()))
    assert isinstance(request, DescribeGroup)
    return member


@kinds
@pytest.mark.parametrize(
    ("error", "owned"), [(0, frozenset({T0})), (0, None), (ErrorCode.GROUP_AUTHORIZATION_FAILED, None)]
)
def test_a_static_member_returns_without_a_rebalance_if_no_change_is_known(kind, error, owned):
    member = returning(kind)
    assert member.on_described(0, error, owned) == [SyncGroup(ME, {})]
    assert member.on_synced(0, 0, encode_assignment([T0])) == [FetchOffsets((T0,))]


@kinds
def test_a_static_member_rejects_other_topics_once_and_never_reads_them(kind):
    member = returning(kind)
    member.on_described(0, 0, frozenset({T0, U0}))
    assert member.on_synced(0, 0, encode_assignment([T0, U0])) == [REJOIN]
    assert member.on_joined(0, JoinResult(0, ME, False, ())) == [SyncGroup(ME, {})]
    assert member.on_synced(0, 0, encode_assignment([T0, U0])) == [FetchOffsets((T0,))]


@kinds
def test_a_static_member_rebalances_if_nobody_has_a_partition_of_its_topics(kind):
    assert returning(kind).on_described(0, 0, frozenset({U0})) == [REJOIN]


@kinds
def test_a_static_leader_rebalances_if_nobody_has_a_partition_of_another_members_topics(kind):
    member = joining(kind, "instance")
    member.on_joined(0, JoinResult(0, ME, True, MEMBERS))
    member.on_partition_counts(0, {"t": 2, "u": 2})
    assert member.on_described(0, 0, frozenset({T0, T1, U0})) == [REJOIN]


@pytest.mark.parametrize("assignor", ASSIGNORS.values())
def test_the_generation_changes_a_subscription_so_that_the_coordinator_rebalances(assignor):
    first = MemberSubscription(("t",))
    assert encode_subscription(first, assignor) != encode_subscription(first._replace(generation=1), assignor)
