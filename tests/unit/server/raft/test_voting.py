"""Elections: which votes are granted, and when a node stands for election. Source of most claims: KIP-595, KIP-996."""

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_protocol.records import control
from kcli_server.raft.effects import AppendControl, Follow, Lead, Persist, Send
from kcli_server.raft.events import Flushed, RequestFailed, Resign, ResponseReceived, Started, Stopping, Ticked
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import (
    BeginEpochRequest,
    BeginEpochResponse,
    EndEpochRequest,
    EndEpochResponse,
    FetchRequest,
    FetchResponse,
    VoteRequest,
    VoteResponse,
)
from kcli_server.raft.voters import RaftPeer, ReplicaKey
from tests.unit.server.raft.nodes import (
    CONFIGS,
    ELECTION_MS,
    FETCH_MS,
    NONE,
    at,
    elected,
    endpoint,
    grant,
    key,
    log_of,
    node,
    of,
    peer,
    response_to,
    sent,
    started,
    state,
)


def vote(
    epoch: int, candidate: int = 2, last: tuple[int, int] = (0, 0), *, pre: bool = False, voter: int = 1
) -> VoteRequest:
    return VoteRequest(RaftEpoch(epoch), key(candidate), key(voter), at(*last), pre)


def rejecting(request: VoteRequest, leader: int | None = None) -> ResponseReceived:
    leader_id = None if leader is None else NodeId(leader)
    return ResponseReceived(peer(request.voter.id), request, VoteResponse(NONE, request.epoch, leader_id, False))


def test_a_quorum_of_one_leads_at_once() -> None:
    alone = node(1, 1)
    change = control.LeaderChange(1, (control.VoterId(1),), (control.VoterId(1),))
    assert alone.step(Started(), 0) == (
        Follow(None, RaftEpoch(1)),
        Persist(state(1, leader=1)),
        Lead(RaftEpoch(1), 0),
        AppendControl((change,), 0, RaftEpoch(1)),
    )
    assert alone.next_deadline_ms is None


def test_a_quorum_of_one_leads_the_next_epoch_after_a_restart() -> None:
    alone = node(1, 1, persisted=state(4, leader=1), log=log_of((4, 7)))
    effects = alone.step(Started(), 0)
    assert of(effects, Lead) == [Lead(RaftEpoch(5), 7)]


def test_a_voter_sends_pre_votes_after_the_election_timeout() -> None:
    raft = started()
    assert raft.next_deadline_ms == CONFIGS.retry_backoff_ms
    raft.step(Ticked(), CONFIGS.retry_backoff_ms - 1)
    assert raft.role == "unattached"
    effects = raft.step(Ticked(), CONFIGS.retry_backoff_ms)
    assert sent(effects, VoteRequest) == [vote(0, 1, pre=True, voter=2), vote(0, 1, pre=True, voter=3)]
    assert (of(effects, Persist), raft.role, raft.epoch) == ([], "prospective", 0)


def test_a_majority_of_pre_votes_makes_a_candidate_and_a_majority_of_votes_a_leader() -> None:
    raft = started(voters=5)
    pre = sent(raft.step(Ticked(), ELECTION_MS), VoteRequest)
    assert raft.step(grant(pre[0]), ELECTION_MS) == ()
    effects = raft.step(grant(pre[1]), ELECTION_MS)
    requests = sent(effects, VoteRequest)
    assert requests == [vote(1, 1, voter=n) for n in (2, 3, 4, 5)]
    persisted = effects.index(Persist(state(1, voted=1)))
    assert persisted < min(i for i, effect in enumerate(effects) if isinstance(effect, Send))
    assert raft.step(grant(requests[0]), ELECTION_MS) == ()
    assert raft.step(grant(requests[0]), ELECTION_MS) == ()  # the same vote again
    effects = raft.step(grant(requests[3]), ELECTION_MS)
    assert [type(effect) for effect in effects[:3]] == [Persist, Lead, AppendControl]
    (append,) = of(effects, AppendControl)
    (change,) = append.controls
    assert isinstance(change, control.LeaderChange)
    assert [voter.voter_id for voter in change.granting_voters] == [1, 2, 5]
    assert [begin.voter for begin in sent(effects, BeginEpochRequest)] == [key(n) for n in (2, 3, 4, 5)]


@pytest.mark.parametrize("stale", ["pre-vote", "older epoch"])
def test_votes_of_another_election_do_not_count(stale: str) -> None:
    raft = started(voters=3)
    pre = sent(raft.step(Ticked(), ELECTION_MS), VoteRequest)
    raft.step(grant(pre[0]), ELECTION_MS)
    assert raft.role == "candidate"
    late = pre[1] if stale == "pre-vote" else vote(0, 1, voter=3)
    raft.step(grant(late, epoch=1), ELECTION_MS)
    assert raft.role == "candidate"


def test_vote_request_is_retried_after_a_failed_request() -> None:
    raft = started()
    pre = sent(raft.step(Ticked(), ELECTION_MS), VoteRequest)
    assert raft.step(RequestFailed(peer(2), pre[0]), ELECTION_MS + 1) == ()
    again = ELECTION_MS + 1 + CONFIGS.retry_backoff_ms
    assert raft.next_deadline_ms == again
    assert sent(raft.step(Ticked(), again), VoteRequest) == [pre[0]]


def test_an_error_response_is_not_a_vote() -> None:
    raft = started()
    pre = sent(raft.step(Ticked(), ELECTION_MS), VoteRequest)
    error = VoteResponse(ErrorCode.BROKER_NOT_AVAILABLE, RaftEpoch(0), None, True)
    raft.step(ResponseReceived(peer(2), pre[0], error), ELECTION_MS)
    assert raft.role == "prospective"


def test_voter_becomes_unattached_when_a_majority_rejects_its_pre_vote() -> None:
    raft = started()
    pre = sent(raft.step(Ticked(), ELECTION_MS), VoteRequest)
    raft.step(rejecting(pre[0]), ELECTION_MS)
    assert raft.role == "prospective"
    raft.step(rejecting(pre[1]), ELECTION_MS)
    assert (raft.role, raft.epoch) == ("unattached", 0)


def test_a_candidate_that_lost_sends_pre_votes_again_after_a_while() -> None:
    raft = started()
    effects = raft.step(Ticked(), ELECTION_MS)
    effects = raft.step(grant(sent(effects, VoteRequest)[0]), ELECTION_MS)
    for request in sent(effects, VoteRequest):
        raft.step(rejecting(request), ELECTION_MS)
    assert (raft.role, raft.epoch, raft.next_deadline_ms) == ("candidate", 1, ELECTION_MS + 1)
    effects = raft.step(Ticked(), ELECTION_MS + 1)
    assert [request.pre_vote for request in sent(effects, VoteRequest)] == [True, True]
    assert (raft.role, raft.epoch) == ("prospective", 1)


def test_a_follower_without_a_majority_of_pre_votes_returns_to_its_leader() -> None:
    raft = started(persisted=state(3, leader=2))
    pre = sent(raft.step(Ticked(), FETCH_MS), VoteRequest)
    raft.step(rejecting(pre[0], leader=2), FETCH_MS)
    effects = raft.step(rejecting(pre[1], leader=2), FETCH_MS)
    assert (raft.role, raft.leader_id) == ("follower", 2)
    assert {effect.peer.id for effect in effects if isinstance(effect, Send)} == {2}


def test_a_vote_is_given_once_in_an_epoch_and_persisted_first() -> None:
    raft = started()
    raft.step(Ticked(), 1)
    first = response_to(raft, vote(1), 2)
    assert first == VoteResponse(NONE, RaftEpoch(1), None, True)
    assert response_to(raft, vote(1), 3) == first
    assert response_to(raft, vote(1, candidate=3), 4) == VoteResponse(NONE, RaftEpoch(1), None, False)
    assert response_to(raft, vote(2, candidate=3), 5) == VoteResponse(NONE, RaftEpoch(2), None, True)


def test_a_vote_is_repeated_after_a_restart_only_for_the_same_candidate() -> None:
    raft = started(persisted=state(1, voted=2))
    assert response_to(raft, vote(1, candidate=3), 1) == VoteResponse(NONE, RaftEpoch(1), None, False)
    assert response_to(raft, vote(1, candidate=2), 1) == VoteResponse(NONE, RaftEpoch(1), None, True)


def test_persisted_vote_without_directory_id_matches_any_directory_of_the_node() -> None:
    """kraft.version 0 persists the id only."""
    persisted = state(1, voted=2)
    raft = started(persisted=type(persisted)(persisted.epoch, None, ReplicaKey(NodeId(2))))
    assert response_to(raft, vote(1), 1) == VoteResponse(NONE, RaftEpoch(1), None, True)


@pytest.mark.parametrize(
    ("last", "granted"),
    [((5, 2), True), ((6, 2), True), ((1, 3), True), ((4, 2), False), ((9, 1), False), ((0, 0), False)],
)
@pytest.mark.parametrize("pre", [True, False])
def test_a_candidate_with_an_older_log_gets_no_vote(last: tuple[int, int], granted: bool, pre: bool) -> None:
    """The epoch of the last record decides, then the length."""
    raft = started(persisted=state(4), log=log_of((1, 3), (2, 2)))
    response = response_to(raft, vote(5, last=last, pre=pre), 1)
    assert response == VoteResponse(NONE, RaftEpoch(5), None, granted)


def test_a_candidate_of_an_older_epoch_gets_no_vote() -> None:
    raft = started(persisted=state(4))
    assert response_to(raft, vote(3), 1) == VoteResponse(ErrorCode.FENCED_LEADER_EPOCH, RaftEpoch(4), None, False)


def test_vote_request_for_another_voter_key_gets_invalid_voter_key() -> None:
    """KIP-853: a node that lost its disk must not vote with its previous identity."""
    raft = started()
    response = response_to(raft, vote(1, voter=3), 1)
    assert response == VoteResponse(ErrorCode.INVALID_VOTER_KEY, RaftEpoch(0), None, False)


@pytest.mark.parametrize(
    "request_", [vote(-1), vote(1, last=(-1, 0)), vote(1, last=(5, 1)), vote(1, last=(5, 2), pre=True)]
)
def test_a_vote_request_with_impossible_values_is_invalid(request_: VoteRequest) -> None:
    response = response_to(started(), request_, 1)
    assert response == VoteResponse(ErrorCode.INVALID_REQUEST, RaftEpoch(0), None, False)


def test_a_follower_with_an_active_leader_grants_no_pre_vote() -> None:
    """KIP-996: a returning voter does not disrupt the quorum."""
    raft = started(persisted=state(3, leader=2))
    assert response_to(raft, vote(3, 3, pre=True), 1) == VoteResponse(NONE, RaftEpoch(3), NodeId(2), True, peer(2))
    request = FetchRequest(RaftEpoch(3), key(1), 0, RaftEpoch(0), 0, CONFIGS.fetch_max_wait_ms)
    raft.step(ResponseReceived(peer(2), request, FetchResponse(NONE, RaftEpoch(3), NodeId(2), 0)), 2)
    assert response_to(raft, vote(3, 3, pre=True), 3) == VoteResponse(NONE, RaftEpoch(3), NodeId(2), False, peer(2))


def test_a_leader_grants_no_pre_vote_and_accepts_a_higher_epoch() -> None:
    raft = elected()
    assert response_to(raft, vote(1, last=(1, 1), pre=True), ELECTION_MS) == VoteResponse(
        NONE, RaftEpoch(1), NodeId(1), False, peer(1)
    )
    response = response_to(raft, vote(2, last=(1, 1)), ELECTION_MS)
    assert (response, raft.role) == (VoteResponse(NONE, RaftEpoch(2), None, True), "unattached")


def test_vote_is_not_granted_in_an_epoch_that_already_has_a_leader() -> None:
    raft = started(persisted=state(3, leader=2))
    assert response_to(raft, vote(3, 3), 1) == VoteResponse(NONE, RaftEpoch(3), NodeId(2), False, peer(2))


def test_restarted_leader_resigns_and_enters_the_next_epoch() -> None:
    """The restarted leader may have lost records that it appended, so it neither continues to lead nor votes."""
    raft = node(persisted=state(3, leader=1))
    effects = raft.step(Started(), 0)
    assert (raft.role, raft.leader_id) == ("resigned", None)
    assert [request.successors for request in sent(effects, EndEpochRequest)] == [(key(2), key(3))] * 2
    assert response_to(raft, vote(3, 2), 1) == VoteResponse(NONE, RaftEpoch(3), None, False)
    effects = raft.step(Ticked(), ELECTION_MS)
    assert (of(effects, Persist), raft.role) == ([Persist(state(4))], "unattached")


def test_a_new_leader_is_followed_at_its_announced_address() -> None:
    raft = started()
    begin = BeginEpochRequest(RaftEpoch(2), NodeId(3), key(1), (endpoint(3)._replace(port=1),))
    response = response_to(raft, begin, 1)
    moved = RaftPeer(NodeId(3), "host3", 1)
    assert response == BeginEpochResponse(NONE, RaftEpoch(2), NodeId(3), moved)
    assert (raft.leader_id, raft.leader_peer) == (3, moved)


@pytest.mark.parametrize(
    ("epoch", "leader", "voter", "error"),
    [
        (1, 3, 1, ErrorCode.FENCED_LEADER_EPOCH),
        (2, 3, 1, ErrorCode.INVALID_REQUEST),
        (3, 3, 2, ErrorCode.INVALID_VOTER_KEY),
        (3, 1, 1, ErrorCode.INVALID_REQUEST),
        (-1, 3, 1, ErrorCode.INVALID_REQUEST),
    ],
)
def test_invalid_begin_quorum_epoch_does_not_change_the_leader(
    epoch: int, leader: int, voter: int, error: ErrorCode
) -> None:
    raft = started(persisted=state(2, leader=2))
    begin = BeginEpochRequest(RaftEpoch(epoch), NodeId(leader), key(voter))
    assert response_to(raft, begin, 1) == BeginEpochResponse(error, RaftEpoch(2), NodeId(2), peer(2))


def test_end_quorum_epoch_staggers_elections_in_the_order_of_preferred_successors() -> None:
    waits = []
    for me in (2, 3, 4):
        raft = started(me=me, voters=5, persisted=state(2, leader=1))
        end = EndEpochRequest(RaftEpoch(2), NodeId(1), (key(2), key(3), key(5)))
        assert response_to(raft, end, 100) == EndEpochResponse(NONE, RaftEpoch(2), NodeId(1), peer(1))
        waits.append(next(t for t in range(100, 300) if role_at(raft, t) != "follower"))
    assert waits == [100, 100 + 2 * CONFIGS.retry_backoff_ms, 100 + 8 * CONFIGS.retry_backoff_ms]


def role_at(quorum: RaftNode, now_ms: int) -> str:
    quorum.step(Ticked(), now_ms)
    return quorum.role


def test_end_quorum_epoch_with_a_wrong_epoch_or_leader_is_rejected() -> None:
    raft = started(persisted=state(2, leader=2))
    for end, error in (
        (EndEpochRequest(RaftEpoch(1), NodeId(2), ()), ErrorCode.FENCED_LEADER_EPOCH),
        (EndEpochRequest(RaftEpoch(2), NodeId(3), ()), ErrorCode.INVALID_REQUEST),
        (EndEpochRequest(RaftEpoch(2), NodeId(1), ()), ErrorCode.INVALID_REQUEST),
    ):
        assert response_to(raft, end, 1) == EndEpochResponse(error, RaftEpoch(2), NodeId(2), peer(2))


@pytest.mark.parametrize("event", [Resign(), Stopping()])
def test_a_leader_that_resigns_notifies_the_voters(event: Resign | Stopping) -> None:
    raft = elected()
    effects = raft.step(event, ELECTION_MS + 5)
    assert of(effects, Follow) == [Follow(None, RaftEpoch(1))]
    assert len(sent(effects, EndEpochRequest)) == 2
    assert raft.role == "resigned"


def test_a_stopping_node_does_not_stand_for_election() -> None:
    raft = started()
    raft.step(Stopping(), 1)
    raft.step(Ticked(), 10 * ELECTION_MS)
    assert (raft.role, raft.next_deadline_ms) == ("unattached", None)


def test_an_observer_never_stands_for_election() -> None:
    observer = started(me=9)
    assert observer.role == "observer"
    for now_ms in range(0, 10 * ELECTION_MS, 500):
        assert sent(observer.step(Ticked(), now_ms), VoteRequest) == []


def test_a_lost_quorum_state_does_not_lower_the_epoch() -> None:
    raft = node(log=log_of((7, 3)))
    assert Persist(state(7)) in raft.step(Started(), 0)


def test_voters_of_a_bootstrap_snapshot_are_written_to_the_log() -> None:
    """KIP-853: the first leader writes the content of the snapshot 0-0."""
    alone = node(1, 1, kraft_version=1)
    (append,) = of(alone.step(Started(), 0), AppendControl)
    assert [type(record) for record in append.controls] == [control.LeaderChange, control.KRaftVersion, control.Voters]
    # Kafka reads no other version, whatever the kraft.version is.
    assert append.controls[0] == control.LeaderChange(1, (control.VoterId(1),), (control.VoterId(1),), version=0)
    assert (alone.history.latest_offset, alone.history.kraft_version, alone.log.end_offset) == (2, 1, 3)
    alone.step(Flushed(3), 1)
    alone.step(Resign(), 2)
    (append,) = of(alone.step(Ticked(), 2 + 2 * ELECTION_MS), AppendControl) or of(
        alone.step(Ticked(), 5 * ELECTION_MS), AppendControl
    )
    assert [type(record) for record in append.controls] == [control.LeaderChange]


def test_connection_refused_by_the_leader_starts_an_election_at_once() -> None:
    """A refused connection means that the leader's process has exited, so it no longer leads this epoch."""
    raft = started(persisted=state(3, leader=2))
    rejected = RequestFailed(peer(2), FetchRequest(RaftEpoch(3), key(1), 0, RaftEpoch(0)), rejected=True)
    effects = raft.step(rejected, 10)
    assert (raft.role, raft.epoch) == ("prospective", 3)
    assert [request.pre_vote for request in sent(effects, VoteRequest)] == [True, True]


def test_failed_fetch_from_a_slow_leader_does_not_start_an_election() -> None:
    raft = started(persisted=state(3, leader=2))
    raft.step(RequestFailed(peer(2), FetchRequest(RaftEpoch(3), key(1), 0, RaftEpoch(0))), 10)
    assert raft.role == "follower"


def test_connection_refused_by_a_node_other_than_the_leader_starts_no_election() -> None:
    raft = started(persisted=state(3, leader=2))
    raft.step(RequestFailed(peer(3), FetchRequest(RaftEpoch(3), key(1), 0, RaftEpoch(0)), rejected=True), 10)
    assert raft.role == "follower"


def test_a_follower_that_knows_that_the_leader_has_stopped_grants_pre_votes() -> None:
    raft = started(persisted=state(3, leader=2))
    raft.step(RequestFailed(peer(2), FetchRequest(RaftEpoch(3), key(1), 0, RaftEpoch(0)), rejected=True), 10)
    response = response_to(raft, vote(3, 3, pre=True, voter=1), 11)
    assert isinstance(response, VoteResponse)
    assert response.granted
