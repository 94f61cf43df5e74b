"""The Raft leader: how it responds to fetches, what is committed, and when it resigns."""

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_server.raft.effects import Effect, Follow, HwAdvanced, Respond
from kcli_server.raft.events import (
    Appended,
    Flushed,
    LogStartMoved,
    RequestReceived,
    Resign,
    ResponseReceived,
    SnapshotTaken,
    Stopping,
    Ticked,
)
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import (
    UNKNOWN_HW,
    BeginEpochRequest,
    BeginEpochResponse,
    FetchRequest,
    FetchResponse,
    FetchSnapshotRequest,
    FetchSnapshotResponse,
    ReplicaProgress,
)
from tests.unit.server.raft.nodes import (
    CONFIGS,
    ELECTION_MS,
    NONE,
    at,
    elected,
    endpoint,
    fetch,
    key,
    log_of,
    of,
    peer,
    response_to,
    sent,
    started,
    state,
)

NOW = ELECTION_MS


def send_fetch(raft: RaftNode, request: FetchRequest, now_ms: int = NOW) -> tuple[Effect, ...]:
    return raft.step(RequestReceived("t", request), now_ms)


def fetch_response(raft: RaftNode, request: FetchRequest, now_ms: int = NOW) -> FetchResponse:
    response = response_to(raft, request, now_ms)
    assert isinstance(response, FetchResponse)
    return response


def test_raft_fetch_response_has_the_offset_range_to_read() -> None:
    raft = elected(log=log_of((1, 4)), epoch=1)
    response = fetch_response(raft, fetch(raft, 2, 2, 1))
    assert (response.read_from, response.read_to, response.error, response.leader_id) == (2, 5, NONE, 1)
    assert (response.log_start_offset, response.leader) == (0, peer(1))


def test_raft_fetch_at_the_log_end_waits_for_new_records() -> None:
    raft = elected()
    request = fetch(raft, 2, 1, 1, wait_ms=500, hw=1)
    send_fetch(raft, request)  # this commits the first record, which node 2 then knows
    assert send_fetch(raft, request, NOW + 1) == ()
    (respond,) = of(raft.step(Appended(3), NOW + 2), Respond)[:1]
    assert isinstance(respond.response, FetchResponse)
    assert (respond.response.read_from, respond.response.read_to) == (1, 3)


def test_raft_fetch_without_new_data_returns_after_max_wait_ms() -> None:
    raft = elected()
    send_fetch(raft, fetch(raft, 2, 1, 1))
    request = fetch(raft, 2, 1, 1, wait_ms=500, hw=1)
    assert send_fetch(raft, request, NOW + 1) == ()
    assert raft.next_deadline_ms == NOW + 501
    (respond,) = of(raft.step(Ticked(), NOW + 501), Respond)
    assert isinstance(respond.response, FetchResponse)
    assert (respond.response.error, respond.response.read_from, respond.response.high_watermark) == (NONE, -1, 1)


def test_raft_fetch_with_an_old_high_watermark_returns_immediately() -> None:
    """KIP-1166; an older fetcher does not send its high watermark, and waits for records."""
    raft = elected()
    send_fetch(raft, fetch(raft, 2, 1, 1))
    assert fetch_response(raft, fetch(raft, 3, 1, 1, wait_ms=500, hw=0)).high_watermark == 1
    assert send_fetch(raft, fetch(raft, 3, 1, 1, wait_ms=500, hw=UNKNOWN_HW)) == ()


def test_waiting_raft_fetch_returns_when_the_high_watermark_advances() -> None:
    raft = elected(voters=5)
    assert send_fetch(raft, fetch(raft, 2, 1, 1, wait_ms=500)) == ()
    effects = raft.step(RequestReceived("other", fetch(raft, 3, 1, 1, wait_ms=500)), NOW + 1)
    assert of(effects, HwAdvanced) == [HwAdvanced(1)]
    assert {respond.token for respond in of(effects, Respond)} == {"t", "other"}


def test_waiting_fetches_are_rejected_when_the_leader_resigns() -> None:
    raft = elected()
    send_fetch(raft, fetch(raft, 2, 1, 1))
    send_fetch(raft, fetch(raft, 2, 1, 1, wait_ms=500, hw=1))
    effects = raft.step(Resign(), NOW + 1)
    (respond,) = of(effects, Respond)
    assert isinstance(respond.response, FetchResponse)
    assert respond.response.error is ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert of(raft.step(Ticked(), NOW + 600), Respond) == []


def test_fetch_rejected_at_resignation_gets_only_one_response() -> None:
    raft = elected(voters=1)
    send_fetch(raft, fetch(raft, 9, 1, 1, wait_ms=500, hw=1))
    assert len(of(raft.step(Resign(), NOW), Respond)) == 1
    later = [effect for now_ms in range(NOW, NOW + 5000, 100) for effect in raft.step(Ticked(), now_ms)]
    assert raft.is_leader
    assert of(later, Respond) == []


@pytest.mark.parametrize(
    ("epoch", "error"), [(0, ErrorCode.FENCED_LEADER_EPOCH), (2, ErrorCode.UNKNOWN_LEADER_EPOCH), (1, NONE)]
)
def test_a_raft_fetch_with_another_epoch_is_rejected(epoch: int, error: ErrorCode) -> None:
    raft = elected()
    response = fetch_response(raft, FetchRequest(RaftEpoch(epoch), key(2), 0, RaftEpoch(0)))
    assert (response.error, response.epoch, response.leader_id) == (error, 1, 1)


def test_fetch_from_a_follower_gets_not_leader_and_the_current_leader() -> None:
    raft = started(persisted=state(3, leader=2))
    response = fetch_response(raft, FetchRequest(RaftEpoch(3), key(3), 0, RaftEpoch(0)), 1)
    assert (response.error, response.leader_id, response.leader) == (ErrorCode.NOT_LEADER_OR_FOLLOWER, 2, peer(2))
    assert (response.high_watermark, response.log_start_offset) == (-1, -1)


@pytest.mark.parametrize(("offset", "last_epoch"), [(-1, 0), (0, -1), (0, 9)])
def test_raft_fetch_with_an_impossible_offset_or_epoch_gets_invalid_request(offset: int, last_epoch: int) -> None:
    raft = elected()
    assert fetch_response(raft, fetch(raft, 2, offset, last_epoch)).error is ErrorCode.INVALID_REQUEST


def test_stopping_node_rejects_fetches_with_broker_not_available() -> None:
    raft = elected()
    raft.step(Stopping(), NOW)
    assert fetch_response(raft, fetch(raft, 2, 0, 0)).error is ErrorCode.BROKER_NOT_AVAILABLE


@pytest.mark.parametrize(
    ("offset", "last_epoch", "end"), [(6, 2, (4, 1)), (9, 1, (4, 1)), (7, 3, (6, 3)), (99, 4, (7, 4))]
)
def test_raft_fetch_from_a_diverged_follower_returns_the_diverging_epoch_and_offset(
    offset: int, last_epoch: int, end: tuple[int, int]
) -> None:
    raft = elected(log=log_of((1, 4), (3, 2)), epoch=3)
    response = fetch_response(raft, fetch(raft, 2, offset, last_epoch))
    assert (response.diverging, response.read_from) == (at(*end), -1)


def test_a_follower_behind_the_log_start_gets_the_latest_snapshot() -> None:
    snapshots = [at(4, 1), at(6, 3)]
    raft = elected(log=log_of((3, 5), start=4, snapshots=snapshots), epoch=3)
    for offset, last_epoch in ((0, 0), (3, 1), (4, 2)):
        response = fetch_response(raft, fetch(raft, 2, offset, last_epoch))
        assert (response.snapshot, response.diverging, response.read_from) == (at(6, 3), None, -1)
    assert fetch_response(raft, fetch(raft, 2, 4, 1)).read_from == 4


def test_the_high_watermark_is_the_offset_that_a_majority_has() -> None:
    raft = elected(voters=5)
    raft.step(Appended(10), NOW)
    raft.step(Flushed(10), NOW)
    assert send_fetch(raft, fetch(raft, 2, 8, 1)) == send_fetch(raft, fetch(raft, 2, 8, 1))[-1:]
    assert of(send_fetch(raft, fetch(raft, 3, 5, 1)), HwAdvanced) == [HwAdvanced(5)]
    assert of(send_fetch(raft, fetch(raft, 4, 9, 1)), HwAdvanced) == [HwAdvanced(8)]
    assert of(send_fetch(raft, fetch(raft, 4, 3, 1)), HwAdvanced) == []  # an old request; what is committed stays
    assert raft.high_watermark == 8


def test_observer_fetches_do_not_advance_the_high_watermark() -> None:
    raft = elected()
    assert of(send_fetch(raft, fetch(raft, 9, 1, 1)), HwAdvanced) == []
    other_disk = FetchRequest(raft.epoch, key(2)._replace(directory_id=key(9).directory_id), 1, RaftEpoch(1))
    assert of(send_fetch(raft, other_disk), HwAdvanced) == []
    assert (
        of(send_fetch(raft, FetchRequest(raft.epoch, key(2)._replace(id=NodeId(-1)), 1, RaftEpoch(1))), HwAdvanced)
        == []
    )


def test_leaders_own_records_count_for_the_commit_only_once_flushed() -> None:
    raft = elected(voters=1)
    assert raft.high_watermark == 1
    assert of(raft.step(Appended(4), NOW), HwAdvanced) == []
    assert of(raft.step(Flushed(3), NOW), HwAdvanced) == [HwAdvanced(3)]
    assert of(raft.step(Flushed(4), NOW), HwAdvanced) == [HwAdvanced(4)]


def test_followers_can_commit_what_the_leader_has_not_flushed() -> None:
    raft = elected()
    raft.step(Appended(4), NOW)
    send_fetch(raft, fetch(raft, 2, 4, 1))
    assert raft.high_watermark == 1
    assert of(send_fetch(raft, fetch(raft, 3, 4, 1)), HwAdvanced) == [HwAdvanced(4)]


def test_records_of_older_epochs_are_committed_by_a_record_of_the_current_one() -> None:
    """Raft, figure 8: a leader without these records could still replace them."""
    raft = elected(log=log_of((1, 4)), epoch=1)
    assert of(send_fetch(raft, fetch(raft, 2, 4, 1)), HwAdvanced) == []
    assert of(send_fetch(raft, fetch(raft, 2, 5, 2)), HwAdvanced) == [HwAdvanced(5)]


def test_resigned_leader_fetches_only_after_flushing_its_last_records() -> None:
    """As a follower, the node fetches from its log end offset, which acknowledges all records before it."""
    raft = elected()
    raft.step(Appended(4), NOW)
    raft.step(Resign(), NOW)
    begun = BeginEpochRequest(RaftEpoch(2), NodeId(2), None, (endpoint(2),))
    assert sent(raft.step(RequestReceived("begin", begun), NOW), FetchRequest) == []
    (request,) = sent(raft.step(Flushed(4), NOW), FetchRequest)
    assert request.offset == 4


def test_raft_leader_ignores_append_and_flush_completions_after_it_resigns() -> None:
    raft = elected()
    raft.step(Resign(), NOW)
    assert raft.step(Flushed(99), NOW) == ()
    assert raft.step(Appended(99), NOW) == ()
    assert (raft.log.end_offset, raft.log.flushed) == (1, 1)


def test_a_leader_without_fetches_from_a_majority_resigns() -> None:
    raft = elected(voters=5)
    send_fetch(raft, fetch(raft, 2, 0, 0), NOW + 100)
    send_fetch(raft, fetch(raft, 3, 99, 1), NOW + 200)  # even a voter whose log diverges counts as present
    alone = NOW + 100 + CONFIGS.check_quorum_timeout_ms
    raft.step(Ticked(), alone - 1)
    assert raft.is_leader
    effects = raft.step(Ticked(), alone)
    assert of(effects, Follow) == [Follow(None, RaftEpoch(1))]
    assert raft.role == "resigned"


def test_fetches_of_observers_do_not_prevent_a_resignation() -> None:
    raft = elected()
    for now_ms in range(NOW, NOW + CONFIGS.check_quorum_timeout_ms + 1, 100):
        send_fetch(raft, fetch(raft, 9, 0, 0), now_ms)
    assert raft.role == "resigned"


def test_leader_resends_begin_quorum_epoch_to_silent_voters() -> None:
    raft = elected()
    later = NOW + CONFIGS.begin_epoch_timeout_ms
    send_fetch(raft, fetch(raft, 2, 0, 0), NOW + 10)
    assert [begin.voter for begin in sent(raft.step(Ticked(), later), BeginEpochRequest)] == [key(3)]


def test_a_leader_learns_a_higher_epoch_from_any_response() -> None:
    raft = elected()
    begin = BeginEpochRequest(RaftEpoch(1), NodeId(1), key(2))
    raft.step(
        ResponseReceived(peer(2), begin, BeginEpochResponse(ErrorCode.FENCED_LEADER_EPOCH, RaftEpoch(5), NodeId(3))),
        NOW,
    )
    assert (raft.role, raft.epoch, raft.leader_id) == ("follower", 5, 3)


def test_fetch_snapshot_serves_parts_of_existing_snapshots_only() -> None:
    raft = elected(log=log_of((1, 9)), epoch=1)
    send_fetch(raft, fetch(raft, 2, 10, 2))
    raft.step(SnapshotTaken(at(5, 1)), NOW)
    want = FetchSnapshotRequest(raft.epoch, key(3), at(5, 1), 7)
    status = (raft.epoch, NodeId(1))
    assert response_to(raft, want, NOW) == FetchSnapshotResponse(NONE, *status, at(5, 1), 7, leader=peer(1))
    raft.step(SnapshotTaken(at(9, 1)), NOW)
    raft.step(LogStartMoved(9), NOW)
    response = response_to(raft, want, NOW)
    assert response == FetchSnapshotResponse(ErrorCode.SNAPSHOT_NOT_FOUND, *status, at(5, 1), 7, leader=peer(1))
    below = FetchSnapshotRequest(raft.epoch, key(3), at(9, 1), -1)
    response = response_to(raft, below, NOW)
    assert response == FetchSnapshotResponse(ErrorCode.POSITION_OUT_OF_RANGE, *status, at(9, 1), -1, leader=peer(1))


def test_a_leader_describes_the_progress_of_the_replicas() -> None:
    raft = elected()
    raft.step(Appended(5), NOW)
    send_fetch(raft, fetch(raft, 2, 5, 1), NOW + 10)
    send_fetch(raft, fetch(raft, 9, 1, 1), NOW + 20)
    response = raft.describe(NOW + 50)
    assert response is not None
    assert (response.leader_id, response.epoch, response.high_watermark) == (1, 1, 1)
    assert response.voters == (
        ReplicaProgress(*key(1), 5, NOW + 50, NOW + 50),
        ReplicaProgress(*key(2), 5, NOW + 10, NOW + 10),
        ReplicaProgress(*key(3), -1, None, None),
    )
    assert response.observers == (ReplicaProgress(*key(9), 1, NOW + 20, None),)
    assert started(persisted=state(3, leader=2)).describe(1) is None


def test_voter_reaching_the_previous_log_end_was_last_caught_up_at_its_previous_fetch() -> None:
    raft = elected()
    raft.step(Appended(5), NOW)
    send_fetch(raft, fetch(raft, 2, 1, 1), NOW + 10)
    raft.step(Appended(9), NOW + 15)
    send_fetch(raft, fetch(raft, 2, 5, 1), NOW + 20)
    response = raft.describe(NOW + 50)
    assert response is not None
    assert response.voters[1] == ReplicaProgress(*key(2), 5, NOW + 20, NOW + 10)
