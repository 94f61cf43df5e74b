"""The leader's view of one partition: which replicas are in sync, and how much is committed.

Pure. The time is passed as `now_ms` (monotonic), and every consequence is returned as an Effect; the shell
(`kcli_server/broker/partitions/partition.py`) has the log, the waiting requests and the network.

LEO is the offset of the next record; HW the offset below which every record is committed. The maximal ISR is the
committed ISR plus a replica whose expansion is in flight: the HW waits for it, because the controller may already count
it. The HW does not move while the ISR is smaller than min.insync.replicas, or than the number of replicas if that is
less.

A replica may join the ISR once it has all committed records and all records of earlier leaders, if its broker is
eligible: it is neither fenced nor stopping, and fetches with the broker epoch that the metadata has. The proposal
includes that epoch, so that the controller does not accept a broker that has restarted since, perhaps with fewer
records.

Source: KIP-101 (epochs), KIP-497 (AlterPartition), KIP-841 (which brokers may join), KIP-903 (broker epochs), KIP-107
(log starts), KIP-966 (the HW waits for min.insync.replicas), KIP-392 (fetching from followers).
"""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Protocol

from kcli_protocol.ids import LeaderEpoch, NodeId
from kcli_protocol.values import value_class
from kcli_server.replication.replica_selector import Readable


@value_class
class HwAdvanced:
    """Records below `hw` are committed: complete produce requests, and wake waiting fetches."""

    hw: int


@value_class
class ProposeIsr:
    """An instruction to propose a new ISR to the controller with AlterPartition.

    The outcome is reported by calling `registered` or `proposal_rejected`.
    """

    isr: frozenset[NodeId]
    partition_epoch: int


Effect = HwAdvanced | ProposeIsr


class SessionActivity(Protocol):
    """The fetch session of a follower, and when it was last used."""

    used_ms: int


@dataclass(slots=True)
class _Follower:
    """The leader's record of one follower's replication progress.

    `rests_in` is set while the follower is caught up and idle: it is the fetch session whose requests omit the
    partition.
    """

    leo: int = 0
    fetched_ms: int = 0
    leader_leo_at_fetch: int = 0
    caught_up_ms: int = 0
    broker_epoch: int = -1
    log_start_offset: int = -1
    rests_in: SessionActivity | None = None

    def end_rest(self) -> None:
        if self.rests_in is not None:
            self.caught_up_ms = self.fetched_ms = max(self.fetched_ms, self.rests_in.used_ms)
            self.rests_in = None


class PartitionLeader:
    """The leader's state machine for one partition in one leader epoch: it tracks the ISR and the high watermark.

    Its methods never await.
    """

    def __init__(
        self,
        node: NodeId,
        epoch: LeaderEpoch,
        replicas: Collection[NodeId],
        isr: frozenset[NodeId],
        *,
        leo: int,
        hw: int,
        partition_epoch: int,
        min_isr: int,
        max_lag_ms: int,
        now_ms: int,
    ) -> None:
        assert node in isr
        assert 0 <= hw <= leo
        self.node = node
        self.epoch = epoch
        self.isr = isr
        self.leo = leo
        self.hw = hw
        self.partition_epoch = partition_epoch
        self.epoch_start = leo
        self._wanted_min_isr = min_isr
        self.max_lag_ms = max_lag_ms
        self._proposed: frozenset[NodeId] | None = None
        self._sent = False  # an unsent proposal can still be extended
        self._followers = {r: _Follower(caught_up_ms=now_ms if r in isr else 0) for r in replicas if r != node}
        self._update_isr_state()

    def _update_isr_state(self) -> None:
        """Recompute the cached maximal ISR and min-ISR flag, which every append and fetch reads.

        Call it after each change of the replicas, the ISR or the proposed ISR.
        """
        self.maximal_isr = self.isr if self._proposed is None else self.isr | self._proposed
        self.below_min_isr = len(self.isr) < self.min_isr
        self._awaited = [follower for replica, follower in self._followers.items() if replica in self.maximal_isr]

    @property
    def replicas(self) -> int:
        """The number of replicas, including the leader."""
        return len(self._followers) + 1

    @property
    def min_isr(self) -> int:
        """min.insync.replicas, or the number of replicas if that is smaller."""
        return min(self._wanted_min_isr, self.replicas)

    @property
    def caught_up(self) -> bool:
        """Return whether the high watermark has reached the start of this leader epoch.

        The high watermark then covers earlier leaders' commits (KIP-207).
        """
        return self.hw >= self.epoch_start

    def appended(self, leo: int) -> tuple[HwAdvanced, ...]:
        """Record that the local log now ends at `leo`, and advance the high watermark if possible."""
        assert leo >= self.leo
        self.leo = leo
        return self._advance_hw()

    def fetched(
        self,
        replica: NodeId,
        offset: int,
        now_ms: int,
        log_start_offset: int = -1,
        broker_epoch: int = -1,
        eligible: bool = True,
    ) -> tuple[Effect, ...]:
        """Record a follower's fetch from `offset`, which confirms all earlier records. Non-replicas are ignored.

        broker_epoch  the broker epoch in the request; -1 if it has none
        eligible      whether the metadata allows its broker to be in an ISR
        """
        f = self._followers.get(replica)
        if f is None or not self.is_current_replica(replica, broker_epoch):
            return ()
        if f.rests_in is not None:
            f.end_rest()
        if broker_epoch > f.broker_epoch:
            f.broker_epoch = broker_epoch
        f.log_start_offset = log_start_offset
        if offset >= self.leo:
            f.caught_up_ms = now_ms
        elif offset >= f.leader_leo_at_fetch:
            f.caught_up_ms = max(f.caught_up_ms, f.fetched_ms)
        f.leo = offset if offset < self.leo else self.leo
        f.fetched_ms = now_ms
        f.leader_leo_at_fetch = self.leo
        if eligible and replica not in self.maximal_isr and offset >= max(self.hw, self.epoch_start):
            f.caught_up_ms = now_ms  # it joins as a replica that keeps up, and is not dropped at the next tick
            return self._propose_with(replica) + self._advance_hw()
        return self._advance_hw()

    def start_rest(self, replica: NodeId, session: SessionActivity) -> bool:
        """Mark a fully caught-up follower as idle in its fetch session, and return whether that was possible.

        Call this after `fetched`. A follower outside the ISR can become idle only while an AlterPartition request is in
        flight, even for another replica. Until `end_rest`, every fetch in the session counts as a fetch of this
        partition.
        """
        follower = self._followers[replica]
        if not follower.leo == self.hw == self.leo or not (self._sent or replica in self.maximal_isr):
            return False
        follower.rests_in = session
        return True

    def end_rest(self, replica: NodeId) -> None:
        """End a follower's idle state, before a change that the follower must learn of."""
        follower = self._followers.get(replica)
        if follower is not None:
            follower.end_rest()

    @property
    def followers_have_all(self) -> bool:
        """Return whether all followers in the ISR have replicated up to the leader's log end offset.

        If so, `ticked` has nothing to do until the log grows.
        """
        return all(f.leo == self.leo for r, f in self._followers.items() if r in self.isr)

    def ticked(self, now_ms: int) -> tuple[Effect, ...]:
        """Propose to drop followers that have lagged longer than replica.lag.time.max.ms."""
        stuck = {
            r
            for r, f in self._followers.items()
            if r in self.isr and f.leo != self.leo and now_ms - f.caught_up_ms > self.max_lag_ms
        }
        return self._propose(self.isr - stuck) if stuck else ()

    def registered(
        self, replicas: Collection[NodeId], isr: frozenset[NodeId], partition_epoch: int, now_ms: int
    ) -> tuple[Effect, ...]:
        """Apply the replicas and ISR that the controller committed. A partition epoch that is not newer is ignored."""
        if partition_epoch <= self.partition_epoch:
            return ()
        previous = self._followers
        self._followers = {r: previous.get(r) or _Follower(caught_up_ms=now_ms) for r in replicas if r != self.node}
        self.isr = isr
        self.partition_epoch = partition_epoch
        self._proposed = None
        self._sent = False
        self._update_isr_state()
        return self._advance_hw()

    def recovering(self) -> tuple[Effect, ...]:
        """After an unclean election, propose the current ISR to tell the controller that recovery is done (KIP-704)."""
        return self._propose(self.isr)

    def proposal_sent(self) -> None:
        """Mark the ISR proposal as sent. Further replicas can join only with the next proposal."""
        self._sent = self._proposed is not None

    def proposal_rejected(self) -> tuple[Effect, ...]:
        """Discard the ISR proposal, which the controller definitely did not commit.

        A lost response is not a rejection.
        """
        self._proposed = None
        self._sent = False
        self._update_isr_state()
        return self._advance_hw()

    def min_isr_set(self, min_isr: int) -> tuple[Effect, ...]:
        self._wanted_min_isr = min_isr
        self._update_isr_state()
        return self._advance_hw()

    def readable_followers(self, offset: int, now_ms: int) -> list[Readable]:
        """Return the in-sync followers that can serve a consumer's fetch from `offset`."""
        return [
            Readable(replica, f.leo, now_ms - (f.caught_up_ms if f.rests_in is None else f.rests_in.used_ms))
            for replica, f in self._followers.items()
            if replica in self.isr and 0 <= f.log_start_offset <= offset <= f.leo
        ]

    def is_current_replica(self, replica: NodeId, broker_epoch: int = -1) -> bool:
        """Return whether the node is a follower, and `broker_epoch` is not older than that of its last fetch."""
        follower = self._followers.get(replica)
        return follower is not None and (broker_epoch == -1 or broker_epoch >= follower.broker_epoch)

    def broker_epoch(self, replica: NodeId) -> int:
        """The broker epoch of the replica's last fetch; -1 if it has not fetched."""
        follower = self._followers.get(replica)
        return -1 if follower is None else follower.broker_epoch

    @property
    def log_starts(self) -> dict[NodeId, int]:
        """Where each follower's log begins, as of its last fetch; -1 if it has not fetched."""
        return {replica: follower.log_start_offset for replica, follower in self._followers.items()}

    def _propose_with(self, replica: NodeId) -> tuple[Effect, ...]:
        """Propose adding `replica` to the ISR.

        The replica is merged into any unsent proposal, because each ISR change is propagated to every node.
        """
        if self._sent:
            return ()
        self._proposed = (self._proposed or self.isr) | {replica}
        self._update_isr_state()
        return (ProposeIsr(self._proposed, self.partition_epoch),)

    def _propose(self, isr: frozenset[NodeId]) -> tuple[Effect, ...]:
        if self._proposed is not None:  # one proposal in flight at a time
            return ()
        self._proposed = isr
        self._update_isr_state()
        return (ProposeIsr(isr, self.partition_epoch),)

    def _advance_hw(self) -> tuple[HwAdvanced, ...]:
        hw = self.leo
        for follower in self._awaited:
            if follower.leo < hw:
                hw = follower.leo
        if hw <= self.hw or self.below_min_isr:
            return ()
        self.hw = hw
        return (HwAdvanced(hw),)
