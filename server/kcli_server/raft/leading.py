"""Leading: serving fetches, advancing the high watermark, announcing the leader, resigning without a majority.

Source: KIP-595, KIP-630 (snapshots), KIP-1166 (a fetch returns at once if the follower's high watermark is behind).
"""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_protocol.values import value_class
from kcli_server.raft.effects import HwAdvanced, Respond
from kcli_server.raft.events import Token
from kcli_server.raft.leader_state import LeaderState
from kcli_server.raft.replica_state import ReplicaState
from kcli_server.raft.roles import Leader
from kcli_server.raft.rpc import (
    BeginEpochRequest,
    BeginEpochResponse,
    FetchRequest,
    FetchResponse,
    FetchSnapshotRequest,
    FetchSnapshotResponse,
    OffsetAndEpoch,
)

MAX_DELAYED = 10_000


@value_class
class DelayedFetch:
    """A replica's Fetch request that the quorum leader holds until there is new data or the deadline passes."""

    request: FetchRequest
    deadline_ms: int


class Leading:
    def __init__(self, replica: ReplicaState) -> None:
        self._replica = replica
        self._delayed: dict[Token, DelayedFetch] = {}

    def rejection(self, epoch: RaftEpoch) -> ErrorCode:
        """Return the error for a request to the leader of `epoch`, or NONE if this node can serve it."""
        replica = self._replica
        if replica.stopping:
            return ErrorCode.BROKER_NOT_AVAILABLE
        if epoch < replica.epoch:
            return ErrorCode.FENCED_LEADER_EPOCH
        if epoch > replica.epoch:
            return ErrorCode.UNKNOWN_LEADER_EPOCH
        return ErrorCode.NONE if isinstance(replica.role, Leader) else ErrorCode.NOT_LEADER_OR_FOLLOWER

    def _leader_state(self) -> LeaderState:
        role = self._replica.role
        assert isinstance(role, Leader)
        return role.leader_state

    def fetch(self, token: Token, request: FetchRequest) -> None:
        """Respond to a fetch now, or delay it until there is something to return."""
        replica, log = self._replica, self._replica.log
        error = self.rejection(request.epoch)
        if error is ErrorCode.NONE and not (request.offset >= 0 and 0 <= request.last_epoch <= request.epoch):
            error = ErrorCode.INVALID_REQUEST
        if error is not ErrorCode.NONE:
            replica.emit(Respond(token, self._response(error)))
            return
        state = self._leader_state()
        state.on_contact(request.replica, replica.voters, replica.now_ms)
        if log.has_prefix(OffsetAndEpoch(request.offset, request.last_epoch)):
            state.on_fetch(request.replica, replica.voters, request.offset, log.end_offset, replica.now_ms)
            self.advance_high_watermark()
        if not self._has_news(request) and request.max_wait_ms > 0 and len(self._delayed) < MAX_DELAYED:
            self._delayed[token] = DelayedFetch(request, replica.now_ms + request.max_wait_ms)
        else:
            replica.emit(Respond(token, self._reply(request)))

    def _has_news(self, request: FetchRequest) -> bool:
        log = self._replica.log
        return (
            request.offset != log.end_offset
            or not log.has_prefix(OffsetAndEpoch(request.offset, request.last_epoch))
            or request.high_watermark < log.high_watermark
        )

    def _reply(self, request: FetchRequest) -> FetchResponse:
        """Build the response to a fetch: the next records, a diverging epoch, or a snapshot id."""
        log = self._replica.log
        position = OffsetAndEpoch(request.offset, request.last_epoch)
        if log.is_cut_before(position):
            return self._response(ErrorCode.NONE, snapshot=log.latest_snapshot)
        if not log.has_prefix(position):
            return self._response(ErrorCode.NONE, diverging=log.end_of(request.last_epoch))
        if request.offset == log.end_offset:
            return self._response(ErrorCode.NONE)
        return self._response(ErrorCode.NONE, read_from=request.offset)

    def _response(
        self,
        error: ErrorCode,
        *,
        read_from: int = -1,
        diverging: OffsetAndEpoch | None = None,
        snapshot: OffsetAndEpoch | None = None,
    ) -> FetchResponse:
        replica, log = self._replica, self._replica.log
        leads = isinstance(replica.role, Leader)
        return FetchResponse(
            error,
            replica.epoch,
            replica.leader_id,
            high_watermark=log.high_watermark if leads else -1,
            diverging=diverging,
            snapshot=snapshot,
            read_from=read_from,
            read_to=log.end_offset if read_from >= 0 else -1,
            log_start_offset=log.start_offset if leads else -1,
            leader=replica.leader_peer,
        )

    def fetch_snapshot(self, token: Token, request: FetchSnapshotRequest) -> None:
        """Validate a FetchSnapshot request, and emit a response whose data the shell reads from the snapshot."""
        replica = self._replica
        error = self.rejection(request.epoch)
        if error is ErrorCode.NONE:
            self._leader_state().on_contact(request.replica, replica.voters, replica.now_ms)
            if request.snapshot not in replica.log.snapshots:
                error = ErrorCode.SNAPSHOT_NOT_FOUND
            elif request.position < 0:
                error = ErrorCode.POSITION_OUT_OF_RANGE
        status = (replica.epoch, replica.leader_id, request.snapshot, request.position)
        replica.emit(Respond(token, FetchSnapshotResponse(error, *status, leader=replica.leader_peer)))

    def on_append(self, end_offset: int) -> None:
        replica = self._replica
        if isinstance(replica.role, Leader):
            replica.log.append_as_leader(end_offset, replica.epoch)
            self._complete_fetches_with_news()

    def on_flush(self, end_offset: int) -> None:
        """Note that the log is on disk below `end_offset`. On a leader, this may advance the high watermark."""
        log = self._replica.log
        log.flushed = max(log.flushed, min(end_offset, log.end_offset))
        if isinstance(self._replica.role, Leader):
            self.advance_high_watermark()

    def advance_high_watermark(self) -> None:
        """Advance the high watermark to the offset that a majority of the voters has stored."""
        replica, log = self._replica, self._replica.log
        state = self._leader_state()
        offset = state.committed_offset(replica.voters, log.flushed)
        promised_offset = min(max(offset, log.high_watermark), log.flushed)
        if promised_offset > state.start_offset:
            replica.promise(OffsetAndEpoch(promised_offset, replica.epoch))
        if offset > log.high_watermark:
            log.high_watermark = offset
            replica.emit(HwAdvanced(offset))
            self._complete_fetches_with_news()

    def _complete_fetches_with_news(self) -> None:
        for token, delayed in list(self._delayed.items()):
            if self._has_news(delayed.request):
                self._complete_delayed(token)

    def _complete_delayed(self, token: Token) -> None:
        self._replica.emit(Respond(token, self._reply(self._delayed.pop(token).request)))

    def on_resign(self) -> None:
        """Fail all delayed fetches with NOT_LEADER_OR_FOLLOWER, as this node is no longer the leader."""
        for token in self._delayed:
            self._replica.emit(Respond(token, self._response(ErrorCode.NOT_LEADER_OR_FOLLOWER)))
        self._delayed.clear()

    def run_due_work(self) -> None:
        """Complete expired fetches, send BeginQuorumEpoch to silent voters, and resign if no majority is fetching."""
        replica = self._replica
        if not isinstance(replica.role, Leader):
            return
        state = self._leader_state()
        for token in [token for token, delayed in self._delayed.items() if replica.now_ms >= delayed.deadline_ms]:
            self._complete_delayed(token)
        for voter, progress in state.other_voters(replica.voters):
            if replica.now_ms >= progress.begin_due_ms:
                progress.begin_due_ms = replica.now_ms + replica.configs.begin_epoch_timeout_ms
                peer = voter.peer(replica.configs.listener)
                if peer is not None:
                    replica.send(peer, BeginEpochRequest(replica.epoch, replica.me.id, voter.key, replica.endpoints))
        resign_at_ms = state.resign_at_ms(replica.voters)
        if resign_at_ms is not None and replica.now_ms >= resign_at_ms:
            replica.to_resigned()

    def on_begin_epoch_response(self, peer: NodeId, response: BeginEpochResponse) -> None:
        """Process a BeginQuorumEpoch response, ignoring a peer's claim that it leads a later epoch itself.

        If other voters elected that peer, they report it, and so do the peer's own requests. A node that was configured
        as the only voter elects itself, and must not depose this leader.
        """
        if response.leader_id != peer or response.epoch <= self._replica.epoch:
            self._replica.learn(response.epoch, response.leader_id, response.leader)

    def deadline_ms(self) -> int | None:
        replica = self._replica
        if not isinstance(replica.role, Leader):
            return None
        state = self._leader_state()
        times = [delayed.deadline_ms for delayed in self._delayed.values()]
        times += [progress.begin_due_ms for _, progress in state.other_voters(replica.voters)]
        resign_at_ms = state.resign_at_ms(replica.voters)
        if resign_at_ms is not None:
            times.append(resign_at_ms)
        return min(times, default=None)
