"""The state machine of a member with the consumer protocol (KIP-848)."""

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
from kcli.client.consumer.group.group_requests import MemberEpoch
from kcli.client.consumer.group.group_settings import CONSUMER, GroupSettings
from kcli.client.model import TopicPartition
from kcli_protocol.special_timestamps import EARLIEST

SETTINGS = GroupSettings("g", reset="earliest", protocol=CONSUMER)
T0, T1, T2 = (TopicPartition("t", number) for number in range(3))
NODE, BEAT_MS = 7, 3000
NOBODY = frozenset[tuple[str, int]]()


def at(epoch: int) -> MemberEpoch:
    return MemberEpoch("me", epoch)


def report(epoch: int, *owned: tuple[str, int]) -> ConsumerHeartbeat:
    return ConsumerHeartbeat(at(epoch), ("t",), frozenset(owned))


def joined(settings: GroupSettings = SETTINGS, *held: tuple[str, int]) -> ConsumerProtocolMember:
    """A member that has reported that it reads `held` from offset 10; the time is 0."""
    member, keys = ConsumerProtocolMember(settings, ["t"], "me"), frozenset(held or (T0, T1))
    assert member.on_time(0) == [FindCoordinator()]
    assert member.on_coordinator(0, 0, NODE) == [report(0)]
    restore = FetchOffsets(tuple(sorted(keys)))
    assert member.on_consumer_heartbeat(0, 0, None, 1, BEAT_MS, keys) == [restore]
    offsets = dict.fromkeys(sorted(keys), 10)
    assert member.on_committed_offsets(0, 0, offsets) == [StartReading(offsets), report(1, *keys)]
    assert member.on_consumer_heartbeat(0, 0, None, 1, BEAT_MS, keys) == []
    return member


def test_a_partition_without_an_offset_begins_as_the_setting_says() -> None:
    member = ConsumerProtocolMember(SETTINGS, ["t"], "me")
    member.on_time(0)
    member.on_coordinator(0, 0, NODE)
    member.on_consumer_heartbeat(0, 0, None, 1, BEAT_MS, frozenset({T0, T1}))
    assert member.on_committed_offsets(0, 0, {T0: 5, T1: -1})[0] == StartReading({T0: 5, T1: EARLIEST})


def test_it_reports_in_the_interval_that_it_was_given() -> None:
    member = joined()
    assert member.next_ms == BEAT_MS
    assert member.on_time(BEAT_MS) == [report(1, T0, T1)]


def test_a_revoked_partition_is_committed_and_released_while_the_others_are_consumed() -> None:
    member = joined()
    member.mark_read({T0: 12, T1: 13})
    member.on_time(BEAT_MS)
    assert member.on_consumer_heartbeat(BEAT_MS, 0, None, 1, BEAT_MS, frozenset({T1})) == [
        CommitOffsets(at(1), {T0: 12, T1: 13})
    ]
    effects = member.on_commit(BEAT_MS, {T0: 0, T1: 0}, {T0: 12, T1: 13})
    assert effects == [StopReading(frozenset({T0})), report(1, T1)]
    assert member.on_consumer_heartbeat(BEAT_MS, 0, None, 2, BEAT_MS, frozenset({T1})) == []
    assert (member.assigned, member.uncommitted, member.epoch) == (frozenset({T1}), {}, at(2))


def test_a_new_partition_is_added_without_stopping_the_others() -> None:
    member = joined(SETTINGS, T0)
    member.on_time(BEAT_MS)
    assert member.on_consumer_heartbeat(BEAT_MS, 0, None, 2, BEAT_MS, frozenset({T0, T1})) == [FetchOffsets((T1,))]
    assert member.on_committed_offsets(BEAT_MS, 0, {T1: 4}) == [StartReading({T1: 4}), report(2, T0, T1)]


def test_offsets_that_come_too_late_are_not_read_from() -> None:
    member = joined(SETTINGS, T0)
    member.on_time(BEAT_MS)
    member.on_consumer_heartbeat(BEAT_MS, 0, None, 2, BEAT_MS, frozenset({T0, T1}))
    member.on_time(2 * BEAT_MS)
    assert member.on_consumer_heartbeat(2 * BEAT_MS, 0, None, 3, BEAT_MS, frozenset({T0, T2})) == []
    assert member.on_committed_offsets(2 * BEAT_MS, 0, {T1: 4}) == [FetchOffsets((T2,))]


def test_an_assignment_that_cannot_be_read_yet_is_asked_for_again_soon() -> None:
    member = joined()
    member.on_time(BEAT_MS)
    member.on_consumer_heartbeat(BEAT_MS, 0, None, 2, BEAT_MS, None)
    assert member.next_ms == BEAT_MS + SETTINGS.backoff_ms


def test_a_member_that_is_shut_out_joins_anew_under_its_name() -> None:
    for error in (25, 110):
        member = joined()
        member.mark_read({T0: 12})
        member.on_time(BEAT_MS)
        effects, revoked, again = member.on_consumer_heartbeat(BEAT_MS, error, None, 0, 0, None)
        assert isinstance(effects, Notify)
        assert revoked == StopReading(frozenset({T0, T1}))
        assert again == report(0)
        assert member.uncommitted == {}


def test_a_stale_epoch_is_no_reason_to_give_up() -> None:
    member = joined()
    member.mark_read({T0: 12})
    assert member.commit_now(5) == [CommitOffsets(at(1), {T0: 12})]
    assert member.on_commit(5, {T0: 113}, {T0: 12}) == [report(1, T0, T1)]
    member.on_consumer_heartbeat(6, 0, None, 2, BEAT_MS, frozenset({T0, T1}))
    assert member.on_time(105) == [CommitOffsets(at(2), {T0: 12})]


def test_it_commits_and_says_farewell() -> None:
    for instance, epoch in ((None, -1), ("i", -2)):
        member = joined(SETTINGS._replace(instance=instance))
        member.mark_read({T0: 12})
        assert member.leave(5) == [CommitOffsets(at(1), {T0: 12})]
        assert member.on_commit(6, {T0: 0}, {T0: 12}) == [ConsumerHeartbeat(at(epoch), (), NOBODY)]
        assert member.on_left(7, 0) == []
        assert member.has_left


def test_one_that_never_joined_just_goes() -> None:
    member = ConsumerProtocolMember(SETTINGS, ["t"], "me")
    assert member.leave(0) == []
    assert member.has_left


def test_a_coordinator_that_moves_is_looked_for_and_sent_all_again() -> None:
    member = joined()
    member.on_time(BEAT_MS)
    assert member.on_consumer_heartbeat(BEAT_MS, 16, None, 0, 0, None) == []
    assert member.on_time(BEAT_MS + 100) == [FindCoordinator()]
    assert member.on_coordinator(BEAT_MS + 100, 0, 8) == []
    assert member.on_time(2 * BEAT_MS) == [report(1, T0, T1)]


def test_a_refusal_is_reported_in_the_brokers_words() -> None:
    member = joined()
    member.on_time(BEAT_MS)
    (effect,) = member.on_consumer_heartbeat(BEAT_MS, 112, "ServerAssignor x is not supported.", 0, 0, None)
    assert isinstance(effect, Fail)
    assert effect.failure.message == "ServerAssignor x is not supported."
    assert member.phase is Phase.STABLE


def test_one_that_leaves_with_an_old_epoch_asks_for_the_new_one_and_commits() -> None:
    member = joined()
    member.mark_read({T0: 12, T1: 13})
    assert member.leave(10) == [CommitOffsets(at(1), {T0: 12, T1: 13})]
    stale = dict.fromkeys((T0, T1), 113)
    assert member.on_commit(20, stale, {T0: 12, T1: 13}) == [report(1, T0, T1)]
    member.on_consumer_heartbeat(30, 0, None, 2, BEAT_MS, frozenset({T0, T1}))
    assert member.on_time(member.next_ms) == [CommitOffsets(at(2), {T0: 12, T1: 13})]
