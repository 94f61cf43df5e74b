"""A member with a cooperative assignor continues to read its partitions during a rebalance."""

from kcli.client.consumer.group.classic_member import Phase
from kcli.client.consumer.group.cooperative_member import LEAVE_MS, CooperativeMember
from kcli.client.consumer.group.effects import (
    CommitOffsets,
    FetchOffsets,
    FindCoordinator,
    Heartbeat,
    JoinGroup,
    LeaveGroup,
    Notify,
    StartReading,
    StopReading,
    SyncGroup,
)
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_requests import JoinResult, MemberEpoch
from kcli.client.consumer.group.member_metadata import COOPERATIVE, encode_assignment
from kcli.client.model import TopicPartition
from kcli_protocol.errors import ErrorCode

CONFIGS = GroupConfig("g", reset="earliest", assignors=(COOPERATIVE,))
T0, T1, T2 = (TopicPartition("t", number) for number in range(3))


def at(generation: int) -> MemberEpoch:
    return MemberEpoch("me", generation)


def joined(member: CooperativeMember, generation: int) -> None:
    result = JoinResult(0, at(generation), False, (), COOPERATIVE)
    assert member.on_joined(0, result) == [SyncGroup(at(generation), {}, COOPERATIVE)]


def stable() -> CooperativeMember:
    """Return a member of generation 1 that reads T0 and T1."""
    member = CooperativeMember(CONFIGS, ["t"])
    assert member.on_time(0) == [FindCoordinator()]
    assert member.on_coordinator(0, 0, 7) == [JoinGroup("", ("t",))]
    joined(member, 1)
    assert member.on_synced(0, 0, encode_assignment([T0, T1])) == [FetchOffsets((T0, T1))]
    assert member.on_committed_offsets(0, 0, {T0: 10, T1: 10}) == [StartReading({T0: 10, T1: 10})]
    return member


def test_cooperative_rebalance_revokes_only_reassigned_partitions() -> None:
    member = stable()
    member.mark_read({T0: 12})
    assert member.on_heartbeat(0, 27) == [CommitOffsets(at(1), {T0: 12})]
    assert member.on_commit(0, {T0: 0}, {T0: 12}) == [JoinGroup("me", ("t",), frozenset({T0, T1}), 1)]
    member.mark_read({T1: 15})  # the member keeps reading during the rebalance
    joined(member, 2)
    assert member.on_synced(0, 0, encode_assignment([T0])) == [CommitOffsets(at(2), {T1: 15})]
    again = member.on_commit(0, {T1: 0}, {T1: 15})
    assert again == [StopReading(frozenset({T1})), StartReading({}), JoinGroup("me", ("t",), frozenset({T0}), 2)]
    joined(member, 3)
    assert member.on_synced(0, 0, encode_assignment([T0])) == [StartReading({})]
    assert (member.phase, member.assigned) == (Phase.STABLE, frozenset({T0}))


def test_a_new_partition_is_added_without_stopping_the_others() -> None:
    member = stable()
    assert member.on_heartbeat(0, 27) == [JoinGroup("me", ("t",), frozenset({T0, T1}), 1)]
    joined(member, 2)
    assert member.on_synced(0, 0, encode_assignment([T0, T1, T2])) == [FetchOffsets((T2,))]
    assert member.on_committed_offsets(0, 0, {T2: 4}) == [StartReading({T2: 4})]
    assert member.assigned == frozenset({T0, T1, T2})


def test_unknown_member_id_revokes_all_partitions_and_rejoins() -> None:
    member = stable()
    assert member.on_time(3000) == [Heartbeat(at(1))]
    effects, revoked, join = member.on_heartbeat(3000, 25)
    assert isinstance(effects, Notify)
    assert (revoked, join) == (StopReading(frozenset({T0, T1})), JoinGroup("", ("t",), frozenset(), 1))


def test_member_leaving_during_rebalance_commits_in_the_next_generation() -> None:
    """The coordinator accepts no commit between two generations, so the last records would be read again."""
    member = stable()
    assert member.on_heartbeat(0, 27) == [JoinGroup("me", ("t",), frozenset({T0, T1}), 1)]
    member.mark_read({T0: 12})
    assert member.leave(10) == []
    assert member.losing == {T0, T1}
    joined(member, 2)
    assert member.on_synced(20, 0, encode_assignment([T0])) == [CommitOffsets(at(2), {T0: 12})]
    assert member.on_commit(20, {T0: 0}, {T0: 12}) == [LeaveGroup(at(2))]


def test_leaving_member_stops_waiting_for_the_rebalance_after_a_timeout() -> None:
    member = stable()
    member.on_heartbeat(0, 27)
    member.mark_read({T0: 12})
    member.leave(10)
    assert member.next_ms == 10 + LEAVE_MS
    assert member.on_time(member.next_ms) == [CommitOffsets(at(1), {T0: 12})]


def test_a_failed_sync_group_revokes_nothing() -> None:
    member = stable()
    member.on_heartbeat(0, ErrorCode.REBALANCE_IN_PROGRESS)
    joined(member, 2)
    assert member.on_synced(0, ErrorCode.REBALANCE_IN_PROGRESS, b"") == [
        JoinGroup("me", ("t",), frozenset({T0, T1}), 2)
    ]


def test_a_failed_offset_fetch_is_repeated_instead_of_resetting_the_offset() -> None:
    member = stable()
    member.on_heartbeat(0, ErrorCode.REBALANCE_IN_PROGRESS)
    joined(member, 2)
    member.on_synced(0, 0, encode_assignment([T0, T1, T2]))
    assert member.on_committed_offsets(0, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, {}) == []
    assert member.on_time(CONFIGS.backoff_ms) == [FetchOffsets((T2,))]
