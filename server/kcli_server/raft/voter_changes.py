"""Changes of the voter set: adding, removing and updating one voter at a time, by a record in the log.

The leader makes one change at a time: a change waits until the previous change's record is committed, as well as a
record of the leader's own epoch. A voter set is valid from its append on, for elections and for the high watermark.
Source: KIP-853; Ongaro's dissertation, chapter 4, with the fix of 2015 (commit an entry of the current epoch first).
"""

from dataclasses import dataclass, replace

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import UNASSIGNED_DIR, NodeId, uuid_text
from kcli_protocol.records.control import KRaftVersion
from kcli_server.raft.effects import Respond
from kcli_server.raft.events import Token
from kcli_server.raft.leading import Leading
from kcli_server.raft.replica_state import ReplicaState
from kcli_server.raft.roles import Leader
from kcli_server.raft.rpc import (
    AddVoterRequest,
    ChangeVotersResponse,
    RemoveVoterRequest,
    SupportRequest,
    SupportResponse,
    UpdateVoterRequest,
)
from kcli_server.raft.voters import ReplicaKey, Voter, VoterSet


@dataclass(slots=True)
class _PendingChange:
    """The voter change in progress.

    offset     the offset of its VotersRecord, once that is written
    supported  whether the new voter has confirmed that it supports the cluster's kraft.version
    """

    token: Token
    deadline_ms: int
    voter: Voter | None = None
    ack_when_committed: bool = True
    supported: bool = False
    offset: int | None = None


class VoterChanges:
    def __init__(self, replica: ReplicaState, leading: Leading) -> None:
        self._replica, self._leading = replica, leading
        self._pending: _PendingChange | None = None
        self._reported: dict[NodeId, Voter] = {}  # what configured voters reported about themselves to this leader

    def add(self, token: Token, request: AddVoterRequest) -> None:
        """Add a voter once it is known to support the kraft.version and has caught up with the log."""
        replica = self._replica
        voter, listener = request.voter, replica.configs.listener
        peer = voter.peer(listener)
        error, message = self._rejection("adding", voter.key)
        if error is ErrorCode.NONE and peer is None:
            addresses = [f"{name}://{host}:{port}" for name, host, port in voter.endpoints]
            error = ErrorCode.INVALID_REQUEST
            message = f"Add voter request didn't include the endpoint ({addresses}) for the default listener {listener}"
        elif error is ErrorCode.NONE and voter.key.id in replica.voters.ids:
            error = ErrorCode.DUPLICATE_VOTER
            message = f"The voter id for {_key(voter.key)} is already part of the set of voters {_keys(replica)}."
        if error is not ErrorCode.NONE or peer is None:
            self._respond(token, error, message)
            return
        self._pending = _PendingChange(token, replica.now_ms + request.timeout_ms, voter, request.ack_when_committed)
        replica.send(peer, SupportRequest(voter.key))

    def on_support_response(self, request: SupportRequest, response: SupportResponse) -> None:
        pending, version = self._pending, self._replica.history.kraft_version
        if pending is None or pending.voter is None or pending.voter.key != request.voter or pending.supported:
            return
        if response.error is not ErrorCode.NONE:
            self._finish(
                ErrorCode.REQUEST_TIMED_OUT,
                f"Aborted add voter operation for since API_VERSIONS returned an error {response.error.name}",
            )
        elif not response.min_kraft_version <= version <= response.max_kraft_version:
            levels = f"{response.min_kraft_version}-{response.max_kraft_version}"
            self._finish(
                ErrorCode.INVALID_REQUEST,
                f"Aborted add voter operation for {_key(pending.voter.key)} since the kraft.version range {levels} "
                f"doesn't support the finalized version {version}",
            )
        else:
            key, endpoints = pending.voter.key, pending.voter.endpoints
            pending.voter = Voter(key, endpoints, response.min_kraft_version, response.max_kraft_version)
            pending.supported = True

    def on_support_failed(self, request: SupportRequest) -> None:
        pending = self._pending
        if pending is not None and pending.voter is not None and pending.voter.key == request.voter:
            self._finish(
                ErrorCode.REQUEST_TIMED_OUT, f"New voter {_key(pending.voter.key)} is not ready to receive requests"
            )

    def remove(self, token: Token, request: RemoveVoterRequest) -> None:
        """Remove a voter. A leader that removes itself leads until that is committed, without counting itself."""
        replica = self._replica
        error, message = self._rejection("removing", request.voter)
        if error is ErrorCode.NONE:
            voter = replica.voters.get(request.voter.id)
            if voter is None or voter.key != request.voter:
                error, message = (
                    ErrorCode.VOTER_NOT_FOUND,
                    f"Cannot remove voter {_key(request.voter)} from the set of voters {_keys(replica)}",
                )
            elif len(replica.voters) == 1:
                error, message = ErrorCode.INVALID_REQUEST, "Cannot remove the last voter."
        if error is not ErrorCode.NONE:
            self._respond(token, error, message)
            return
        self._pending = _PendingChange(token, replica.now_ms + replica.configs.request_timeout_ms)
        self._append(self._pending, replica.voters.without(request.voter.id))

    def update(self, token: Token, request: UpdateVoterRequest) -> None:
        """Change a voter's endpoints or supported versions. Responds once the record is in the leader's log."""
        replica = self._replica
        voter, version = request.voter, replica.history.kraft_version
        error, message = self._leading.rejection(request.epoch), None
        if error is ErrorCode.NONE and not self._is_free(version > 0):
            error = ErrorCode.REQUEST_TIMED_OUT
        elif error is ErrorCode.NONE and (voter.key not in replica.voters or self._has_twin(voter.key)):
            error = ErrorCode.VOTER_NOT_FOUND
        elif error is ErrorCode.NONE and (
            not voter.min_kraft_version <= version <= voter.max_kraft_version
            or voter.peer(replica.configs.listener) is None
        ):
            error = ErrorCode.INVALID_REQUEST
        if error is ErrorCode.NONE:
            if version > 0:
                self._append_voters(replica.voters.with_voter(voter))
            else:
                configured = replica.voters.get(voter.key.id)
                assert configured is not None
                self._reported[voter.key.id] = voter
                replica.history.replace_static(replica.voters.with_voter(replace(voter, key=configured.key)))
        self._respond(token, error, message)

    def _has_twin(self, key: ReplicaKey) -> bool:
        """Return whether a node other than `key` already acts as the static quorum's voter with the same node id."""
        replica = self._replica
        if not isinstance(replica.role, Leader) or replica.history.kraft_version > 0:
            return False
        return key.id == replica.me.id or replica.role.leader_state.has_twin(key, replica.voters, replica.now_ms)

    def upgrade_rejection(self, version: int) -> str | None:
        """Return why this leader cannot upgrade kraft.version to `version`, or None if it can."""
        replica = self._replica
        current_version = replica.history.kraft_version
        if self._leading.rejection(replica.epoch) is not ErrorCode.NONE:
            return "Upgrade kraft version failed because the replica is not the current leader"
        if not self._is_free(True):
            return f"Invalid concurrent upgrade of kraft.version from version {current_version} to {version}"
        # A voter that has not reported its directory to this leader may run an older release that never does.
        supports = [
            voter.key.directory_id != UNASSIGNED_DIR and voter.min_kraft_version <= version <= voter.max_kraft_version
            for voter in self._reported_voters().voters
        ]
        if not all(supports):
            return f"Invalid upgrade of kraft.version to {version} because not all of the voters support it"
        return None

    def upgrade(self, version: int) -> None:
        """Upgrade kraft.version by writing the voters to the log. The caller has checked `upgrade_rejection`."""
        assert self.upgrade_rejection(version) is None
        replica = self._replica
        assert isinstance(replica.role, Leader)
        replica.append_control(KRaftVersion(version), self._reported_voters().record())
        replica.role.leader_state.voters_changed(replica.voters)
        self._leading.advance_high_watermark()

    def _reported_voters(self) -> VoterSet:
        """Return the voter set with the directory ids and endpoints that the voters have reported to this leader.

        Until these details are in the log, voters are identified by node id only.
        """
        replica = self._replica
        reported = {**self._reported, replica.me.id: Voter(replica.me, replica.endpoints)}
        return VoterSet(reported.get(voter.key.id, voter) for voter in replica.voters.voters)

    def _rejection(self, doing: str, voter: ReplicaKey) -> tuple[ErrorCode, str | None]:
        """Return the error code and message for why a voter cannot be added or removed now, or NONE if it can."""
        replica = self._replica
        error = self._leading.rejection(replica.epoch)
        if error is not ErrorCode.NONE:
            return error, None
        if voter.id < 0 or voter.directory_id == UNASSIGNED_DIR:
            what = {"adding": "Add", "removing": "Remove"}[doing]
            return ErrorCode.INVALID_REQUEST, f"{what} voter request didn't include a valid voter"
        version = replica.history.kraft_version
        if version < 1:
            return (
                ErrorCode.UNSUPPORTED_VERSION,
                f"Cluster doesn't support {doing} voter because the kraft.version feature is {version}",
            )
        if not self._is_free(True):
            return (
                ErrorCode.REQUEST_TIMED_OUT,
                "Request timed out waiting for leader to handle previous voter change request",
            )
        return ErrorCode.NONE, None

    def _is_free(self, in_log: bool) -> bool:
        """Return whether a new voter set change may start.

        No other change may be pending, and the latest voter set and a record of the current epoch must be committed.
        """
        role, hw = self._replica.role, self._replica.log.high_watermark
        if not isinstance(role, Leader) or not in_log:
            return True
        committed = self._replica.history.latest_offset < hw and role.leader_state.start_offset < hw
        return self._pending is None and committed

    def run_due_work(self) -> None:
        """Advance the pending voter change: append it when ready, respond when committed, or abort it on timeout."""
        replica, pending = self._replica, self._pending
        if pending is None or not isinstance(replica.role, Leader):
            return
        if pending.offset is not None and replica.log.high_watermark > pending.offset:
            self._finish(ErrorCode.NONE)
        elif replica.now_ms >= pending.deadline_ms:
            # A record that is in the log stays there, and may still be committed.
            is_lagging = pending.offset is None and pending.voter is not None
            self._finish(
                ErrorCode.REQUEST_TIMED_OUT,
                f"Aborted add voter operation for {_key(pending.voter.key)} since it is lagging behind"
                if is_lagging and pending.voter is not None
                else "The change of the voters was not finished in time.",
            )
        elif pending.offset is None and pending.supported and _is_ready(replica, pending.voter):
            assert pending.voter is not None
            self._append(pending, replica.voters.with_voter(pending.voter))
            if not pending.ack_when_committed:
                self._finish(ErrorCode.NONE)

    def _append(self, pending: _PendingChange, voters: VoterSet) -> None:
        pending.offset = self._append_voters(voters)

    def _append_voters(self, voters: VoterSet) -> int:
        replica = self._replica
        assert isinstance(replica.role, Leader)
        offset = replica.append_control(voters.record())
        replica.role.leader_state.voters_changed(replica.voters)
        self._leading.advance_high_watermark()
        return offset

    def resign_if_removed(self) -> None:
        """Resign once a voter set without this node is committed."""
        replica = self._replica
        committed = replica.history.latest_offset < replica.log.high_watermark
        if isinstance(replica.role, Leader) and not replica.is_voter and committed:
            replica.to_resigned()

    def on_resign(self) -> None:
        """Fail the pending voter change after losing the leadership. Only the next leader knows its outcome."""
        self._reported.clear()
        self._finish(ErrorCode.NOT_LEADER_OR_FOLLOWER)

    def deadline_ms(self) -> int | None:
        return None if self._pending is None else self._pending.deadline_ms

    def _finish(self, error: ErrorCode, message: str | None = None) -> None:
        pending, self._pending = self._pending, None
        if pending is not None:
            self._respond(pending.token, error, message)

    def _respond(self, token: Token, error: ErrorCode, message: str | None) -> None:
        replica = self._replica
        status = (replica.epoch, replica.leader_id, replica.leader_peer)
        replica.emit(Respond(token, ChangeVotersResponse(error, message, *status)))


def _is_ready(replica: ReplicaState, voter: Voter | None) -> bool:
    """Return whether the new voter has caught up with the log, so that the majority does not have to wait for it."""
    role = replica.role
    if voter is None or not isinstance(role, Leader):
        return False
    return role.leader_state.is_caught_up(voter.key, replica.log.end_offset, replica.now_ms)


def _key(key: ReplicaKey) -> str:
    directory = "<undefined>" if key.directory_id == UNASSIGNED_DIR else uuid_text(key.directory_id)
    return f"ReplicaKey(id={key.id}, directoryId={directory})"


def _keys(replica: ReplicaState) -> str:
    return f"[{', '.join(_key(voter.key) for voter in replica.voters.voters)}]"
