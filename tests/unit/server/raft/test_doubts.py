"""Nodes that must not decide an election: corrupt logs, duplicate node ids, different configured voters."""

from dataclasses import replace

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_protocol.records import control
from kcli_server.raft.effects import Lead, Promise, Truncate
from kcli_server.raft.events import Flushed, RequestReceived, ResponseReceived, Started, Ticked
from kcli_server.raft.log_view import LogView
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import (
    BeginEpochRequest,
    BeginEpochResponse,
    ChangeVotersResponse,
    FetchedBatch,
    FetchRequest,
    FetchResponse,
    UpdateVoterRequest,
    VoteRequest,
    VoteResponse,
)
from kcli_server.raft.voters import ReplicaKey, VoterHistory, VoterSet
from tests.unit.server.raft.nodes import (
    CONFIGS,
    ELECTION_MS,
    NONE,
    at,
    elected,
    endpoint,
    fetch,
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
    voter,
)

LATER = 10 * ELECTION_MS


def corrupt() -> LogView:
    """Return a log that ends at 50, although its promised end was 100 in epoch 5."""
    return log_of((5, 50), promised=at(100, 5))


def votes(raft: RaftNode, last: tuple[int, int], now_ms: int = 1) -> bool:
    response = response_to(raft, VoteRequest(RaftEpoch(9), key(2), key(1), at(*last)), now_ms)
    assert isinstance(response, VoteResponse)
    return response.granted


@pytest.mark.parametrize(
    ("last", "granted"), [((50, 5), False), ((99, 5), False), ((100, 5), True), ((10, 6), True), ((200, 4), False)]
)
def test_voter_with_a_corrupt_log_votes_as_if_the_log_were_complete(last: tuple[int, int], granted: bool) -> None:
    assert votes(started(persisted=state(5), log=corrupt()), last) == granted


def test_voter_with_a_corrupt_log_is_no_candidate_until_it_catches_up() -> None:
    raft = started(persisted=state(5, leader=2), log=corrupt())
    effects = raft.step(Ticked(), LATER)
    assert sent(effects, VoteRequest) == []
    for end in (90, 101):
        (request,) = sent(effects, FetchRequest)
        batches = (FetchedBatch(raft.log.end_offset, end, RaftEpoch(5)),)
        response = FetchResponse(NONE, RaftEpoch(5), NodeId(2), 50, batches=batches, records=b"data")
        raft.step(ResponseReceived(peer(2), request, response), LATER)
        effects = raft.step(Flushed(end), LATER)
        assert of(effects, Promise) == ([Promise(at(101, 5))] if end > 100 else [])
    assert len(sent(raft.step(Ticked(), 2 * LATER), VoteRequest)) == 2


def test_raft_follower_lowers_its_acknowledged_log_end_before_it_truncates() -> None:
    raft = started(persisted=state(7, leader=2), log=corrupt())
    (request,) = sent(raft.step(Ticked(), CONFIGS.request_timeout_ms), FetchRequest)
    response = FetchResponse(NONE, RaftEpoch(7), NodeId(2), 40, diverging=at(40, 5))
    effects = raft.step(ResponseReceived(peer(2), request, response), CONFIGS.request_timeout_ms)
    assert effects[:2] == (Promise(at(40, 5), lowered=True), Truncate(40))


def test_a_single_voter_becomes_leader_despite_a_corrupt_log() -> None:
    effects = node(1, 1, persisted=state(5), log=corrupt()).step(Started(), 0)
    assert of(effects, Lead) == [Lead(RaftEpoch(6), 50)]


def test_raft_leader_persists_its_log_end_before_it_advances_the_high_watermark() -> None:
    raft = elected(log=log_of((1, 4)), epoch=1)
    effects = raft.step(RequestReceived("fetch", fetch(raft, 2, 5, 2)), ELECTION_MS)
    assert [type(effect).__name__ for effect in effects] == ["Promise", "HwAdvanced", "Respond"]
    assert effects[0] == Promise(at(5, 2))


# Voters that disagree


def configured(*voters: int, log: LogView, elected_by: tuple[int, ...], persisted: int = 5) -> RaftNode:
    """Return node 1, configured with `voters`, whose log has a LeaderChange record with the voters `elected_by`."""
    history = VoterHistory(VoterSet(map(voter, voters)))
    names = tuple(control.VoterId(node_id) for node_id in elected_by)
    history.add(0, control.LeaderChange(elected_by[0], names, names))
    return RaftNode(
        key(1), state(persisted), log, history, jitter=lambda stop: 0, config=CONFIGS, endpoints=(endpoint(1),)
    )


def test_node_with_changed_voters_needs_a_majority_of_the_old_voters() -> None:
    raft = configured(1, 4, log=log_of((5, 3)), elected_by=(1, 2, 3))
    raft.step(Started(), 0)
    (pre,) = sent(raft.step(Ticked(), ELECTION_MS), VoteRequest)
    raft.step(grant(pre), ELECTION_MS)
    assert raft.role == "prospective"


def test_a_change_of_voters_configured_on_all_nodes_takes_effect() -> None:
    raft = configured(1, 2, 4, log=log_of((5, 3)), elected_by=(1, 2, 3))
    raft.step(Started(), 0)
    two, _ = sent(raft.step(Ticked(), ELECTION_MS), VoteRequest)
    raft.step(grant(two), ELECTION_MS)
    assert raft.role == "candidate"


def test_a_node_configured_as_the_only_voter_does_not_leave_the_quorum() -> None:
    raft = configured(1, log=log_of((5, 3)), elected_by=(1, 2, 3))
    assert of(raft.step(Started(), 0), Lead) == []
    raft.step(Ticked(), LATER)
    response = response_to(raft, BeginEpochRequest(RaftEpoch(6), NodeId(2), key(1), (endpoint(2),)), LATER)
    assert (response.error, raft.leader_id) == (NONE, 2)


def test_static_voters_do_not_vote_for_an_unconfigured_candidate() -> None:
    raft = started(persisted=state(5), log=log_of((5, 3)))
    response = response_to(raft, VoteRequest(RaftEpoch(6), key(4), key(1), at(9, 5)), 1)
    assert isinstance(response, VoteResponse)
    assert not response.granted
    assert votes(raft, (9, 5))


def test_raft_leader_steps_down_only_when_a_second_voter_reports_a_later_epoch() -> None:
    raft = elected()
    begin = BeginEpochRequest(raft.epoch, NodeId(1), key(3), (endpoint(1),))
    rejection = BeginEpochResponse(ErrorCode.FENCED_LEADER_EPOCH, RaftEpoch(8), NodeId(3), peer(3))
    raft.step(ResponseReceived(peer(3), begin, rejection), ELECTION_MS)
    assert (raft.is_leader, raft.epoch) == (True, 1)
    # A second voter reports the same later epoch.
    raft.step(ResponseReceived(peer(2), replace(begin, voter=key(2)), rejection), ELECTION_MS)
    assert (raft.is_leader, raft.epoch) == (False, 8)


# Two nodes with one id

TWIN = ReplicaKey(NodeId(2), key(9).directory_id)


def test_update_voter_from_a_duplicate_node_id_gets_voter_not_found() -> None:
    raft = elected()
    raft.step(RequestReceived("fetch", fetch(raft, 2, 1, 1)), ELECTION_MS)
    response = response_to(raft, UpdateVoterRequest(raft.epoch, replace(voter(2), key=TWIN)), ELECTION_MS)
    assert response.error is ErrorCode.VOTER_NOT_FOUND
    assert response_to(raft, UpdateVoterRequest(raft.epoch, voter(2)), ELECTION_MS).error is NONE


def test_duplicate_node_does_not_campaign_until_a_leader_accepts_it() -> None:
    raft = started(persisted=state(5, leader=2), log=log_of((5, 3)))
    request = UpdateVoterRequest(RaftEpoch(5), voter(1))
    raft.step(ResponseReceived(peer(2), request, ChangeVotersResponse(ErrorCode.VOTER_NOT_FOUND)), 1)
    assert sent(raft.step(Ticked(), LATER), VoteRequest) == []
    assert len(sent(raft.step(ResponseReceived(peer(2), request, ChangeVotersResponse(NONE)), LATER), VoteRequest)) == 2


def test_node_does_not_campaign_if_a_duplicate_of_it_is_leader() -> None:
    raft = started(persisted=state(5), log=log_of((5, 3)))
    rejection = VoteResponse(ErrorCode.FENCED_LEADER_EPOCH, RaftEpoch(6), NodeId(1), False)
    raft.step(ResponseReceived(peer(2), VoteRequest(RaftEpoch(5), key(1), key(2), at(3, 5), True), rejection), 1)
    assert sent(raft.step(Ticked(), LATER), VoteRequest) == []
