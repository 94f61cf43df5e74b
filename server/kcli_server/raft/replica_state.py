"""ReplicaState: what all parts of the core share, and the transitions from one role to another.

Each transition is one method, so that the rules that keep Raft safe are in one place: an epoch never decreases, a vote
is given once in an epoch, both are persisted before a message shows them, and a node that led an epoch never votes in
it again. Source: KIP-595, KIP-996.
"""

from collections.abc import Callable, Sequence

from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_protocol.records.control import Control, KRaftVersion, LeaderChange, VoterId
from kcli_server.raft.effects import AppendControl, Effect, Follow, Lead, Persist, Promise, Send
from kcli_server.raft.election_state import ElectionState
from kcli_server.raft.leader_state import LeaderState
from kcli_server.raft.log_view import LogView, is_more_up_to_date
from kcli_server.raft.raft_configs import RaftConfig
from kcli_server.raft.roles import Ballot, Candidate, Follower, Leader, Prospective, Resigned, Role, Unattached
from kcli_server.raft.rpc import OffsetAndEpoch, Request
from kcli_server.raft.voters import Endpoint, RaftPeer, ReplicaKey, VoterHistory, VoterSet, may_be_same_replica


class ReplicaState:
    def __init__(
        self,
        me: ReplicaKey,
        state: ElectionState,
        log: LogView,
        history: VoterHistory,
        *,
        config: RaftConfig,
        jitter: Callable[[int], int],
        bootstrap: Sequence[RaftPeer],
        endpoints: tuple[Endpoint, ...],
    ) -> None:
        self.me = me
        self.state = state
        self.log = log
        self.history = history
        self.configs, self.jitter = config, jitter
        self.bootstrap, self.endpoints = tuple(bootstrap), endpoints
        self.role: Role = Unattached(None)
        self.now_ms = 0
        self.stopping = False
        self.has_twin = False  # a leader knows another node as the voter with this id
        self.effects: list[Effect] = []
        self.on_leadership_lost: Callable[[], None] = lambda: None
        self.on_role_change: Callable[[], None] = lambda: None

    @property
    def epoch(self) -> RaftEpoch:
        return self.state.epoch

    @property
    def voters(self) -> VoterSet:
        return self.history.latest

    @property
    def is_voter(self) -> bool:
        return self.me in self.voters

    @property
    def is_electable(self) -> bool:
        """Whether this node may stand for election.

        The node must be a voter, or its removal must be uncommitted: a leader that removed itself may have the only log
        that can win (Ongaro's dissertation, 4.2.2).

        The node is not electable if another node is the voter with the same id, or if its log has lost acknowledged
        records and there are other voters.
        """
        is_fit = (self.log.is_whole or len(self.voters) == 1) and not self.has_twin
        return is_fit and self.history.may_be_voter(self.me, self.log.high_watermark)

    @property
    def leader_id(self) -> NodeId | None:
        """The leader of the current epoch, as reported to other nodes. None after this node has resigned."""
        return None if isinstance(self.role, Resigned) else self.state.leader_id

    @property
    def leader_peer(self) -> RaftPeer | None:
        """Where the leader listens, if known."""
        if isinstance(self.role, Follower):
            return self.role.leader
        if isinstance(self.role, Leader):
            for endpoint in self.endpoints:
                return RaftPeer(self.me.id, endpoint.host, endpoint.port)
        return None if self.leader_id is None else self.voter_peer(self.leader_id)

    def voter_peer(self, node: NodeId) -> RaftPeer | None:
        voter = self.voters.get(node)
        return None if voter is None else voter.peer(self.configs.listener)

    def is_addressed(self, key: ReplicaKey | None) -> bool:
        """Return whether a request's target `key` may be this replica, rather than another node or directory."""
        return key is None or may_be_same_replica(key, self.me)

    def emit(self, effect: Effect) -> None:
        self.effects.append(effect)

    def send(self, peer: RaftPeer, request: Request) -> None:
        self.effects.append(Send(peer, request))

    def election_timeout_ms(self) -> int:
        """Return the deadline of an election that begins now: a random one to two election timeouts from now."""
        return self.now_ms + self.configs.election_timeout_ms + self.jitter(self.configs.election_timeout_ms)

    # Transitions between roles.

    def start(self) -> None:
        """Choose this node's initial Raft role from its persisted election state."""
        last = self.log.last.epoch
        if last > self.epoch:  # quorum-state is older than the log: the file was lost
            self._save(ElectionState(last))
        leader = self.state.leader_id
        if leader == self.me.id:
            self.role = Resigned(self.election_timeout_ms(), self._others(), dict.fromkeys(self._peers(), self.now_ms))
        elif leader is not None:
            self.role = Follower(leader, self.voter_peer(leader), self.now_ms + self.configs.fetch_timeout_ms)
        else:  # look for a leader soon: a pre-vote does not disturb voters that have a leader
            soon = self.now_ms + self.configs.retry_backoff_ms + self.jitter(self.configs.election_timeout_ms // 8)
            self.role = Unattached(soon if self.is_electable else None)
        if self.is_voter and len(self.voters) == 1 and self.has_won(self._ballot()):
            self.to_prospective()
        else:
            self.emit(Follow(self.leader_id, self.epoch))
            self.on_role_change()

    def to_unattached(self, epoch: RaftEpoch, voted: ReplicaKey | None = None, *, patient: bool = False) -> None:
        """Switch to the Unattached role, without a known leader, in `epoch`, voting for `voted` if it is given.

        A vote already cast in the same epoch is kept.

        patient   restart the election timeout. Otherwise the current timeout keeps running, so that a voter that raises
                  the epoch but cannot win does not delay the other voters' candidacies
        """
        assert epoch >= self.epoch
        if epoch == self.epoch:
            assert self.state.leader_id is None
            assert voted is None or self.state.voted in (None, voted)
            voted = voted or self.state.voted
        deadline = None
        if self.is_electable:
            running = None if patient or isinstance(self.role, Leader | Resigned) else self.role.deadline_ms
            deadline = self.election_timeout_ms() if running is None else running
        self._enter(Unattached(deadline), ElectionState(epoch, None, voted))

    def to_follower(self, epoch: RaftEpoch, leader_id: NodeId, leader: RaftPeer | None) -> None:
        assert epoch >= self.epoch
        assert leader_id != self.me.id
        voted = self.state.voted if epoch == self.epoch else None
        deadline = self.now_ms + self.configs.fetch_timeout_ms
        peer = leader or self.voter_peer(leader_id)
        self._enter(Follower(leader_id, peer, deadline), ElectionState(epoch, leader_id, voted))

    def to_prospective(self) -> None:
        assert self.is_electable
        role = Prospective(self.election_timeout_ms(), self._ballot())
        self._enter(role, self.state)
        if self.has_won(role.ballot):
            self.to_candidate()

    def to_candidate(self) -> None:
        assert self.is_electable
        role = Candidate(self.election_timeout_ms(), self._ballot())
        self._enter(role, ElectionState(RaftEpoch(self.epoch + 1), None, self.me))
        if self.has_won(role.ballot):
            self.to_leader()

    def has_won(self, ballot: Ballot) -> bool:
        """Return whether the granted votes are a majority of both the current and the previous leader's voter set.

        The second condition keeps a node with a misconfigured voter list from becoming leader, but allows a change that
        was made on all nodes.
        """
        sets = (self.voters.ids, self.history.electorate or self.voters.ids)
        return all(2 * len(ballot.granted & ids) > len(ids) for ids in sets)

    def to_leader(self) -> None:
        assert isinstance(self.role, Candidate)
        granting = sorted(self.role.ballot.granted)
        start = self.log.end_offset
        role = Leader(LeaderState(self.me, self.epoch, start, self.configs, self.now_ms))
        self.state = ElectionState(self.epoch, self.me.id, None)
        self.role = role
        self.emit(Persist(self.state))
        self.emit(Lead(self.epoch, start))
        self.append_control(*self._first_records(granting))
        self.on_role_change()

    def to_resigned(self) -> None:
        """Resign as leader, and announce the preferred successors."""
        assert isinstance(self.role, Leader)
        successors = self.role.leader_state.successors(self.voters)
        self._enter(
            Resigned(self.election_timeout_ms(), successors, dict.fromkeys(self._peers(), self.now_ms)), self.state
        )

    def learn(self, epoch: RaftEpoch, leader_id: NodeId | None, leader: RaftPeer | None) -> bool:
        """Update the role from the epoch and leader that a peer reports.

        Returns whether `epoch` is now the current epoch.
        """
        if leader_id == self.me.id and epoch > self.epoch:
            self.has_twin = self.history.kraft_version == 0  # this node never led it: another one has its id
        if epoch > self.epoch:
            if leader_id is not None and leader_id != self.me.id:
                self.to_follower(epoch, leader_id, leader)
            else:
                self.to_unattached(epoch)
        elif epoch == self.epoch and leader_id is not None and self.state.leader_id is None:
            if leader_id != self.me.id:
                self.to_follower(epoch, leader_id, leader)
        elif epoch == self.epoch and isinstance(self.role, Follower) and leader_id == self.role.leader_id:
            self.role.leader = leader or self.role.leader
        return epoch == self.epoch

    def promise(self, end: OffsetAndEpoch) -> None:
        """Persist `end` as the highest metadata log position that this controller has acknowledged.

        Call it before other nodes rely on the records below `end`.
        """
        if self.endpoints and is_more_up_to_date(end, self.log.promised):  # no node relies on a broker's log
            self.log.promised = end
            self.emit(Promise(end))

    def lower_promise(self, promised: OffsetAndEpoch) -> None:
        """Durably save the acknowledged log position if a pending truncation has lowered it.

        `promised` is the acknowledged position before the truncation.
        """
        if self.log.promised != promised:
            self.emit(Promise(self.log.promised, lowered=True))

    def append_control(self, *controls: Control) -> int:
        """Append one control batch as the leader; return its base offset."""
        base = self.log.end_offset
        self.emit(AppendControl(controls, base, self.epoch))
        self.log.append_as_leader(base + len(controls), self.epoch)
        for offset, record in enumerate(controls, base):
            self.history.add(offset, record)
        return base

    def _enter(self, role: Role, state: ElectionState) -> None:
        led = isinstance(self.role, Leader)
        before = (self.leader_id, self.epoch)
        self.role = role
        self._save(state)
        if led:
            self.on_leadership_lost()
        if led or (self.leader_id, self.epoch) != before:
            self.emit(Follow(self.leader_id, self.epoch))
        self.on_role_change()

    def _save(self, state: ElectionState) -> None:
        if state != self.state:
            self.state = state
            self.emit(Persist(state))

    def _ballot(self) -> Ballot:
        """Create a ballot with this node's own vote, and with vote requests to all other voters due now."""
        return Ballot({self.me.id}, set(), dict.fromkeys(self._peers(), self.now_ms))

    def _peers(self) -> tuple[NodeId, ...]:
        return tuple(sorted(self.voters.ids - {self.me.id}))

    def _others(self) -> tuple[ReplicaKey, ...]:
        return tuple(voter.key for voter in self.voters.voters if voter.key.id != self.me.id)

    def _first_records(self, granting: Sequence[NodeId]) -> tuple[Control, ...]:
        """Return a new leader's first control records: LeaderChange, and the voter set if the log lacks it."""
        # Kafka writes version 0 at every kraft.version, without directories, and reads nothing else.
        ids = {voter.key.id: VoterId(voter.key.id) for voter in self.voters.voters}
        change = LeaderChange(self.me.id, tuple(ids.values()), tuple(ids[n] for n in granting if n in ids))
        if self.history.kraft_version and self.history.latest_offset < 0:
            return (change, KRaftVersion(self.history.kraft_version), self.voters.record())
        return (change,)
