"""Elections: granting votes, requesting them, and what new and resigning leaders announce.

Source: KIP-595 (Vote, BeginQuorumEpoch, EndQuorumEpoch), KIP-996 (pre-vote), KIP-853 (votes by replica key).
"""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_server.raft.log_view import is_more_up_to_date
from kcli_server.raft.replica_state import ReplicaState
from kcli_server.raft.roles import Ballot, Candidate, Follower, Leader, Prospective, Resigned, Unattached
from kcli_server.raft.rpc import (
    BeginEpochRequest,
    BeginEpochResponse,
    EndEpochRequest,
    EndEpochResponse,
    VoteRequest,
    VoteResponse,
)
from kcli_server.raft.voters import RaftPeer, may_be_same_replica

GONE_JITTER = 5  # times retry_backoff_ms: the followers of a lost leader stand for election within this time


class Voting:
    def __init__(self, replica: ReplicaState) -> None:
        self._replica = replica

    def on_vote_request(self, request: VoteRequest) -> VoteResponse:
        """Handle a Vote request. A granted vote is persisted by an effect that comes before the response."""
        replica = self._replica
        # A candidate's epoch is higher than that of its log; in a pre-vote it is at least as high.
        if min(request.epoch, request.last.epoch, request.last.offset) < 0 or request.last.epoch > request.epoch - (
            not request.pre_vote
        ):
            return self._vote_response(ErrorCode.INVALID_REQUEST)
        if request.epoch < replica.epoch:
            return self._vote_response(ErrorCode.FENCED_LEADER_EPOCH)
        if not replica.is_addressed(request.voter):
            return self._vote_response(ErrorCode.INVALID_VOTER_KEY)
        if request.epoch > replica.epoch:
            replica.to_unattached(request.epoch)
        up_to_date = self._is_voter(request) and not is_more_up_to_date(replica.log.end_for_votes, request.last)
        if request.pre_vote:
            return self._vote_response(ErrorCode.NONE, up_to_date and self._would_elect())
        granted = self._may_vote_for(request, up_to_date)
        if granted and replica.state.voted is None:
            replica.to_unattached(request.epoch, request.candidate, patient=True)
        return self._vote_response(ErrorCode.NONE, granted)

    def _is_voter(self, request: VoteRequest) -> bool:
        """Return whether the candidate may be a voter.

        Always true for a dynamic quorum: this node's voter set may be stale.
        """
        return self._replica.history.kraft_version > 0 or request.candidate.id in self._replica.voters.ids

    def _would_elect(self) -> bool:
        """Return whether to grant a pre-vote: this node knows no live leader, so an election would disrupt nothing."""
        match self._replica.role:
            case Leader():
                return False
            case Follower(fetched=fetched):
                return not fetched
        return True

    def _may_vote_for(self, request: VoteRequest, up_to_date: bool) -> bool:
        replica = self._replica
        if not isinstance(replica.role, Unattached | Prospective) or replica.state.leader_id is not None:
            return False
        if replica.state.voted is not None:
            return may_be_same_replica(replica.state.voted, request.candidate)
        return up_to_date

    def _vote_response(self, error: ErrorCode, granted: bool = False) -> VoteResponse:
        replica = self._replica
        return VoteResponse(error, replica.epoch, replica.leader_id, granted, replica.leader_peer)

    def on_vote_response(self, request: VoteRequest, response: VoteResponse) -> None:
        """Count a vote, if it belongs to the current election."""
        replica = self._replica
        if not replica.learn(response.epoch, response.leader_id, response.leader):
            return
        ballot = self._ballot_of(request)
        if ballot is None or request.voter.id not in ballot.due_ms:
            return
        if response.error is not ErrorCode.NONE:
            ballot.due_ms[request.voter.id] = replica.now_ms + replica.configs.retry_backoff_ms
            return
        del ballot.due_ms[request.voter.id]
        (ballot.granted if response.granted else ballot.rejected).add(request.voter.id)
        self._count(ballot)

    def _count(self, ballot: Ballot) -> None:
        replica = self._replica
        voters = replica.voters
        if replica.has_won(ballot):
            if isinstance(replica.role, Prospective):
                replica.to_candidate()
            else:
                replica.to_leader()
        elif len(voters) - len(ballot.rejected & voters.ids) < voters.majority:
            self._on_election_lost()

    def _on_election_lost(self) -> None:
        replica = self._replica
        match replica.role:
            case Candidate(lost=False) as candidate:
                candidate.lost = True
                wait_ms = 1 + replica.jitter(replica.configs.election_backoff_max_ms)
                candidate.deadline_ms = replica.now_ms + wait_ms
            case Prospective():
                self._abandon_election()

    def _abandon_election(self) -> None:
        """Give up an election that this node would not win: follow the known leader again, or wait for a leader."""
        replica = self._replica
        if replica.state.leader_id is None:
            replica.to_unattached(replica.epoch, patient=True)
        else:
            replica.to_follower(replica.epoch, replica.state.leader_id, replica.leader_peer)

    def on_vote_failed(self, request: VoteRequest) -> None:
        ballot = self._ballot_of(request)
        if ballot is not None and request.voter.id in ballot.due_ms:
            ballot.due_ms[request.voter.id] = self._replica.now_ms + self._replica.configs.retry_backoff_ms

    def _ballot_of(self, request: VoteRequest) -> Ballot | None:
        replica = self._replica
        if request.epoch != replica.epoch:
            return None
        match replica.role:
            case Prospective(ballot=ballot) if request.pre_vote:
                return ballot
            case Candidate(ballot=ballot) if not request.pre_vote:
                return ballot
        return None

    def on_begin_epoch(self, request: BeginEpochRequest) -> BeginEpochResponse:
        """Handle a BeginQuorumEpoch request, with which a leader announces itself."""
        replica = self._replica
        error = ErrorCode.NONE
        if request.epoch < 0 or request.leader_id < 0 or request.leader_id == replica.me.id:
            error = ErrorCode.INVALID_REQUEST
        elif request.epoch < replica.epoch:
            error = ErrorCode.FENCED_LEADER_EPOCH
        elif not replica.is_addressed(request.voter):
            error = ErrorCode.INVALID_VOTER_KEY
        elif request.epoch == replica.epoch and replica.state.leader_id not in (None, request.leader_id):
            error = ErrorCode.INVALID_REQUEST  # an epoch has one leader, and this is not it
        else:
            replica.learn(request.epoch, request.leader_id, self._peer(request))
        return BeginEpochResponse(error, replica.epoch, replica.leader_id, replica.leader_peer)

    def _peer(self, request: BeginEpochRequest | EndEpochRequest) -> RaftPeer | None:
        """Return the leader's address from its request, or None, as older senders include no endpoints."""
        for endpoint in request.endpoints:
            if endpoint.name == self._replica.configs.listener or len(request.endpoints) == 1:
                return RaftPeer(request.leader_id, endpoint.host, endpoint.port)
        return None

    def on_end_epoch(self, request: EndEpochRequest) -> EndEpochResponse:
        """Handle a leader's resignation: the first successor stands for election at once, the other voters in turn."""
        replica = self._replica
        error = ErrorCode.NONE
        if request.epoch < 0 or request.leader_id < 0 or request.leader_id == replica.me.id:
            error = ErrorCode.INVALID_REQUEST
        elif request.epoch < replica.epoch:
            error = ErrorCode.FENCED_LEADER_EPOCH
        elif request.epoch == replica.epoch and replica.state.leader_id not in (None, request.leader_id):
            error = ErrorCode.INVALID_REQUEST
        else:
            replica.learn(request.epoch, request.leader_id, self._peer(request))
            if isinstance(replica.role, Follower):
                replica.role.fetched = False  # that leader is no longer a reason to reject a pre-vote
                replica.role.deadline_ms = min(replica.role.deadline_ms, replica.now_ms + self._rank_ms(request))
        return EndEpochResponse(error, replica.epoch, replica.leader_id, replica.leader_peer)

    def on_connection_refused(self, peer: RaftPeer) -> None:
        """Shorten the fetch timeout if the leader refuses connections.

        A leader that restarts has resigned, and a leader that is only slow does not refuse connections. A wrong guess
        costs a pre-vote, or one request for an observer, which looks for the next leader at once.
        """
        replica = self._replica
        role = replica.role
        if isinstance(role, Follower) and role.leader == peer:
            role.fetched = False
            wait_ms = replica.jitter(GONE_JITTER * replica.configs.retry_backoff_ms) if replica.is_electable else 0
            role.deadline_ms = min(role.deadline_ms, replica.now_ms + wait_ms)

    def _rank_ms(self, request: EndEpochRequest) -> int:
        """Return this node's election delay by its rank among the successors: 0 for the first, then doubling."""
        configs = self._replica.configs
        names = [successor.id for successor in request.successors]
        rank = names.index(self._replica.me.id) if self._replica.me.id in names else len(names)
        if rank == 0:
            return 0
        longest = configs.election_backoff_max_ms
        return min(longest, configs.retry_backoff_ms << rank) + self._replica.jitter(configs.retry_backoff_ms)

    def run_due_work(self) -> None:
        """Handle the expired timers of Raft elections.

        This node may stand for election, resend requests to voters that have not responded, or enter the next epoch.
        """
        replica = self._replica
        deadline = replica.role.deadline_ms if not isinstance(replica.role, Leader) else None
        if deadline is not None and replica.now_ms >= deadline:
            self._timed_out()
        match replica.role:
            case Prospective(ballot=ballot) | Candidate(ballot=ballot, lost=False):
                self._request_votes(ballot)
            case Resigned() as resigned:
                self._announce_end(resigned)

    def _timed_out(self) -> None:
        replica = self._replica
        if replica.stopping:
            replica.role = Unattached(None)
            return
        match replica.role:
            case Resigned():
                # Enter the next epoch, because a previous leader must not vote in its own epoch.
                replica.to_unattached(RaftEpoch(replica.epoch + 1))
            case Unattached() as unattached if not replica.is_electable:
                unattached.deadline_ms = None
            case Follower() if not replica.is_electable:
                pass  # an observer looks for the leader elsewhere, see Following
            case Prospective() if replica.is_electable:
                self._abandon_election()
            case _ if replica.is_electable:
                replica.to_prospective()
            case _:
                self._abandon_election()

    def _request_votes(self, ballot: Ballot) -> None:
        replica = self._replica
        for node, due in ballot.due_ms.items():
            if replica.now_ms < due:
                continue
            ballot.due_ms[node] = replica.now_ms + replica.configs.request_timeout_ms
            peer, voter = replica.voter_peer(node), replica.voters.get(node)
            if peer is not None and voter is not None:
                pre_vote = isinstance(replica.role, Prospective)
                replica.send(peer, VoteRequest(replica.epoch, replica.me, voter.key, replica.log.last, pre_vote))

    def _announce_end(self, resigned: Resigned) -> None:
        replica = self._replica
        for node, due in resigned.due_ms.items():
            if replica.now_ms < due:
                continue
            resigned.due_ms[node] = replica.now_ms + replica.configs.request_timeout_ms
            peer = replica.voter_peer(node)
            if peer is not None:
                request = EndEpochRequest(replica.epoch, replica.me.id, resigned.successors, replica.endpoints)
                replica.send(peer, request)

    def on_end_epoch_response(self, peer: NodeId, response: EndEpochResponse) -> None:
        replica = self._replica
        if replica.learn(response.epoch, response.leader_id, response.leader) and isinstance(replica.role, Resigned):
            replica.role.due_ms.pop(peer, None)

    def deadline_ms(self) -> int | None:
        """Return when `run_due_work` next has something to do, or None."""
        role = self._replica.role
        match role:
            case Leader():
                return None
            case Prospective(deadline, ballot) | Candidate(deadline, ballot, False):
                return min(deadline, *ballot.due_ms.values(), deadline)
            case Resigned(deadline_ms=deadline, due_ms=due) if deadline is not None:
                return min(deadline, *due.values(), deadline)
            case Follower(deadline_ms=deadline) if not self._replica.is_electable:
                return None
        return role.deadline_ms
