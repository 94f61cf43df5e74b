"""RaftNode: one node's part in the consensus on the metadata log (KRaft). The entry of this package.

    node = RaftNode(me, state, log, history, config=..., jitter=..., bootstrap=..., endpoints=...)
    effects = node.step(event, now_ms)       # execute them in order, each completely, before the next step
    node.next_deadline_ms                    # step with Ticked at this time, if nothing happens before

Pure: no clock, no random numbers, no I/O. `now_ms` is monotonic; `jitter(n)` draws from [0, n). The first event is
Started. Nodes outside the voter set are observers: they follow and never stand for election.

Parts: ReplicaState (shared state, and the transitions between roles), Voting, Following, Leading, VoterChanges.
Source: KIP-595 (consensus), KIP-630 (snapshots), KIP-853 (voters in the log), KIP-996 (pre-vote), KIP-1166.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_server.raft.effects import Effect, Follow, Lead, Persist, Respond
from kcli_server.raft.election_state import ElectionState
from kcli_server.raft.events import (
    Appended,
    Event,
    Flushed,
    LogStartMoved,
    RequestFailed,
    RequestReceived,
    Resign,
    ResponseReceived,
    SnapshotInstalled,
    SnapshotLoaded,
    SnapshotTaken,
    Started,
    Stopping,
    Upgrade,
)
from kcli_server.raft.following import Following
from kcli_server.raft.leading import Leading
from kcli_server.raft.log_view import LogView
from kcli_server.raft.raft_configs import RaftConfig
from kcli_server.raft.replica_state import ReplicaState
from kcli_server.raft.roles import Leader
from kcli_server.raft.rpc import (
    AddVoterRequest,
    BeginEpochRequest,
    BeginEpochResponse,
    ChangeVotersResponse,
    EndEpochRequest,
    EndEpochResponse,
    FetchRequest,
    FetchResponse,
    FetchSnapshotRequest,
    FetchSnapshotResponse,
    RemoveVoterRequest,
    ReplicaProgress,
    SupportRequest,
    SupportResponse,
    UpdateVoterRequest,
    VoteRequest,
    VoteResponse,
)
from kcli_server.raft.voter_changes import VoterChanges
from kcli_server.raft.voters import Endpoint, RaftPeer, ReplicaKey, VoterHistory, VoterSet
from kcli_server.raft.voting import Voting


class QuorumDescription(NamedTuple):
    """The quorum as its leader sees it (DescribeQuorum)."""

    leader_id: NodeId
    epoch: RaftEpoch
    high_watermark: int
    voters: tuple[ReplicaProgress, ...]
    observers: tuple[ReplicaProgress, ...]


class RaftNode:
    def __init__(
        self,
        me: ReplicaKey,
        state: ElectionState,
        log: LogView,
        history: VoterHistory,
        *,
        jitter: Callable[[int], int],
        config: RaftConfig | None = None,
        bootstrap: Sequence[RaftPeer] = (),
        endpoints: tuple[Endpoint, ...] = (),
    ) -> None:
        """Create a node's Raft state machine from its persisted election `state` and its metadata `log`.

        history    the configured voters, and the control records of the log, in order
        bootstrap  nodes that may know the leader (controller.quorum.bootstrap.servers), with ids below -1
        endpoints  where this node's controller listens; empty for a broker
        """
        self._replica = ReplicaState(
            me,
            state,
            log,
            history,
            config=config or RaftConfig(),
            jitter=jitter,
            bootstrap=bootstrap,
            endpoints=endpoints,
        )
        self._voting = Voting(self._replica)
        self._following = Following(self._replica)
        self._leading = Leading(self._replica)
        self._changes = VoterChanges(self._replica, self._leading)
        self._replica.on_role_change = self._following.on_role_change
        self._replica.on_leadership_lost = self._on_leadership_lost

    def _on_leadership_lost(self) -> None:
        self._leading.on_resign()
        self._changes.on_resign()

    @property
    def me(self) -> ReplicaKey:
        return self._replica.me

    @property
    def epoch(self) -> RaftEpoch:
        return self._replica.epoch

    @property
    def leader_id(self) -> NodeId | None:
        return self._replica.leader_id

    @property
    def voted(self) -> ReplicaKey | None:
        """The candidate that got this node's vote in this epoch."""
        return self._replica.state.voted

    @property
    def is_leader(self) -> bool:
        return isinstance(self._replica.role, Leader)

    @property
    def leader_peer(self) -> RaftPeer | None:
        return self._replica.leader_peer

    @property
    def role(self) -> str:
        """The role's name, in lower case, as the metric current-state has it."""
        name = type(self._replica.role).__name__.lower()
        return "observer" if name in ("follower", "unattached") and not self._replica.is_voter else name

    @property
    def high_watermark(self) -> int:
        return self._replica.log.high_watermark

    @property
    def log(self) -> LogView:
        return self._replica.log

    @property
    def voters(self) -> VoterSet:
        return self._replica.voters

    @property
    def history(self) -> VoterHistory:
        return self._replica.history

    @property
    def next_deadline_ms(self) -> int | None:
        parts = (self._voting, self._following, self._leading, self._changes)
        times = [time for time in (part.deadline_ms() for part in parts) if time is not None]
        return min(times, default=None)

    def describe(self, now_ms: int) -> QuorumDescription | None:
        """Return the quorum's state for DescribeQuorum, or None if this node is not the Raft leader."""
        replica = self._replica
        if not isinstance(replica.role, Leader):
            return None
        voters, observers = replica.role.leader_state.progress(replica.voters, replica.log.end_offset, now_ms)
        return QuorumDescription(replica.me.id, replica.epoch, replica.log.high_watermark, voters, observers)

    def upgrade_rejection(self, version: int) -> str | None:
        """Return Kafka's error message if kraft.version cannot be raised to `version` now, or None if it can."""
        return self._changes.upgrade_rejection(version)

    def step(self, event: Event, now_ms: int) -> tuple[Effect, ...]:
        """Process one event; return the effects to execute, in order."""
        replica = self._replica
        assert now_ms >= replica.now_ms, "time is monotonic"
        replica.now_ms, replica.effects = now_ms, []
        self._process(event)
        for part in (self._voting, self._leading, self._changes, self._following):
            part.run_due_work()
        self._changes.resign_if_removed()
        return _without_stale_persists(replica.effects)

    def _process(self, event: Event) -> None:
        replica = self._replica
        match event:
            case Started():
                replica.start()
            case RequestReceived():
                self._on_request(event)
            case ResponseReceived():
                self._on_response(event)
            case RequestFailed():
                self._on_failure(event)
            case Appended(end_offset):
                self._leading.on_append(end_offset)
            case Flushed(end_offset):
                self._leading.on_flush(end_offset)
            case SnapshotTaken() | SnapshotLoaded() | SnapshotInstalled():
                self._on_snapshot(event)
            case LogStartMoved(offset):
                replica.log.start_moved(offset)
            case Upgrade(version):
                self._changes.upgrade(version)
            case Resign() | Stopping():
                replica.stopping = replica.stopping or isinstance(event, Stopping)
                self._resign()

    def _on_snapshot(self, event: SnapshotTaken | SnapshotLoaded | SnapshotInstalled) -> None:
        match event:
            case SnapshotTaken(snapshot):
                self._replica.log.snapshot_taken(snapshot)
            case SnapshotLoaded(snapshot):
                self._following.on_snapshot_loaded(snapshot)
            case SnapshotInstalled(snapshot, kraft_version, voters):
                self._replica.history.reset(snapshot.offset, kraft_version, voters)
                self._following.on_snapshot_installed()

    def _resign(self) -> None:
        if isinstance(self._replica.role, Leader):
            self._replica.to_resigned()

    def _on_request(self, event: RequestReceived) -> None:
        emit, token = self._replica.emit, event.token
        match event.request:
            case VoteRequest() as request:
                emit(Respond(token, self._voting.on_vote_request(request)))
            case BeginEpochRequest() as request:
                emit(Respond(token, self._voting.on_begin_epoch(request)))
            case EndEpochRequest() as request:
                emit(Respond(token, self._voting.on_end_epoch(request)))
            case FetchRequest() as request:
                self._leading.fetch(token, request)
            case FetchSnapshotRequest() as request:
                self._leading.fetch_snapshot(token, request)
            case AddVoterRequest() as request:
                self._changes.add(token, request)
            case RemoveVoterRequest() as request:
                self._changes.remove(token, request)
            case UpdateVoterRequest() as request:
                self._changes.update(token, request)
            case SupportRequest():
                raise AssertionError("the shell answers ApiVersions by itself")

    def _on_response(self, event: ResponseReceived) -> None:
        match event.request, event.response:
            case VoteRequest() as request, VoteResponse() as response:
                self._voting.on_vote_response(request, response)
            case BeginEpochRequest(), BeginEpochResponse() as response:
                self._leading.on_begin_epoch_response(event.peer.id, response)
            case EndEpochRequest(), EndEpochResponse() as response:
                self._voting.on_end_epoch_response(event.peer.id, response)
            case FetchRequest() as request, FetchResponse() as response:
                self._following.on_fetch_response(request, response)
            case FetchSnapshotRequest() as request, FetchSnapshotResponse() as response:
                self._following.on_snapshot_response(request, response)
            case SupportRequest() as request, SupportResponse() as response:
                self._changes.on_support_response(request, response)
            case UpdateVoterRequest() as request, ChangeVotersResponse() as response:
                self._following.on_update_voter_response(request, response)

    def _on_failure(self, event: RequestFailed) -> None:
        match event.request:
            case VoteRequest() as request:
                self._voting.on_vote_failed(request)
            case FetchRequest() | FetchSnapshotRequest() as request:
                self._following.on_fetch_failed(request)
            case SupportRequest() as request:
                self._changes.on_support_failed(request)
        if event.rejected:
            self._voting.on_connection_refused(event.peer)


def _without_stale_persists(effects: list[Effect]) -> tuple[Effect, ...]:
    """Remove redundant quorum-state writes.

    A Persist is redundant if another follows, with only Lead or Follow effects in between.
    """
    needed: list[Effect] = []
    overwritten = False
    for effect in reversed(effects):
        if isinstance(effect, Persist):
            if overwritten:
                continue
            overwritten = True
        elif not isinstance(effect, Follow | Lead):
            overwritten = False
        needed.append(effect)
    return tuple(reversed(needed))
