"""The state machine of a classic group member: its requests after each response."""

import pytest

from kcli.client.consumer.group.classic_member import ClassicMember, Phase
from kcli.client.consumer.group.effects import (
    CommitOffsets,
    Effect,
    ExplainDelay,
    Fail,
    FetchMetadata,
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
from kcli.client.consumer.group.member_metadata import MemberSubscription, encode_assignment, encode_subscription
from kcli.client.model import TopicPartition
from kcli.errors import Failure
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST, LATEST

CONFIGS = GroupConfig("g", reset="earliest")
T0, T1 = TopicPartition("t", 0), TopicPartition("t", 1)
ME = MemberEpoch("me", 1)
NODE = 7


def joining(config: GroupConfig = CONFIGS) -> ClassicMember:
    """Return a member whose first JoinGroup is in flight."""
    member = ClassicMember(config, ["t"])
    assert member.on_time(0) == [FindCoordinator()]
    assert member.on_coordinator(0, 0, NODE) == [JoinGroup("", ("t",))]
    return member


def stable(config: GroupConfig = CONFIGS, *held: tuple[str, int]) -> ClassicMember:
    """Return a stable member that reads its partitions from offset 10; the time is 0."""
    member, partitions = joining(config), held or (T0,)
    assert member.on_joined(0, JoinResult(0, ME, False, ())) == [SyncGroup(ME, {})]
    assert member.on_synced(0, 0, encode_assignment(partitions)) == [FetchOffsets(tuple(partitions))]
    assert member.on_committed_offsets(0, 0, dict.fromkeys(partitions, 10)) == [
        StartReading(dict.fromkeys(partitions, 10))
    ]
    return member


def test_member_id_required_makes_member_rejoin_with_the_assigned_id() -> None:
    member = joining()
    assert member.on_joined(0, JoinResult(79, MemberEpoch("me", -1), False, ())) == [JoinGroup("me", ("t",))]


def test_group_leader_assigns_partitions_after_fetching_metadata() -> None:
    member = joining()
    members = (
        ("me", None, encode_subscription(MemberSubscription(("t",)))),
        ("you", None, encode_subscription(MemberSubscription(("t", "u")))),
    )
    assert member.on_joined(0, JoinResult(0, ME, True, members)) == [FetchMetadata(frozenset({"t", "u"}))]
    assert member.on_time(100) == []
    expected = {
        "me": encode_assignment([TopicPartition("t", 0)]),
        "you": encode_assignment([TopicPartition("t", 1), TopicPartition("u", 0)]),
    }
    assert member.on_partition_counts(100, {"t": 2, "u": 1}) == [SyncGroup(ME, expected)]


@pytest.mark.parametrize(("reset", "start"), [("earliest", EARLIEST), ("latest", LATEST)])
def test_partition_without_committed_offset_follows_auto_offset_reset(reset: str, start: int) -> None:
    member = joining(CONFIGS._replace(reset=reset))
    member.on_joined(0, JoinResult(0, ME, False, ()))
    member.on_synced(0, 0, encode_assignment([T0, T1]))
    assert member.on_committed_offsets(0, 0, {T0: 5, T1: -1}) == [StartReading({T0: 5, T1: start})]


def test_missing_committed_offset_fails_with_auto_offset_reset_none() -> None:
    member = joining(CONFIGS._replace(reset="none"))
    member.on_joined(0, JoinResult(0, ME, False, ()))
    member.on_synced(0, 0, encode_assignment([T0]))
    (effect,) = member.on_committed_offsets(0, 0, {T0: -1})
    assert isinstance(effect, Fail)
    assert effect.failure.message == "The group has no offsets of t-0, and auto.offset.reset is none"
    assert " ".join(effect.failure.command) == "groups reset --group g --topic t:0 --to earliest"


def test_empty_assignment_sends_no_offset_fetch() -> None:
    member = joining()
    member.on_joined(0, JoinResult(0, ME, False, ()))
    assert member.on_synced(0, 0, b"") == [StartReading({})]
    assert member.phase is Phase.STABLE


def test_heartbeats_and_auto_commits_follow_separate_intervals() -> None:
    member = stable()
    member.mark_read({T0: 12})
    seen: list[tuple[float, Effect]] = []
    for _ in range(5):
        now = member.next_ms
        for effect in member.on_time(now):
            seen.append((now, effect))
            if isinstance(effect, Heartbeat):
                member.on_heartbeat(now, 0)
            if isinstance(effect, CommitOffsets):
                member.on_commit(now, dict.fromkeys(effect.offsets, 0), effect.offsets)
    beats = [now for now, effect in seen if effect == Heartbeat(ME)]
    assert beats == [3000, 6000, 9000]
    assert [entry for entry in seen if entry[1] != Heartbeat(ME)] == [(5000, CommitOffsets(ME, {T0: 12}))]


def test_a_committed_offset_is_not_committed_again() -> None:
    member = stable()
    member.mark_read({T0: 10})
    assert member.uncommitted == {}


def test_offsets_of_unassigned_partitions_are_not_committed() -> None:
    member = stable()
    member.mark_read({T0: 12, T1: 3})
    assert member.uncommitted == {T0: 12}


def test_rebalance_commits_then_revokes_partitions_then_rejoins() -> None:
    member = stable()
    member.mark_read({T0: 12})
    assert member.on_heartbeat(3000, 27) == [CommitOffsets(ME, {T0: 12}), Heartbeat(ME)]
    assert member.on_commit(3001, {T0: 0}, {T0: 12}) == [StopReading(frozenset({T0})), JoinGroup("me", ("t",))]
    assert member.assigned == frozenset()


def test_rebalance_waits_for_in_flight_commit_then_commits_newer_offsets() -> None:
    member = stable()
    member.mark_read({T0: 12})
    assert CommitOffsets(ME, {T0: 12}) in member.on_time(5000)
    member.mark_read({T0: 15})
    assert member.on_heartbeat(5001, 27) == []
    assert member.on_commit(5002, {T0: 0}, {T0: 12}) == [CommitOffsets(ME, {T0: 15})]


def test_without_auto_commit_nothing_is_ever_committed() -> None:
    member = stable(CONFIGS._replace(auto_commit=False))
    member.mark_read({T0: 12})
    assert member.on_heartbeat(3000, 27) == [StopReading(frozenset({T0})), JoinGroup("me", ("t",))]


@pytest.mark.parametrize(("error", "name"), [(22, "me"), (25, "")])
def test_fenced_member_revokes_partitions_without_committing(error: int, name: str) -> None:
    member = stable()
    member.mark_read({T0: 12})
    notice = Notify("The group g has removed this member; joining again")
    turn = member.request_epoch
    assert member.on_heartbeat(3000, error) == [notice, StopReading(frozenset({T0})), JoinGroup(name, ("t",))]
    assert member.request_epoch > turn


@pytest.mark.parametrize("error", [15, 16])
def test_moved_coordinator_is_rediscovered_and_assignment_is_kept(error: int) -> None:
    member = stable()
    member.mark_read({T0: 12})
    assert member.on_heartbeat(6000, error) == []
    assert member.on_time(6000) == []
    assert member.next_ms == 6100
    assert member.on_time(6100) == [FindCoordinator()]
    assert member.on_coordinator(6101, 0, 8) == [CommitOffsets(ME, {T0: 12}), Heartbeat(ME)]
    assert member.assigned == {T0}


def test_commit_before_rebalance_is_retried_if_it_gets_no_response() -> None:
    member = stable()
    member.mark_read({T0: 12})
    member.on_heartbeat(3000, 27)
    assert member.on_no_response(3001) == []
    assert member.on_time(3101) == [FindCoordinator()]
    assert CommitOffsets(ME, {T0: 12}) in member.on_coordinator(3102, 0, NODE)


def test_group_leader_still_sends_sync_group_after_losing_coordinator() -> None:
    member = joining()
    member.on_joined(0, JoinResult(0, ME, True, (("me", None, encode_subscription(MemberSubscription(("t",)))),)))
    member.on_no_response(1)
    assert member.on_partition_counts(200, {"t": 1}) == [FindCoordinator()]
    assert member.on_coordinator(201, 0, NODE) == [SyncGroup(ME, {"me": encode_assignment([T0])})]


@pytest.mark.parametrize("error", [7, 14])
def test_join_group_is_retried_while_coordinator_is_not_ready(error: int) -> None:
    member = joining()
    assert member.on_joined(0, JoinResult(error, MemberEpoch(), False, ())) == []
    assert member.on_time(99) == []
    assert member.on_time(100) == [JoinGroup("", ("t",))]


@pytest.mark.parametrize("error", [23, 24, 26, 30, 81, 82])
def test_non_retriable_join_group_error_is_fatal(error: int) -> None:
    (effect,) = joining().on_joined(0, JoinResult(error, MemberEpoch(), False, ()))
    assert isinstance(effect, Fail)
    assert isinstance(effect.failure, Failure)


def test_member_commits_offsets_before_leave_group() -> None:
    member = stable()
    member.mark_read({T0: 12})
    assert member.leave(10) == [CommitOffsets(ME, {T0: 12})]
    assert member.on_commit(11, {T0: 0}, {T0: 12}) == [LeaveGroup(ME)]
    assert member.on_left(12, 0) == []
    assert member.has_left
    assert member.on_time(99_999) == []


def test_leave_group_is_sent_even_if_final_commit_gets_unknown_member_id() -> None:
    member = stable()
    member.mark_read({T0: 12})
    member.leave(10)
    effects, left = member.on_commit(11, {T0: 25}, {T0: 12})
    assert isinstance(effects, Notify)
    assert left == LeaveGroup(ME)


def test_a_static_member_commits_and_does_not_leave() -> None:
    member = stable(CONFIGS._replace(instance="i"))
    member.mark_read({T0: 12})
    assert member.leave(10) == [CommitOffsets(ME, {T0: 12})]
    assert member.on_commit(11, {T0: 0}, {T0: 12}) == []
    assert member.has_left


def test_member_that_never_joined_sends_no_leave_group() -> None:
    member = joining()
    assert member.leave(10) == []
    assert member.has_left


def test_commit_error_for_deleted_topic_does_not_block_the_rebalance() -> None:
    member = stable(CONFIGS, T0, T1)
    member.mark_read({T0: 12, T1: 12})
    member.on_heartbeat(3000, 27)
    assert member.on_commit(3001, {T0: 0, T1: 3}, {T0: 12, T1: 12})[0] == StopReading(frozenset({T0, T1}))


def test_new_topic_in_subscription_triggers_a_rejoin() -> None:
    member = stable()
    assert member.on_metadata(100, ["t"], {"t": 1}) == []
    assert member.on_metadata(100, ["t", "u"], {"t": 1, "u": 1}) == [
        StopReading(frozenset({T0})),
        JoinGroup("me", ("t", "u")),
    ]


def test_group_leader_rejoins_when_a_topic_gains_partitions() -> None:
    member = joining()
    member.on_joined(0, JoinResult(0, ME, True, (("me", None, encode_subscription(MemberSubscription(("t",)))),)))
    member.on_partition_counts(0, {"t": 1})
    member.on_synced(0, 0, encode_assignment([T0]))
    member.on_committed_offsets(0, 0, {T0: 10})
    assert member.on_metadata(100, ["t"], {"t": 1}) == []
    assert member.on_metadata(100, ["t"], {"t": 2}) == [StopReading(frozenset({T0})), JoinGroup("me", ("t",))]


def test_revocation_waits_while_a_record_is_being_processed() -> None:
    member = stable()
    member.mark_read({T0: 12}, being_read=frozenset({T0}))
    assert member.on_heartbeat(3000, 27) == [CommitOffsets(ME, {T0: 12}), Heartbeat(ME)]
    assert member.losing == {T0}
    assert member.on_commit(3001, {T0: 0}, {T0: 12}) == []
    member.mark_read({T0: 13})
    assert member.on_time(member.next_ms) == [CommitOffsets(ME, {T0: 13})]


def test_initial_position_is_committed_without_records() -> None:
    """Without this commit the next member would start at the latest offset, and miss the records before it."""
    member = joining(CONFIGS._replace(reset="latest"))
    member.on_joined(0, JoinResult(0, ME, False, ()))
    member.on_synced(0, 0, encode_assignment([T0]))
    assert member.on_committed_offsets(0, 0, {T0: -1}) == [StartReading({T0: LATEST})]
    member.mark_read({T0: 0})
    assert member.leave(10) == [CommitOffsets(ME, {T0: 0})]


def test_unstable_offset_commit_is_retried_and_reported_once() -> None:
    """KIP-447: offsets of an open transaction make OffsetFetch return UNSTABLE_OFFSET_COMMIT."""
    member, effects = joining(), list[Effect]()
    member.on_joined(0, JoinResult(0, ME, False, ()))
    member.on_synced(0, 0, encode_assignment([T0]))
    now = 0.0
    while now < 10_000:
        effects += [
            effect for effect in member.on_committed_offsets(now, 88, {T0: -1}) if isinstance(effect, ExplainDelay)
        ]
        now = member.next_ms
        if Heartbeat(ME) in member.on_time(now):
            member.on_heartbeat(now, 0)
    assert effects == [ExplainDelay(88, None)]
    assert member.on_committed_offsets(now, 0, {T0: 5}) == [StartReading({T0: 5})]


def test_long_unavailable_coordinator_is_reported_once_with_its_reason() -> None:
    member = ClassicMember(CONFIGS, ["t"])
    effects, now = list[Effect](), 0.0
    while now < 10_000:
        assert member.on_time(now) == [FindCoordinator()]
        effects += member.on_coordinator(now, 15, -1, "because")
        now = member.next_ms
    assert effects == [ExplainDelay(15, "because")]


def test_empty_assignment_is_announced_and_revoked_like_any_other() -> None:
    member = joining()
    member.on_joined(0, JoinResult(0, ME, False, ()))
    assert member.on_synced(0, 0, encode_assignment(())) == [StartReading({})]
    assert member.on_heartbeat(0, ErrorCode.REBALANCE_IN_PROGRESS) == [
        StopReading(frozenset()),
        JoinGroup("me", ("t",)),
    ]


def test_a_rebalance_during_sync_group_leads_to_another_join() -> None:
    member = joining()
    member.on_joined(0, JoinResult(0, ME, False, ()))
    assert member.on_synced(0, ErrorCode.REBALANCE_IN_PROGRESS, b"") == [JoinGroup("me", ("t",))]


def test_a_member_leaves_although_its_last_commit_is_denied() -> None:
    member = stable()
    member.mark_read({T0: 12})
    member.leave(0)
    assert member.on_commit(0, {T0: ErrorCode.TOPIC_AUTHORIZATION_FAILED}, {T0: 12}) == [LeaveGroup(ME)]
    with pytest.raises(Failure, match="Topic authorization failed"):
        member.raise_if_last_commit_failed()
    member.raise_if_last_commit_failed()


def test_a_leaving_member_reports_that_a_rebalance_rejected_its_last_commit() -> None:
    member = stable()
    member.mark_read({T0: 12})
    assert member.leave(0) == [CommitOffsets(ME, {T0: 12})]
    notice, *_, request = member.on_commit(0, {T0: ErrorCode.REBALANCE_IN_PROGRESS}, {T0: 12})
    assert notice.text.startswith("The last offsets were not committed")
    assert isinstance(request, LeaveGroup)
