"""The state machine of a share group member: when it sends heartbeats, and how it handles the responses."""

from uuid import UUID

from kcli.client.consumer.shares.share_member import (
    CONNECT_TIMEOUT_MS,
    EXPLAIN_MS,
    LEAVE,
    MIN_HEARTBEAT_MS,
    Fail,
    FindCoordinator,
    Notify,
    ShareHeartbeat,
    ShareMember,
)
from kcli.errors import BrokerError

BEAT_MS, NODE = 5000, 7
ONE = frozenset({(UUID(int=1), 0)})
FENCED_EPOCH, NOT_COORDINATOR, LOADING, NOT_AUTHORIZED = 110, 16, 14, 30


def joined() -> ShareMember:
    member = ShareMember("g", 100)
    assert member.on_time(0) == [FindCoordinator()]
    assert member.on_coordinator(0, 0, NODE, None) == [ShareHeartbeat(0)]
    assert member.on_heartbeat(0, 0, None, 1, BEAT_MS, ONE) == []
    assert (member.target, member.next_ms) == (ONE, BEAT_MS)
    return member


def test_heartbeats_are_frequent_until_partitions_are_assigned() -> None:
    """The first heartbeat response has no partitions, because the cluster is still initializing them."""
    member = ShareMember("g", 100)
    member.on_time(0)
    member.on_coordinator(0, 0, NODE, None)
    assert member.on_heartbeat(0, 0, None, 1, BEAT_MS, frozenset()) == []
    assert member.next_ms == 2 * MIN_HEARTBEAT_MS
    assert member.on_time(2 * MIN_HEARTBEAT_MS) == [ShareHeartbeat(1)]
    member.on_heartbeat(100, 0, None, 1, BEAT_MS, None)
    assert member.next_ms == 100 + 4 * MIN_HEARTBEAT_MS
    member.on_time(member.next_ms)
    member.on_heartbeat(300, 0, None, 2, BEAT_MS, ONE)
    assert member.next_ms == 300 + BEAT_MS


def test_leave_sends_a_final_heartbeat_and_waits_for_the_response() -> None:
    member = joined()
    assert member.leave(10) == [ShareHeartbeat(LEAVE)]
    assert not member.has_left
    member.on_heartbeat(20, 0, None, LEAVE, 0, None)
    assert member.has_left
    stranger = ShareMember("g", 100)
    assert stranger.leave(0) == []
    assert stranger.has_left


def test_fenced_member_epoch_clears_assignment_and_rejoins() -> None:
    member = joined()
    assert member.on_time(BEAT_MS) == [ShareHeartbeat(1)]
    (effect,) = member.on_heartbeat(BEAT_MS, FENCED_EPOCH, None, 0, 0, None)
    assert isinstance(effect, Notify)
    assert member.target == frozenset()
    assert member.on_time(member.next_ms) == [ShareHeartbeat(0)]


def test_moved_or_unresponsive_coordinator_is_rediscovered() -> None:
    member = joined()
    member.on_time(BEAT_MS)
    assert member.on_heartbeat(BEAT_MS, NOT_COORDINATOR, None, 0, 0, None) == []
    assert member.on_time(member.next_ms) == [FindCoordinator()]
    member.on_coordinator(9000, 0, NODE, None)
    member.on_no_response(9000)
    assert member.on_time(member.next_ms) == [FindCoordinator()]
    member.on_coordinator(10_000, 0, NODE, None)
    assert member.on_not_connected(10_000) == []
    assert member.on_time(10_000 + MIN_HEARTBEAT_MS) == [ShareHeartbeat(1)]
    member.on_not_connected(10_000 + CONNECT_TIMEOUT_MS)
    assert member.on_time(member.next_ms) == [FindCoordinator()]


def test_loading_coordinator_is_reported_and_authorization_error_is_fatal() -> None:
    member = ShareMember("g", 100)
    member.on_time(0)
    assert member.on_coordinator(0, LOADING, -1, None) == []
    member.on_time(member.next_ms)
    (effect,) = member.on_coordinator(EXPLAIN_MS, LOADING, -1, None)
    assert isinstance(effect, Notify)
    member.on_time(member.next_ms)
    (end,) = member.on_coordinator(9000, NOT_AUTHORIZED, -1, None)
    assert isinstance(end, Fail)
    assert isinstance(end.failure, BrokerError)
