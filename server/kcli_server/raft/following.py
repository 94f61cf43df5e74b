"""Following: fetching the leader's log and snapshots, and looking for a leader if none is known.

One fetch is in flight at a time. A response is current if it belongs to the request that this node would send now, so
that late and repeated responses do no harm.

Reading a fetched snapshot takes a while. Until then the log remains as it was, for votes too, and fetches continue, so
that this node and its leader know that the other is alive.

Source: KIP-595, KIP-630, KIP-853 (bootstrap servers, UpdateVoter), KIP-1186 (auto-join).
"""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import UNASSIGNED_DIR
from kcli_server.raft.effects import (
    AppendFetched,
    HwAdvanced,
    InstallSnapshot,
    LoadSnapshot,
    StoreSnapshot,
    Truncate,
)
from kcli_server.raft.replica_state import ReplicaState
from kcli_server.raft.roles import Follower, Leader, Unattached
from kcli_server.raft.rpc import (
    AddVoterRequest,
    ChangeVotersResponse,
    FetchRequest,
    FetchResponse,
    FetchSnapshotRequest,
    FetchSnapshotResponse,
    OffsetAndEpoch,
    RemoveVoterRequest,
    UpdateVoterRequest,
)
from kcli_server.raft.voters import RaftPeer, Voter

LOADING_FETCHES = 4  # fetches per fetch timeout while a snapshot is loading
UPDATE_VOTER_ROUNDS = 3  # fetch timeouts between two attempts to correct this node's entry in the voter set


class Following:
    def __init__(self, replica: ReplicaState) -> None:
        self._replica = replica
        self._due_ms = 0
        self._sent_ms = 0
        self._update_due_ms = 0
        self._is_reported = False  # this leader knows this voter's directory and addresses
        self._snapshot: tuple[OffsetAndEpoch, int] | None = None  # the one being fetched, and the next position
        self._loading: OffsetAndEpoch | None = None  # a snapshot that is fetched, and being read
        self.installing: OffsetAndEpoch | None = None

    def on_role_change(self) -> None:
        """Reset the fetch state after a role change, so that the next fetch is sent at once."""
        self._due_ms = self._replica.now_ms
        replica = self._replica
        self._is_reported = False
        # The voters in the log are known to be the leader's only after a fetch. Configured voters report themselves at
        # once: until the leader knows the directories of all of them, it rejects an upgrade of kraft.version.
        in_log = replica.history.kraft_version > 0
        self._update_due_ms = replica.now_ms + (replica.configs.fetch_timeout_ms if in_log else 0)
        self._snapshot = None
        if isinstance(replica.role, Leader):
            self._loading = None  # a leader continues its own log

    @property
    def _update_period_ms(self) -> int:
        return UPDATE_VOTER_ROUNDS * self._replica.configs.fetch_timeout_ms

    def _request(self) -> FetchRequest | FetchSnapshotRequest:
        """Build the next request to the quorum leader: FetchSnapshot during a snapshot download, else Fetch."""
        replica = self._replica
        if self._snapshot is not None:
            return FetchSnapshotRequest(replica.epoch, replica.me, *self._snapshot)
        last, hw = replica.log.last, replica.log.high_watermark
        wait_ms = replica.configs.fetch_max_wait_ms
        return FetchRequest(replica.epoch, replica.me, last.offset, last.epoch, hw, wait_ms)

    def _is_current(self, request: FetchRequest | FetchSnapshotRequest) -> bool:
        current = self._request()
        if isinstance(request, FetchRequest) and isinstance(current, FetchRequest):
            # The high watermark may have risen since, and does not matter here.
            return (request.epoch, request.offset, request.last_epoch) == (
                current.epoch,
                current.offset,
                current.last_epoch,
            )
        return request == current

    def run_due_work(self) -> None:
        replica = self._replica
        if not self._should_fetch():
            return
        if replica.now_ms >= self._due_ms:
            peer = self._peer()
            self._due_ms = replica.now_ms + replica.configs.request_timeout_ms
            self._sent_ms = replica.now_ms
            if peer is not None:
                if self._snapshot is None:
                    replica.promise(replica.log.last)
                replica.send(peer, self._request())
        self._report_this_voter()

    def deadline_ms(self) -> int | None:
        return self._due_ms if self._should_fetch() else None

    def _should_fetch(self) -> bool:
        """Return whether this node may fetch.

        It waits until the log is on disk, because a fetch acknowledges the log.
        """
        log = self._replica.log
        on = self.installing is None and not self._replica.stopping and log.flushed >= log.end_offset
        return on and isinstance(self._replica.role, Follower | Unattached)

    def _peer(self) -> RaftPeer | None:
        """Return the node to fetch from.

        That node is the leader, or a random node if the leader is unknown or an observer has lost contact.
        """
        replica = self._replica
        match replica.role:
            case Follower(leader=RaftPeer() as leader, deadline_ms=deadline):
                if replica.is_electable or replica.now_ms < deadline:
                    return leader
        voters = [replica.voter_peer(node) for node in sorted(replica.voters.ids - {replica.me.id})]
        choices = [*replica.bootstrap, *(peer for peer in voters if peer is not None)]
        return choices[replica.jitter(len(choices))] if choices else None

    def on_fetch_failed(self, request: FetchRequest | FetchSnapshotRequest) -> None:
        if self._is_current(request):
            self._back_off()

    def _back_off(self) -> None:
        self._due_ms = self._replica.now_ms + self._replica.configs.retry_backoff_ms

    def on_fetch_response(self, request: FetchRequest, response: FetchResponse) -> None:
        replica = self._replica
        before = replica.role
        if not replica.learn(response.epoch, response.leader_id, response.leader):
            return self.on_fetch_failed(request)
        role = replica.role
        if role is not before or not self._is_current(request) or self.installing is not None:
            return None  # a new leader is fetched from at once
        if response.error is not ErrorCode.NONE or not isinstance(role, Follower):
            return self._back_off()
        if response.diverging is not None:
            return self._diverged(role, response.diverging)
        self._note_leader_contact(role)
        self._due_ms = replica.now_ms
        if response.snapshot is not None:
            return self._fetch_snapshot(response.snapshot)
        return self._append_batches(response)

    def _note_leader_contact(self, role: Follower) -> None:
        role.fetched = True
        role.deadline_ms = self._replica.now_ms + self._replica.configs.fetch_timeout_ms

    def _diverged(self, role: Follower, leader_end: OffsetAndEpoch) -> None:
        """Truncate the records that the leader does not have. The next fetch may truncate more."""
        replica = self._replica
        self._loading = None  # not needed: this leader has the log from here on
        point = replica.log.truncation_point(leader_end)
        if not replica.log.high_watermark <= point < replica.log.end_offset:
            # No correct leader says that committed records diverge. This response is no reason to truncate the log, nor
            # to delay an election.
            return self._back_off()
        self._note_leader_contact(role)
        self._due_ms = replica.now_ms
        promised = replica.log.promised
        replica.log.truncate_to(point)
        replica.lower_promise(promised)
        replica.history.truncate_to(point)
        replica.emit(Truncate(point))
        return None

    def _fetch_snapshot(self, snapshot: OffsetAndEpoch) -> None:
        replica = self._replica
        if snapshot.offset <= replica.log.high_watermark:
            return self._back_off()
        if self._loading is not None:
            self._wait_for_loading()
        else:
            self._snapshot = (snapshot, 0)
        return None

    def _wait_for_loading(self) -> None:
        replica = self._replica
        self._due_ms = replica.now_ms + replica.configs.fetch_timeout_ms // LOADING_FETCHES

    def _append_batches(self, response: FetchResponse) -> None:
        """Append the fetched batches, and raise the high watermark as far as this log reaches."""
        replica = self._replica
        log = replica.log
        self._loading = None  # not needed: this leader has the log from here on
        if response.batches:
            expected, epoch = log.last
            for batch in response.batches:
                if batch.base_offset != expected or not epoch <= batch.epoch <= replica.epoch:
                    return self._back_off()
                expected, epoch = batch.end_offset, batch.epoch
            replica.emit(AppendFetched(response.records, log.end_offset, expected))
            log.append_fetched(response.batches)
            for batch in response.batches:
                for offset, record in batch.controls:
                    replica.history.add(offset, record)
        hw = min(response.high_watermark, log.end_offset)
        if hw > log.high_watermark:
            log.high_watermark = hw
            replica.emit(HwAdvanced(hw))
        elif not response.batches and replica.now_ms - self._sent_ms < replica.configs.retry_backoff_ms:
            self._back_off()  # avoid a busy loop with a leader that returns empty responses without waiting
        return None

    def on_snapshot_response(self, request: FetchSnapshotRequest, response: FetchSnapshotResponse) -> None:
        replica = self._replica
        if not replica.learn(response.epoch, response.leader_id, response.leader) or not self._is_current(request):
            return None
        role = replica.role
        if not isinstance(role, Follower) or self._snapshot is None:
            return None
        snapshot, position = self._snapshot
        if response.error is not ErrorCode.NONE or response.snapshot != snapshot or response.position != position:
            self._snapshot = None  # it may have been deleted; the next fetch response identifies another
            return self._back_off()
        self._note_leader_contact(role)
        self._due_ms = replica.now_ms
        end = position + len(response.data)
        if not response.data or end > response.size:
            return self._back_off()
        replica.emit(StoreSnapshot(snapshot, position, response.data))
        self._snapshot = (snapshot, end)
        if end == response.size:
            self._snapshot, self._loading = None, snapshot
            self._wait_for_loading()
            replica.emit(LoadSnapshot(snapshot))
        return None

    def on_snapshot_loaded(self, snapshot: OffsetAndEpoch) -> None:
        """Install a loaded snapshot, unless the log has advanced meanwhile, or this node is standing for election."""
        replica = self._replica
        if snapshot != self._loading:
            return
        self._loading, self._due_ms = None, replica.now_ms
        if isinstance(replica.role, Follower | Unattached) and not replica.stopping:
            self.installing = snapshot
            promised = replica.log.promised
            replica.log.start_at(snapshot)
            replica.lower_promise(promised)
            replica.emit(InstallSnapshot(snapshot))

    def on_snapshot_installed(self) -> None:
        self.installing = None
        self._due_ms = self._replica.now_ms

    def _report_this_voter(self) -> None:
        """Send UpdateVoter if the leader's voter set lacks this node or its current addresses.

        For auto-join, send AddVoter instead.

        Static voters send UpdateVoter to every new leader, which needs all voters' directory ids to upgrade
        kraft.version.
        """
        replica = self._replica
        role = replica.role
        if replica.now_ms < self._update_due_ms or not isinstance(role, Follower) or role.leader is None:
            return
        self._update_due_ms = replica.now_ms + self._update_period_ms
        in_log = replica.history.kraft_version > 0
        registered = replica.voters.get(replica.me.id)
        if replica.me.directory_id == UNASSIGNED_DIR or not replica.endpoints:
            return
        me = Voter(replica.me, replica.endpoints)
        if replica.is_voter:
            if me != registered if in_log else not self._is_reported:
                replica.send(role.leader, UpdateVoterRequest(replica.epoch, me))
        elif in_log and replica.configs.auto_join:
            if registered is not None:  # an earlier disk of this node, which will not come back
                replica.send(role.leader, RemoveVoterRequest(registered.key))
            else:
                timeout_ms = replica.configs.request_timeout_ms
                replica.send(role.leader, AddVoterRequest(me, timeout_ms, ack_when_committed=False))

    def on_update_voter_response(self, request: UpdateVoterRequest, response: ChangeVotersResponse) -> None:
        """Note whether the leader has accepted this voter, or knows another node with the same id."""
        replica = self._replica
        if request.epoch == replica.epoch and response.error in (ErrorCode.NONE, ErrorCode.VOTER_NOT_FOUND):
            self._is_reported = response.error is ErrorCode.NONE
            replica.has_twin = not self._is_reported and replica.history.kraft_version == 0
