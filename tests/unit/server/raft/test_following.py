"""Following a leader: what a fetch contains, and how its response changes the follower."""

from dataclasses import replace

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_server.raft.effects import (
    AppendFetched,
    Effect,
    HwAdvanced,
    InstallSnapshot,
    LoadSnapshot,
    Persist,
    Promise,
    Send,
    StoreSnapshot,
    Truncate,
)
from kcli_server.raft.events import (
    Flushed,
    RequestFailed,
    ResponseReceived,
    SnapshotInstalled,
    SnapshotLoaded,
    Started,
    Ticked,
)
from kcli_server.raft.following import LOADING_FETCHES
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import (
    FetchedBatch,
    FetchRequest,
    FetchResponse,
    FetchSnapshotRequest,
    FetchSnapshotResponse,
    UpdateVoterRequest,
)
from kcli_server.raft.voters import RaftPeer, VoterSet
from tests.unit.server.raft.nodes import (
    CONFIGS,
    FETCH_MS,
    NONE,
    at,
    key,
    log_of,
    node,
    of,
    peer,
    sent,
    started,
    state,
    voter,
)

EPOCH = RaftEpoch(3)


def follower(*lengths: tuple[int, int]) -> RaftNode:
    """Return node 1, which follows node 2 in epoch 3."""
    return started(persisted=state(EPOCH, leader=2), log=log_of(*lengths))


def fetch_request(offset: int, last_epoch: int, hw: int = 0, epoch: int = EPOCH) -> FetchRequest:
    return FetchRequest(RaftEpoch(epoch), key(1), offset, RaftEpoch(last_epoch), hw, CONFIGS.fetch_max_wait_ms)


def fetch_response(hw: int = 0, **fields: object) -> FetchResponse:
    return replace(FetchResponse(NONE, EPOCH, NodeId(2), hw), **fields)  # type: ignore[arg-type]


def batches(*spans: tuple[int, int, int]) -> tuple[FetchedBatch, ...]:
    return tuple(FetchedBatch(base, end, RaftEpoch(epoch)) for base, end, epoch in spans)


def deliver(raft: RaftNode, request: FetchRequest, response: FetchResponse, now_ms: int = 10) -> tuple[Effect, ...]:
    return raft.step(ResponseReceived(peer(2), request, response), now_ms)


def test_a_follower_fetches_from_the_end_of_its_log() -> None:
    """The follower also sends UpdateVoter: a leader rejects a kraft.version upgrade until all voters have sent it."""
    raft = node(persisted=state(EPOCH, leader=2), log=log_of((1, 4), (3, 2)))
    effects = raft.step(Started(), 0)
    fetch, update = (effect for effect in effects if isinstance(effect, Send))
    assert fetch == Send(peer(2), fetch_request(6, 3))
    assert isinstance(update.request, UpdateVoterRequest)
    assert (update.peer, update.request.voter.key) == (peer(2), raft.me)


def test_fetched_records_are_appended_and_the_next_ones_fetched() -> None:
    raft = follower((1, 4))
    effects = deliver(
        raft, fetch_request(4, 1), fetch_response(2, batches=batches((4, 6, 1), (6, 7, 3)), records=b"data")
    )
    assert effects == (
        AppendFetched(b"data", 4, 7),
        HwAdvanced(2),
    )
    assert raft.log.epochs == [(1, 0), (3, 6)]
    # A fetch acknowledges the records before its offset, so it waits until they are on disk.
    assert raft.step(Flushed(6), 10) == ()
    assert raft.step(Flushed(7), 10) == (Promise(at(7, 3)), Send(peer(2), fetch_request(7, 3, hw=2)))


def test_the_high_watermark_does_not_pass_the_end_of_the_log() -> None:
    raft = follower((1, 4))
    assert of(deliver(raft, fetch_request(4, 1), fetch_response(99)), HwAdvanced) == [HwAdvanced(4)]


def test_the_high_watermark_never_decreases() -> None:
    raft = follower((1, 4))
    deliver(raft, fetch_request(4, 1), fetch_response(3))
    assert of(deliver(raft, fetch_request(4, 1, hw=3), fetch_response(2), 20), HwAdvanced) == []
    assert raft.high_watermark == 3


@pytest.mark.parametrize(
    "spans", [((5, 6, 3),), ((3, 4, 3),), ((4, 5, 3), (6, 7, 3)), ((4, 5, 1), (5, 6, 4)), ((4, 5, 0),)]
)
def test_records_that_do_not_continue_the_log_are_not_appended(spans: tuple[tuple[int, int, int], ...]) -> None:
    raft = follower((1, 4))
    assert of(deliver(raft, fetch_request(4, 1), fetch_response(batches=batches(*spans))), AppendFetched) == []
    assert raft.log.end_offset == 4


def test_a_duplicate_fetch_response_is_ignored() -> None:
    raft = follower((1, 4))
    first = fetch_response(batches=batches((4, 5, 3)))
    deliver(raft, fetch_request(4, 1), first)
    assert deliver(raft, fetch_request(4, 1), first) == ()
    assert raft.log.end_offset == 5


def test_a_response_to_a_request_of_an_earlier_epoch_is_ignored() -> None:
    raft = follower((1, 4))
    assert deliver(raft, fetch_request(4, 1, epoch=2), fetch_response(batches=batches((4, 5, 3)))) == ()


def test_after_a_response_from_an_earlier_epoch_the_fetch_is_repeated() -> None:
    raft = follower((1, 4))
    effects = deliver(raft, fetch_request(4, 1), fetch_response(batches=batches((4, 5, 1)), epoch=RaftEpoch(2)))
    assert (effects, raft.next_deadline_ms) == ((), 10 + CONFIGS.retry_backoff_ms)


def test_records_that_the_leader_lacks_are_truncated() -> None:
    raft = follower((1, 4), (2, 3))
    effects = deliver(raft, fetch_request(7, 2), fetch_response(diverging=at(3, 1)))
    assert effects == (Promise(at(3, 1), lowered=True), Truncate(3), Send(peer(2), fetch_request(3, 1)))


def test_committed_records_are_not_truncated() -> None:
    raft = follower((1, 4), (2, 3))
    deliver(raft, fetch_request(7, 2), fetch_response(6))
    effects = deliver(raft, fetch_request(7, 2, hw=6), fetch_response(6, diverging=at(4, 1)), 20)
    assert (effects, raft.log.end_offset) == ((), 7)


def test_follower_switches_to_the_leader_given_in_a_fetch_response() -> None:
    raft = follower((1, 4))
    moved = RaftPeer(NodeId(3), "elsewhere", 7)
    rejection = FetchResponse(ErrorCode.FENCED_LEADER_EPOCH, RaftEpoch(5), NodeId(3), leader=moved)
    effects = deliver(raft, fetch_request(4, 1), rejection)
    assert Persist(state(5, leader=3)) in effects
    assert sent(effects, FetchRequest) == [fetch_request(4, 1, epoch=5)]
    assert raft.leader_peer == moved


def test_fetch_is_retried_after_backoff_on_not_leader_or_follower() -> None:
    raft = follower((1, 4))
    effects = deliver(raft, fetch_request(4, 1), FetchResponse(ErrorCode.NOT_LEADER_OR_FOLLOWER, EPOCH, None))
    assert (effects, raft.next_deadline_ms) == ((), 10 + CONFIGS.retry_backoff_ms)
    assert sent(raft.step(Ticked(), 10 + CONFIGS.retry_backoff_ms), FetchRequest) == [fetch_request(4, 1)]


def test_a_fetch_without_a_response_is_retried_after_backoff() -> None:
    raft = follower((1, 4))
    assert raft.step(RequestFailed(peer(2), fetch_request(4, 1)), 5) == ()
    assert sent(raft.step(Ticked(), 5 + CONFIGS.retry_backoff_ms), FetchRequest) == [fetch_request(4, 1)]


def test_follower_backs_off_after_an_immediate_empty_fetch_response() -> None:
    raft = follower((1, 4))
    assert deliver(raft, fetch_request(4, 1), fetch_response(), now_ms=0) == ()
    assert raft.next_deadline_ms == CONFIGS.retry_backoff_ms


def test_a_follower_with_an_active_leader_does_not_stand_for_election() -> None:
    raft = follower((1, 4))
    deliver(raft, fetch_request(4, 1), fetch_response(), FETCH_MS - 1)
    raft.step(Ticked(), FETCH_MS)
    assert raft.role == "follower"
    raft.step(Ticked(), 2 * FETCH_MS - 1)
    assert raft.role == "prospective"


def test_observer_without_a_leader_fetches_from_bootstrap_servers() -> None:
    observer = node(me=9, bootstrap=(RaftPeer(NodeId(-2), "seed", 1),))
    effects = observer.step(Started(), 0)
    assert [effect.peer for effect in effects if isinstance(effect, Send)] == [RaftPeer(NodeId(-2), "seed", 1)]
    request = sent(effects, FetchRequest)[0]
    rejection = FetchResponse(ErrorCode.NOT_LEADER_OR_FOLLOWER, RaftEpoch(0), NodeId(3))
    effects = observer.step(ResponseReceived(RaftPeer(NodeId(-2), "seed", 1), request, rejection), 1)
    assert [effect.peer for effect in effects if isinstance(effect, Send)] == [peer(3)]


def test_observer_tries_bootstrap_servers_after_the_fetch_timeout() -> None:
    seed = RaftPeer(NodeId(-2), "seed", 1)
    observer = node(me=9, bootstrap=(seed,), persisted=state(EPOCH, leader=2))
    (first,) = [effect for effect in observer.step(Started(), 0) if isinstance(effect, Send)]
    assert first.peer == peer(2)
    effects = observer.step(Ticked(), FETCH_MS)
    assert [effect.peer for effect in effects if isinstance(effect, Send)] == [seed]


# Snapshots.


def test_observer_tries_bootstrap_servers_if_connecting_to_leader_fails() -> None:
    seed = RaftPeer(NodeId(-2), "seed", 1)
    observer = node(me=9, bootstrap=(seed,), persisted=state(EPOCH, leader=2))
    (first,) = [effect for effect in observer.step(Started(), 0) if isinstance(effect, Send)]
    observer.step(RequestFailed(first.peer, first.request, rejected=True), 10)
    request = [effect for effect in observer.step(Ticked(), 10 + CONFIGS.retry_backoff_ms) if isinstance(effect, Send)]
    assert [effect.peer for effect in request] == [seed]


def piece(position: int, data: bytes, size: int, *, snapshot: tuple[int, int] = (50, 2)) -> FetchSnapshotResponse:
    return FetchSnapshotResponse(NONE, EPOCH, NodeId(2), at(*snapshot), position, size, data)


def snapshot_request(position: int) -> FetchSnapshotRequest:
    return FetchSnapshotRequest(EPOCH, key(1), at(50, 2), position)


def test_a_snapshot_is_fetched_in_parts_and_replaces_the_log() -> None:
    raft = follower((1, 4))
    effects = deliver(raft, fetch_request(4, 1), fetch_response(60, snapshot=at(50, 2)))
    assert effects == (Send(peer(2), snapshot_request(0)),)
    effects = raft.step(ResponseReceived(peer(2), snapshot_request(0), piece(0, b"abc", 5)), 20)
    assert effects == (StoreSnapshot(at(50, 2), 0, b"abc"), Send(peer(2), snapshot_request(3)))
    # A duplicate of the first part.
    assert raft.step(ResponseReceived(peer(2), snapshot_request(0), piece(0, b"abc", 5)), 21) == ()
    effects = raft.step(ResponseReceived(peer(2), snapshot_request(3), piece(3, b"de", 5)), 22)
    assert effects == (StoreSnapshot(at(50, 2), 3, b"de"), LoadSnapshot(at(50, 2)))
    assert raft.log.last == at(4, 1)
    assert raft.step(SnapshotLoaded(at(50, 2)), 22) == (InstallSnapshot(at(50, 2)),)
    effects = raft.step(SnapshotInstalled(at(50, 2), 1, VoterSet([voter(1), voter(2)])), 23)
    assert effects == (Promise(at(50, 2)), Send(peer(2), fetch_request(50, 2, hw=50)))
    assert (raft.high_watermark, sorted(raft.voters.ids), raft.history.kraft_version) == (50, [1, 2], 1)


def loading() -> RaftNode:
    """A follower that has fetched a snapshot, and is loading it."""
    raft = follower((1, 4))
    deliver(raft, fetch_request(4, 1), fetch_response(60, snapshot=at(50, 2)))
    assert LoadSnapshot(at(50, 2)) in raft.step(ResponseReceived(peer(2), snapshot_request(0), piece(0, b"abc", 3)), 20)
    return raft


def test_fetches_continue_while_a_snapshot_is_loaded() -> None:
    raft, now = loading(), 20
    for _ in range(10):
        now += CONFIGS.fetch_timeout_ms // LOADING_FETCHES
        assert sent(raft.step(Ticked(), now), FetchRequest) == [fetch_request(4, 1)]
        assert deliver(raft, fetch_request(4, 1), fetch_response(60, snapshot=at(50, 2)), now) == ()
    assert raft.step(SnapshotLoaded(at(50, 2)), now) == (InstallSnapshot(at(50, 2)),)


def test_a_snapshot_is_not_installed_if_the_log_advanced_while_it_was_loaded() -> None:
    raft = loading()
    raft.step(Ticked(), 20 + CONFIGS.fetch_timeout_ms // LOADING_FETCHES)
    deliver(raft, fetch_request(4, 1), fetch_response(60, batches=batches((4, 5, 1))), 1000)
    assert raft.step(SnapshotLoaded(at(50, 2)), 1001) == ()
    assert raft.log.last == at(5, 1)


@pytest.mark.parametrize(
    "bad",
    [
        replace(piece(0, b"abc", 5), error=ErrorCode.SNAPSHOT_NOT_FOUND),
        piece(0, b"abc", 5, snapshot=(49, 2)),
        piece(1, b"abc", 5),
    ],
)
def test_follower_resumes_fetching_if_the_snapshot_is_gone(bad: FetchSnapshotResponse) -> None:
    raft = follower((1, 4))
    deliver(raft, fetch_request(4, 1), fetch_response(60, snapshot=at(50, 2)))
    assert raft.step(ResponseReceived(peer(2), snapshot_request(0), bad), 20) == ()
    assert sent(raft.step(Ticked(), 20 + CONFIGS.retry_backoff_ms), FetchRequest) == [fetch_request(4, 1)]


@pytest.mark.parametrize("bad", [piece(0, b"", 5), piece(0, b"abcdef", 5)])
def test_an_empty_or_oversized_snapshot_part_is_fetched_again(bad: FetchSnapshotResponse) -> None:
    raft = follower((1, 4))
    deliver(raft, fetch_request(4, 1), fetch_response(60, snapshot=at(50, 2)))
    assert raft.step(ResponseReceived(peer(2), snapshot_request(0), bad), 20) == ()
    assert sent(raft.step(Ticked(), 20 + CONFIGS.retry_backoff_ms), FetchSnapshotRequest) == [snapshot_request(0)]


def test_a_snapshot_below_the_high_watermark_is_not_fetched() -> None:
    raft = follower((1, 4))
    deliver(raft, fetch_request(4, 1), fetch_response(4))
    assert deliver(raft, fetch_request(4, 1, hw=4), fetch_response(4, snapshot=at(4, 1)), 20) == ()
    assert sent(raft.step(Ticked(), 40), FetchRequest) == [fetch_request(4, 1, hw=4)]


# The node's own endpoints.


def test_a_voter_with_a_new_address_reports_it_to_the_leader() -> None:
    """KIP-853."""
    raft = started(persisted=state(EPOCH, leader=2), kraft_version=1)
    old = voter(1)
    old_voters = raft.voters.with_voter(replace(old, endpoints=(old.endpoints[0]._replace(host="old"),)))
    raft.history.replace_static(old_voters)
    updates = []
    for now_ms in range(0, 4 * FETCH_MS, 500):
        updates += sent(raft.step(Ticked(), now_ms), UpdateVoterRequest)
        updates += sent(
            raft.step(ResponseReceived(peer(2), fetch_request(0, 0), fetch_response()), now_ms), UpdateVoterRequest
        )
    assert updates == [UpdateVoterRequest(EPOCH, voter(1))]
