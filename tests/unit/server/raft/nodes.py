"""Builders of Raft nodes for tests: a node with some voters, started, and brought to the state where a test begins."""

from collections.abc import Iterable
from uuid import UUID

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import DirectoryId, NodeId, RaftEpoch
from kcli_server.raft.effects import Effect, Respond, Send
from kcli_server.raft.election_state import ElectionState
from kcli_server.raft.events import Flushed, RequestReceived, ResponseReceived, Started, Ticked
from kcli_server.raft.log_view import NOTHING, LogView
from kcli_server.raft.raft_configs import RaftConfig
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import FetchRequest, OffsetAndEpoch, Request, Response, VoteRequest, VoteResponse
from kcli_server.raft.voters import Endpoint, RaftPeer, ReplicaKey, Voter, VoterHistory, VoterSet

CONFIGS = RaftConfig()
ELECTION_MS, FETCH_MS = CONFIGS.election_timeout_ms, CONFIGS.fetch_timeout_ms
NONE = ErrorCode.NONE


def key(node: int) -> ReplicaKey:
    return ReplicaKey(NodeId(node), DirectoryId(UUID(int=1000 + node)))


def endpoint(node: int) -> Endpoint:
    return Endpoint("CONTROLLER", f"host{node}", 9000 + node)


def peer(node: int) -> RaftPeer:
    return RaftPeer(NodeId(node), f"host{node}", 9000 + node)


def voter(node: int) -> Voter:
    return Voter(key(node), (endpoint(node),))


def at(offset: int, epoch: int) -> OffsetAndEpoch:
    return OffsetAndEpoch(offset, RaftEpoch(epoch))


def state(epoch: int, leader: int | None = None, voted: int | None = None) -> ElectionState:
    leader_id = None if leader is None else NodeId(leader)
    return ElectionState(RaftEpoch(epoch), leader_id, None if voted is None else key(voted))


def log_of(
    *lengths: tuple[int, int],
    start: int = 0,
    snapshots: Iterable[OffsetAndEpoch] = (),
    promised: OffsetAndEpoch = NOTHING,
) -> LogView:
    """Return a log that begins at `start`, from (epoch, number of records) pairs."""
    epochs, end = [], start
    for epoch, count in lengths:
        epochs.append((RaftEpoch(epoch), end))
        end += count
    return LogView(start_offset=start, end_offset=end, epochs=epochs, snapshots=snapshots, promised=promised)


def node(
    me: int = 1,
    voters: int = 3,
    *,
    persisted: ElectionState | None = None,
    log: LogView | None = None,
    kraft_version: int = 0,
    bootstrap: tuple[RaftPeer, ...] = (),
) -> RaftNode:
    """A node that is not started yet. Every jitter is 0."""
    return RaftNode(
        key(me),
        persisted or ElectionState(),
        log or LogView(),
        VoterHistory(VoterSet(voter(n) for n in range(1, voters + 1)), kraft_version),
        jitter=lambda stop: 0,
        config=CONFIGS,
        bootstrap=bootstrap,
        endpoints=(endpoint(me),),
    )


def started(*args: int, **kwargs: object) -> RaftNode:
    quorum = node(*args, **kwargs)  # type: ignore[arg-type]
    quorum.step(Started(), 0)
    return quorum


def response_to(quorum: RaftNode, request: Request, now_ms: int) -> Response:
    """Deliver a request that the node responds to immediately, and return the response."""
    effects = quorum.step(RequestReceived("token", request), now_ms)
    (respond,) = [effect for effect in effects if isinstance(effect, Respond) and effect.token == "token"]
    return respond.response


def sent[T](effects: Iterable[Effect], kind: type[T]) -> list[T]:
    return [effect.request for effect in effects if isinstance(effect, Send) and isinstance(effect.request, kind)]


def of[T](effects: Iterable[Effect], kind: type[T]) -> list[T]:
    return [effect for effect in effects if isinstance(effect, kind)]


def grant(request: VoteRequest, epoch: int | None = None) -> ResponseReceived:
    response = VoteResponse(NONE, request.epoch if epoch is None else RaftEpoch(epoch), None, True)
    return ResponseReceived(peer(request.voter.id), request, response)


def elected(voters: int = 3, *, log: LogView | None = None, kraft_version: int = 0, epoch: int = 0) -> RaftNode:
    """Return node 1 as leader of the epoch after `epoch` since ELECTION_MS, with its epoch's first record flushed."""
    quorum = node(1, voters, log=log, kraft_version=kraft_version, persisted=state(epoch))
    lead(quorum)
    return quorum


def lead(quorum: RaftNode) -> None:
    """Start a new node, and get it elected as leader at ELECTION_MS."""
    voters = len(quorum.voters)
    effects = quorum.step(Started(), 0)
    if voters > 1:
        effects = quorum.step(Ticked(), ELECTION_MS)
        for _ in range(2):  # the pre-vote, then the vote
            for request in sent(effects, VoteRequest)[: voters // 2]:
                effects = quorum.step(grant(request), ELECTION_MS)
    assert quorum.is_leader
    quorum.step(Flushed(quorum.log.end_offset), ELECTION_MS)


def fetch(quorum: RaftNode, replica: int, offset: int, last_epoch: int, wait_ms: int = 0, hw: int = 0) -> FetchRequest:
    return FetchRequest(quorum.epoch, key(replica), offset, RaftEpoch(last_epoch), hw, wait_ms)
