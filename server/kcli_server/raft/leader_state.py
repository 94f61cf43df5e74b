"""The state of a leader in one epoch: the progress of each replica, what is committed, and who is active.

Pure bookkeeping: `RaftNode` decides what to do about it. Source: KIP-595 (high watermark), KIP-853 (a leader outside
the voter set counts without itself), KAFKA-15489 (check quorum).
"""

from collections.abc import Iterator
from dataclasses import dataclass

from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_server.raft.raft_configs import RaftConfig
from kcli_server.raft.rpc import ReplicaProgress
from kcli_server.raft.voters import ReplicaKey, Voter, VoterSet, may_be_same_replica

OBSERVER_SESSION_MS = 300_000  # an observer that has not fetched for this long is forgotten
MAX_OBSERVERS = 10_000


@dataclass(slots=True)
class _Progress:
    """The replication progress of one replica, as the leader sees it.

    `offset` is -1 until it has fetched in this epoch. `key` is as the replica itself reports it.
    """

    key: ReplicaKey
    offset: int = -1
    end_at_fetch: int = -1
    fetched_ms: int | None = None
    caught_up_ms: int | None = None
    active_ms: int = 0
    begin_due_ms: int = 0


class LeaderState:
    def __init__(self, me: ReplicaKey, epoch: RaftEpoch, start_offset: int, config: RaftConfig, now_ms: int) -> None:
        self.me, self.epoch, self.start_offset = me, epoch, start_offset
        self._config, self._since_ms = config, now_ms
        self._voters: dict[NodeId, _Progress] = {}
        self._observers: dict[ReplicaKey, _Progress] = {}

    def other_voters(self, voters: VoterSet) -> Iterator[tuple[Voter, _Progress]]:
        """Every voter except this node, with its progress."""
        for voter in voters.voters:
            if voter.key.id != self.me.id:
                yield voter, self._voter(voter)

    def _voter(self, voter: Voter) -> _Progress:
        progress = self._voters.get(voter.key.id)
        if progress is None:
            progress = self._observers.pop(voter.key, None) or _Progress(voter.key)
            progress.active_ms = max(progress.active_ms, self._since_ms)
            self._voters[voter.key.id] = progress
        return progress

    def voters_changed(self, voters: VoterSet) -> None:
        """Turn replicas that are no longer in `voters` into observers."""
        for progress in [progress for progress in self._voters.values() if progress.key not in voters]:
            del self._voters[progress.key.id]
            self._observers[progress.key] = progress

    def _of(self, replica: ReplicaKey, voters: VoterSet, now_ms: int) -> _Progress | None:
        voter = voters.get(replica.id)
        if voter is not None and replica in voters:
            progress = self._voter(voter)
            if not self._is_twin(progress, replica, now_ms):
                return progress
        if replica not in self._observers:
            self._forget_observers(now_ms)
            if len(self._observers) >= MAX_OBSERVERS:
                return None
            self._observers[replica] = _Progress(replica)
        return self._observers[replica]

    def _is_twin(self, progress: _Progress, replica: ReplicaKey, now_ms: int) -> bool:
        """Return whether `replica` duplicates the node id of an active voter, but has another directory id.

        Static voters are configured without directory ids, so the first node to fetch counts as the voter until it has
        been silent for the check quorum timeout. The duplicate may only fetch as an observer, since the real voter may
        lack records that the duplicate has.
        """
        if may_be_same_replica(progress.key, replica) or progress.fetched_ms is None:
            return False
        return now_ms - progress.active_ms <= self._config.check_quorum_timeout_ms

    def has_twin(self, replica: ReplicaKey, voters: VoterSet, now_ms: int) -> bool:
        """Return whether an active voter has the id of `replica`, but is a different node."""
        voter = voters.get(replica.id)
        return voter is not None and replica.id != self.me.id and self._is_twin(self._voter(voter), replica, now_ms)

    def _forget_observers(self, now_ms: int) -> None:
        expired = [key for key, o in self._observers.items() if now_ms - o.active_ms > OBSERVER_SESSION_MS]
        for key in expired:
            del self._observers[key]

    def on_contact(self, replica: ReplicaKey, voters: VoterSet, now_ms: int) -> None:
        """Note that a replica sent a request in this epoch, so it is alive and knows its leader."""
        if replica.id < 0 or replica.id == self.me.id:
            return
        progress = self._of(replica, voters, now_ms)
        if progress is not None:
            progress.active_ms, progress.key = now_ms, replica
            progress.begin_due_ms = now_ms + self._config.begin_epoch_timeout_ms

    def on_fetch(self, replica: ReplicaKey, voters: VoterSet, offset: int, end_offset: int, now_ms: int) -> None:
        """Record that a replica has durably stored everything below `offset`.

        `end_offset` is where the leader's log ends at that time.
        """
        if replica.id < 0 or replica.id == self.me.id:
            return
        progress = self._of(replica, voters, now_ms)
        if progress is None:
            return
        if offset >= end_offset:
            progress.caught_up_ms = now_ms
        elif progress.fetched_ms is not None and offset >= progress.end_at_fetch:
            progress.caught_up_ms = max(progress.caught_up_ms or 0, progress.fetched_ms)
        progress.offset, progress.fetched_ms, progress.end_at_fetch = offset, now_ms, end_offset

    def committed_offset(self, voters: VoterSet, flushed: int) -> int:
        """Return the offset up to which a majority of voters has the log, or -1 if that precedes this epoch.

        Records of older epochs are not committed by counting replicas: another leader may still replace them. They are
        committed once a later record of this epoch is (Raft, section 5.4.2).
        """
        offsets = [progress.offset for _, progress in self.other_voters(voters)]
        if self.me in voters:
            offsets.append(flushed)
        offset = sorted(offsets, reverse=True)[voters.majority - 1]
        return offset if offset > self.start_offset else -1

    def resign_at_ms(self, voters: VoterSet) -> int | None:
        """Return the time at which this leader must resign unless a majority of voters fetches before then.

        Return None if this node alone is a majority.
        """
        needed = voters.majority - (self.me in voters)
        if needed <= 0:
            return None
        times = sorted((progress.active_ms for _, progress in self.other_voters(voters)), reverse=True)
        return times[needed - 1] + self._config.check_quorum_timeout_ms

    def successors(self, voters: VoterSet) -> tuple[ReplicaKey, ...]:
        """The other voters, the most advanced first."""
        ranked = sorted(self.other_voters(voters), key=lambda pair: (-pair[1].offset, pair[0].key.id))
        return tuple(voter.key for voter, _ in ranked)

    def is_caught_up(self, replica: ReplicaKey, end_offset: int, now_ms: int) -> bool:
        """Return whether an observer is caught up, or recently was, so that as a voter it would not delay commits."""
        progress = self._observers.get(replica)
        if progress is None or progress.caught_up_ms is None:
            return False
        return progress.offset >= end_offset or now_ms - progress.caught_up_ms <= self._config.fetch_timeout_ms

    def progress(
        self, voters: VoterSet, end_offset: int, now_ms: int
    ) -> tuple[tuple[ReplicaProgress, ...], tuple[ReplicaProgress, ...]]:
        """Return the replication progress of the voters and of the observers, sorted by id, for DescribeQuorum."""
        me = ReplicaProgress(self.me.id, self.me.directory_id, end_offset, now_ms, now_ms)
        voter_progress = [_replica_progress(progress) for _, progress in self.other_voters(voters)]
        if self.me in voters:
            voter_progress.append(me)
        self._forget_observers(now_ms)
        observers = [_replica_progress(progress) for key, progress in self._observers.items() if key not in voters]
        if self.me not in voters:
            observers.append(me)
        return tuple(sorted(voter_progress)), tuple(sorted(observers))


def _replica_progress(progress: _Progress) -> ReplicaProgress:
    return ReplicaProgress(*progress.key, progress.offset, progress.fetched_ms, progress.caught_up_ms)
