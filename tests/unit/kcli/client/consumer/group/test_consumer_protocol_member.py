"""The state machine of a member with the consumer protocol (KIP-848)."""

from uuid import UUID

from kcli.client.consumer.group.classic_member import Phase
from kcli.client.consumer.group.consumer_protocol_member import ConsumerProtocolMember
from kcli.client.consumer.group.effects import (
    CommitOffsets,
    ConsumerHeartbeat,
    Fail,
    FetchOffsets,
    FindCoordinator,
    Notify,
    StartReading,
    StopReading,
)
from kcli.client.consumer.group.group_configs import CONSUMER, GroupConfig
from kcli.client.consumer.group.group_requests import MemberEpoch
from kcli.client.consumer.read_log import OffsetOrigin
from kcli.client.model import TopicPartition
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST

CONFIGS = GroupConfig("g", reset="earliest", protocol=CONSUMER)
T0, T1, T2 = (TopicPartition("t", number) for number in range(3))
NODE, BEAT_MS = 7, 3000
NO_PARTITIONS = frozenset[tuple[str, int]]()


def at(epoch: int) -> MemberEpoch:
    return MemberEpoch("me", epoch)


def report(epoch: int, *owned: tuple[str, int]) -> ConsumerHeartbeat:
    return ConsumerHeartbeat(at(epoch), ("t",), frozenset(owned))


def joined(config: GroupConfig = CONFIGS, *held: tuple[str, int]) -> ConsumerProtocolMember:
    """Return a member that reads `held` from offset 10 and has acknowledged that assignment; the time is 0."""
    member, partitions = ConsumerProtocolMember(config, ["t"], "me"), frozenset(held or (T0, T1))
    assert member.on_time(0) == [FindCoordinator()]
    assert member.on_coordinator(0, 0, NODE) == [report(0)]
    restore = FetchOffsets(tuple(sorted(partitions)))
    assert member.on_consumer_heartbeat(0, 0, None, 1, BEAT_MS, partitions) == [restore]
    offsets = dict.fromkeys(sorted(partitions), 10)
    assert member.on_committed_offsets(0, 0, offsets) == [StartReading(offsets), report(1, *partitions)]
    assert member.on_consumer_heartbeat(0, 0, None, 1, BEAT_MS, partitions) == []
    return member


def test_partition_without_committed_offset_follows_auto_offset_reset() -> None:
    member = ConsumerProtocolMember(CONFIGS, ["t"], "me")
    member.on_time(0)
    member.on_coordinator(0, 0, NODE)
    member.on_consumer_heartbeat(0, 0, None, 1, BEAT_MS, frozenset({T0, T1}))
    assert member.on_committed_offsets(0, 0, {T0: 5, T1: -1})[0] == StartReading({T0: 5, T1: EARLIEST})


def test_empty_first_assignment_is_announced_once() -> None:
    """Java's consumer calls onPartitionsAssigned for it, and Kafka's system tests wait for that."""
    member = ConsumerProtocolMember(CONFIGS, ["t"], "me")
    member.on_time(0)
    member.on_coordinator(0, 0, NODE)
    assert member.on_consumer_heartbeat(0, 0, None, 1, BEAT_MS, frozenset()) == [StartReading({})]
    assert member.on_time(BEAT_MS) == [report(1)]
    assert member.on_consumer_heartbeat(BEAT_MS, 0, None, 1, BEAT_MS, frozenset()) == []


def test_heartbeats_follow_the_interval_from_the_coordinator() -> None:
    member = joined()
    assert member.next_ms == BEAT_MS
    assert member.on_time(BEAT_MS) == [report(1, T0, T1)]


def test_a_member_without_partitions_sends_its_second_heartbeat_at_the_interval_from_the_coordinator() -> None:
    member = ConsumerProtocolMember(CONFIGS, ["t"], "me")
    member.on_time(0)
    member.on_coordinator(0, 0, NODE)
    member.on_consumer_heartbeat(10, 0, None, 1, 300, frozenset())
    assert (member.on_time(309), member.on_time(310)) == ([], [report(1)])


def test_a_commit_for_a_deleted_topic_id_is_not_repeated() -> None:
    member = joined()
    member.mark_read({T0: 12})
    assert member.commit_now(0) == [CommitOffsets(at(1), {T0: 12})]
    assert (member.on_commit(0, {T0: ErrorCode.UNKNOWN_TOPIC_ID}, {T0: 12}), member.uncommitted) == ([], {})


def test_an_offset_is_committed_again_if_its_origin_changes_during_the_commit() -> None:
    old, new = OffsetOrigin(UUID(int=1), 0), OffsetOrigin(UUID(int=2), 0)
    member = joined()
    member.mark_read({T0: 12})
    member.mark_origins({T0: old, T1: old})
    assert member.commit_now(0) == [CommitOffsets(at(1), {T0: 12}, {T0: old})]
    member.mark_origins({T0: new})
    member.on_commit(0, {T0: 0}, {T0: 12})
    assert member.commit_now(0) == [CommitOffsets(at(1), {T0: 12}, {T0: new})]
    member.on_commit(0, {T0: 0}, {T0: 12})
    assert member.uncommitted == {}


def test_only_a_partition_that_is_assigned_again_forgets_its_origin() -> None:
    old, new = OffsetOrigin(UUID(int=1), 0), OffsetOrigin(UUID(int=1), 1)
    member = joined()
    member.mark_origins({T0: old, T1: old})
    member.on_consumer_heartbeat(0, 0, None, 2, BEAT_MS, frozenset({T0}))
    member.on_consumer_heartbeat(0, 0, None, 3, BEAT_MS, frozenset({T0, T1}))
    assert member.on_committed_offsets(0, 0, {T1: 20}, {T1: 1})[0] == StartReading({T1: 20}, {T1: 1})
    member.mark_read({T0: 10, T1: 20})
    member.mark_origins({T0: new, T1: new})
    assert member.uncommitted == {T0: 10}


def test_a_revoked_partition_is_committed_and_released_while_the_others_are_consumed() -> None:
    member = joined()
    member.mark_read({T0: 12, T1: 13})
    member.on_time(BEAT_MS)
    assert member.on_consumer_heartbeat(BEAT_MS, 0, None, 1, BEAT_MS, frozenset({T1})) == [
        CommitOffsets(at(1), {T0: 12, T1: 13})
    ]
    effects = member.on_commit(BEAT_MS, {T0: 0, T1: 0}, {T0: 12, T1: 13})
    assert effects == [StopReading(frozenset({T0})), StartReading({}), report(1, T1)]
    assert member.on_consumer_heartbeat(BEAT_MS, 0, None, 2, BEAT_MS, frozenset({T1})) == []
    assert (member.assigned, member.uncommitted, member.epoch) == (frozenset({T1}), {}, at(2))


def test_a_new_partition_is_added_without_stopping_the_others() -> None:
    member = joined(CONFIGS, T0)
    member.on_time(BEAT_MS)
    assert member.on_consumer_heartbeat(BEAT_MS, 0, None, 2, BEAT_MS, frozenset({T0, T1})) == [FetchOffsets((T1,))]
    assert member.on_committed_offsets(BEAT_MS, 0, {T1: 4}) == [StartReading({T1: 4}), report(2, T0, T1)]


def test_offsets_fetched_for_an_already_revoked_partition_are_ignored() -> None:
    member = joined(CONFIGS, T0)
    member.on_time(BEAT_MS)
    member.on_consumer_heartbeat(BEAT_MS, 0, None, 2, BEAT_MS, frozenset({T0, T1}))
    member.on_time(2 * BEAT_MS)
    assert member.on_consumer_heartbeat(2 * BEAT_MS, 0, None, 3, BEAT_MS, frozenset({T0, T2})) == []
    assert member.on_committed_offsets(2 * BEAT_MS, 0, {T1: 4}) == [FetchOffsets((T2,))]


def test_member_heartbeats_again_early_if_its_assignment_is_not_yet_known() -> None:
    member = joined()
    member.on_time(BEAT_MS)
    member.on_consumer_heartbeat(BEAT_MS, 0, None, 2, BEAT_MS, None)
    assert member.next_ms == BEAT_MS + CONFIGS.backoff_ms


def test_fenced_member_rejoins_with_the_same_member_id() -> None:
    for error in (25, 110):
        member = joined()
        member.mark_read({T0: 12})
        member.on_time(BEAT_MS)
        effects, revoked, again = member.on_consumer_heartbeat(BEAT_MS, error, None, 0, 0, None)
        assert isinstance(effects, Notify)
        assert revoked == StopReading(frozenset({T0, T1}))
        assert again == report(0)
        assert member.uncommitted == {}


def test_commit_is_retried_with_new_epoch_after_stale_member_epoch() -> None:
    member = joined()
    member.mark_read({T0: 12})
    assert member.commit_now(5) == [CommitOffsets(at(1), {T0: 12})]
    assert member.on_commit(5, {T0: 113}, {T0: 12}) == [report(1, T0, T1)]
    member.on_consumer_heartbeat(6, 0, None, 2, BEAT_MS, frozenset({T0, T1}))
    assert member.on_time(105) == [CommitOffsets(at(2), {T0: 12})]


def test_leaving_member_commits_then_sends_leave_heartbeat() -> None:
    for instance, epoch in ((None, -1), ("i", -2)):
        member = joined(CONFIGS._replace(instance=instance))
        member.mark_read({T0: 12})
        assert member.leave(5) == [CommitOffsets(at(1), {T0: 12})]
        assert member.on_commit(6, {T0: 0}, {T0: 12}) == [ConsumerHeartbeat(at(epoch), (), NO_PARTITIONS)]
        assert member.on_left(7, 0) == []
        assert member.has_left


def test_a_fenced_member_only_reports_that_its_last_commit_was_rejected() -> None:
    member = joined()
    member.mark_read({T0: 12})
    member.leave(5)
    (notice,) = member.on_commit(6, {T0: ErrorCode.UNKNOWN_MEMBER_ID}, {T0: 12})
    assert notice.text.startswith("The last offsets were not committed")
    assert member.has_left


def test_member_that_never_joined_leaves_without_a_request() -> None:
    member = ConsumerProtocolMember(CONFIGS, ["t"], "me")
    assert member.leave(0) == []
    assert member.has_left


def test_not_coordinator_triggers_rediscovery_and_a_full_heartbeat() -> None:
    member = joined()
    member.on_time(BEAT_MS)
    assert member.on_consumer_heartbeat(BEAT_MS, 16, None, 0, 0, None) == []
    assert member.on_time(BEAT_MS + 100) == [FindCoordinator()]
    assert member.on_coordinator(BEAT_MS + 100, 0, 8) == []
    assert member.on_time(2 * BEAT_MS) == [report(1, T0, T1)]


def test_fatal_heartbeat_error_is_reported_with_the_broker_message() -> None:
    member = joined()
    member.on_time(BEAT_MS)
    (effect,) = member.on_consumer_heartbeat(BEAT_MS, 112, "ServerAssignor x is not supported.", 0, 0, None)
    assert isinstance(effect, Fail)
    assert effect.failure.message == "ServerAssignor x is not supported."
    assert member.phase is Phase.STABLE


def test_leaving_member_with_stale_epoch_refreshes_it_and_commits() -> None:
    member = joined()
    member.mark_read({T0: 12, T1: 13})
    assert member.leave(10) == [CommitOffsets(at(1), {T0: 12, T1: 13})]
    stale = dict.fromkeys((T0, T1), 113)
    assert member.on_commit(20, stale, {T0: 12, T1: 13}) == [report(1, T0, T1)]
    member.on_consumer_heartbeat(30, 0, None, 2, BEAT_MS, frozenset({T0, T1}))
    assert member.on_time(member.next_ms) == [CommitOffsets(at(2), {T0: 12, T1: 13})]


def test_a_failed_offset_fetch_is_repeated_instead_of_resetting_the_offset() -> None:
    member = joined()
    member.on_consumer_heartbeat(0, 0, None, 2, BEAT_MS, frozenset({T0, T1, T2}))
    assert member.on_committed_offsets(0, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, {T2: -1}) == []
    assert member.on_time(CONFIGS.backoff_ms) == [FetchOffsets((T2,))]


def test_a_partition_is_not_given_up_before_its_failed_commit_is_repeated() -> None:
    member = joined()
    member.mark_read({T1: 15})
    (commit,) = member.on_consumer_heartbeat(0, 0, None, 1, BEAT_MS, frozenset({T0}))
    assert member.on_commit(0, {T1: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}, {T1: 15}) == []
    assert member.on_time(CONFIGS.backoff_ms) == [commit] == [CommitOffsets(at(1), {T1: 15})]


def test_a_moved_coordinator_is_looked_up_after_retry_backoff_ms() -> None:
    member = joined()
    member.on_time(BEAT_MS)
    assert member.on_consumer_heartbeat(BEAT_MS, ErrorCode.NOT_COORDINATOR, None, 0, 0, None) == []
    assert member.on_time(BEAT_MS + CONFIGS.backoff_ms - 1) == []
    assert member.on_time(BEAT_MS + CONFIGS.backoff_ms) == [FindCoordinator()]
