"""One partition on this broker: its log, its role as leader or follower, and the requests that wait for it.

`replication.partition_leader` and `replication.partition_follower` decide; this class appends, informs them, and
carries out their effects. A fetcher supplies the replicas that follow. Consumers may read from a follower; everything
else is for the leader.

Appends take two steps, so that all requests of one socket read share one write: `stage` checks and accepts a batch,
`write` writes everything staged and advances the high watermark. Nothing awaits between the two.

Every method that serves a client raises Rejected: KAFKA_STORAGE_ERROR (the log failed), FENCED_LEADER_EPOCH and
UNKNOWN_LEADER_EPOCH (the client's epoch is older, or newer), NOT_LEADER_OR_FOLLOWER.

Source: KIP-101, KIP-279, KIP-320 (epochs), KIP-392, KIP-497, KIP-966.
"""

import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import assert_never, cast
from uuid import UUID

from kcli_protocol.buffers import Buffer, Piece
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, LeaderEpoch, NodeId
from kcli_protocol.messages.fetch import PartitionData
from kcli_server.broker.broker_topic_stats import BrokerTopicMetrics
from kcli_server.broker.partitions.purgatory import FetchWaiter, OffsetWaiters
from kcli_server.broker.staged_writes import StagedWrites
from kcli_server.log.appendable_log import Appended
from kcli_server.log.batch_examination import ExamineBatch, ExaminedBatch
from kcli_server.log.partition_log import AppendOrigin, LogSlice, PartitionLog, StorageFailed
from kcli_server.metadata.image import RECOVERING
from kcli_server.metadata.image import Partition as Registration
from kcli_server.ports import Clock
from kcli_server.replication import partition_follower, partition_leader
from kcli_server.replication.fetch_sessions import IdleState, SessionPartition
from kcli_server.replication.partition_follower import BackOff, Locate, PartitionFollower, Position
from kcli_server.replication.partition_leader import HwAdvanced, PartitionLeader, ProposeIsr

ANY_EPOCH = -1
NO_EPOCH = LeaderEpoch(-1)
TO_HW = -1  # DeleteRecords: up to the high watermark


@dataclass(slots=True)
class PartitionHost:
    """What the partitions of a broker share.

    propose_isr  sends AlterPartition; the result comes as metadata through `become`, or through `proposal_rejected`
    log_failed   called when a log fails; the broker takes its directory offline
    is_alive     whether a broker is up; DeleteRecords does not wait for replicas on brokers that are down
    ticking      partitions whose `tick` has to be called every second; they add and remove themselves
    """

    clock: Clock
    staged_writes: StagedWrites
    propose_isr: Callable[[Partition, ProposeIsr], None]
    log_failed: Callable[[Partition, StorageFailed], None] = lambda partition, error: None
    is_alive: Callable[[NodeId], bool] = lambda node: True
    ticking: dict[Partition, None] = field(default_factory=dict)


class Partition:
    """A replica of one partition on this broker. `become` makes it a leader or a follower."""

    def __init__(
        self,
        topic: str,
        topic_id: UUID,
        index: int,
        log: PartitionLog,
        host: PartitionHost,
        metrics: BrokerTopicMetrics | None = None,
        hw: int | None = None,
    ) -> None:
        """Without `hw`, the high watermark is the one from the log's checkpoint."""
        self.topic = topic
        self.topic_id = topic_id
        self.index = index
        self.log = log
        self.metrics = metrics or BrokerTopicMetrics()
        self.leader: PartitionLeader | None = None
        self.follower: PartitionFollower | None = None
        self.leader_id = NO_LEADER
        self.leader_epoch = NO_EPOCH
        self.partition_epoch = -1
        self.in_sync = False  # according to the metadata
        self.adding_replicas: tuple[NodeId, ...] = ()  # by a reassignment
        self.polls: dict[FetchWaiter, None] = {}
        # The fetches of these followers and consumers leave this partition out until something happens.
        self.idle_readers: dict[NodeId | SessionPartition, IdleState] = {}
        self.high_watermark_waiters = OffsetWaiters()
        self.log_start_waiters = OffsetWaiters()  # for the log start offset of all replicas
        self._host = host
        self._clock = host.clock
        self._hw = min(max(log.hw if hw is None else hw, log.log_start_offset), log.leo)
        self._staged_bytes = 0
        self._uncommitted_bytes = 0
        log.on_change = self.wake_idle

    def __str__(self) -> str:
        return f"{self.topic}-{self.index}"

    @property
    def hw(self) -> int:
        core = self.leader or self.follower
        return self._hw if core is None else core.hw

    @property
    def leo(self) -> int:
        """Return the log end offset, excluding batches that are buffered but not yet written to the log."""
        return self.log.leo if self.leader is None else self.leader.leo

    @property
    def lso(self) -> int:
        hw = self.hw
        return min(self.log.lso(hw), hw)

    @property
    def log_start_offset(self) -> int:
        return self.log.log_start_offset

    # roles

    def become(self, registration: Registration, node: NodeId, min_isr: int, max_lag_ms: int) -> None:
        """Become leader or follower, as the metadata specifies for `node`. Outdated metadata is ignored."""
        if registration.partition_epoch < self.partition_epoch or registration.leader_epoch < self.leader_epoch:
            return
        new_epoch = registration.leader_epoch > self.leader_epoch
        if registration.leader != node:
            if new_epoch or self.follower is None:
                self._follow(registration)
        elif new_epoch or self.leader is None:
            self._lead(registration, node, min_isr, max_lag_ms)
        else:
            self.leader.max_lag_ms = max_lag_ms
            self._update_registration(self.leader, registration, min_isr)
        self.leader_id = registration.leader
        self.leader_epoch = registration.leader_epoch
        self.in_sync = node in registration.isr
        self.adding_replicas = registration.adding_replicas
        self.partition_epoch = registration.partition_epoch

    def _lead(self, registration: Registration, node: NodeId, min_isr: int, max_lag_ms: int) -> None:
        self._step_down()
        with suppress(StorageFailed):  # `log_failed` reports it
            self.log.finish_truncation()
        leo = self.log.leo
        self.log.epochs.assign(registration.leader_epoch, leo)
        self.log.schedule_save()
        self.leader = PartitionLeader(
            node,
            registration.leader_epoch,
            registration.replicas,
            frozenset(registration.isr),
            leo=leo,
            hw=self._hw,
            partition_epoch=registration.partition_epoch,
            min_isr=min_isr,
            max_lag_ms=max_lag_ms,
            now_ms=self._clock.now_ms(),
        )
        self._apply_leader_effects(self.leader.appended(leo))
        if registration.leader_recovery_state == RECOVERING:
            self._apply_leader_effects(self.leader.recovering())

    def _update_registration(self, leader: PartitionLeader, registration: Registration, min_isr: int) -> None:
        isr = frozenset(registration.isr)
        epoch = registration.partition_epoch
        effects = leader.registered(registration.replicas, isr, epoch, self._clock.now_ms())
        self._apply_leader_effects(effects + leader.min_isr_set(min_isr))
        self.wake_idle()

    def _follow(self, registration: Registration) -> None:
        """Accept appends from the leader only; without a leader, wait for one."""
        self._step_down()
        if registration.leader != NO_LEADER:
            # An epoch in which this node led but appended no record must not count as the last epoch of its log.
            self.log.epochs.truncate_end(self.log.leo)
            self.follower = PartitionFollower(registration.leader_epoch, self.log, self._hw)

    def wake_idle(self) -> None:
        """Mark the partition as active: include it again in the fetches of idle readers, and in `tick`."""
        self._host.ticking[self] = None
        if self.idle_readers:
            for idle_reader in list(self.idle_readers.values()):
                idle_reader.end()

    def _step_down(self) -> None:
        self._hw = self.hw
        self.leader = self.follower = None
        self.leader_epoch = NO_EPOCH
        self._wake_all()

    def replace_log(self, log: PartitionLog) -> None:
        """Switch to a log in another directory, which holds everything that the previous log held."""
        hw = self.hw
        assert log.leo >= hw
        self.log.on_change = None
        self.log = log
        log.hw = hw
        log.on_change = self.wake_idle
        self.wake_idle()
        if self.leader is not None:
            log.epochs.assign(self.leader.epoch, self.leader.epoch_start)  # the epoch may have no record yet
        elif self.follower is not None:
            self.follower = PartitionFollower(self.follower.epoch, log, hw)

    def close(self) -> None:
        """Stop serving: the replica was removed, or the node stops. The log is closed by its owner."""
        self.log.on_change = None
        self._step_down()

    def _wake_all(self) -> None:
        self.wake_idle()
        self.high_watermark_waiters.release_all()
        self.log_start_waiters.release_all()
        for poll in list(self.polls):
            poll.wake()

    def require_leader(self, current_leader_epoch: int = ANY_EPOCH) -> PartitionLeader:
        """Return the leader state.

        Raises Rejected unless this node leads the partition in the client's leader epoch.
        """
        self._check_epoch(current_leader_epoch)
        if self.leader is None:
            raise Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        return self.leader

    def require_replica(self, current_leader_epoch: int = ANY_EPOCH) -> PartitionLeader | None:
        """Return the leader state, or None on a follower, from which consumers may also read (KIP-392).

        Raises Rejected.
        """
        self._check_epoch(current_leader_epoch)
        if self.leader is None and self.follower is None:
            raise Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        return self.leader

    def _check_epoch(self, current_leader_epoch: int) -> None:
        if self.log.failed:
            raise Rejected(ErrorCode.KAFKA_STORAGE_ERROR)
        if current_leader_epoch != ANY_EPOCH and current_leader_epoch != self.leader_epoch:
            older = current_leader_epoch < self.leader_epoch
            raise Rejected(ErrorCode.FENCED_LEADER_EPOCH if older else ErrorCode.UNKNOWN_LEADER_EPOCH)

    # appends

    def stage(
        self,
        data: Buffer,
        all_replicas: bool,
        origin: AppendOrigin,
        timestamp_ms: int | None = None,
        zstd: bool = True,
        examined: ExaminedBatch | None = None,
        counts_rejection: bool = True,
    ) -> Appended | ExamineBatch:
        """Validate a batch and buffer it for the next `write`, which appends it to the log.

        Until then `data` must not change.

        timestamp_ms      the current time, if the caller has read it once for many batches
        zstd              whether the client's Produce version allows zstd compression
        examined          the result of the worker job that an earlier call for this batch returned
        counts_rejection  False if a rejected batch is staged once more, for its response
        returns           a job instead, if a worker process must examine a client's batch first
        raises            Rejected, also for an invalid batch and for NOT_ENOUGH_REPLICAS
        """
        leader = self.leader
        if leader is None or self.log.failed:
            leader = self.require_leader()
        if timestamp_ms is None:
            timestamp_ms = self._clock.timestamp_ms()
        try:
            if all_replicas and leader.below_min_isr:
                raise Rejected(ErrorCode.NOT_ENOUGH_REPLICAS)
            appended = self.log.stage(data, leader.epoch, timestamp_ms, origin, zstd, examined)
        except Rejected as e:
            if counts_rejection:
                self.metrics.count_rejected(e.code)
            raise
        if isinstance(appended, Appended):
            self.metrics.produces += 1
            if not appended.duplicate:
                self._staged_bytes += len(data)
            self._host.staged_writes.partitions[self] = None
        return appended

    def stage_plain(self, data: memoryview, timestamp_ms: int) -> int:
        """The fast path of `stage` for a client's batch. Return its number of records, or 0 if it needs `stage`."""
        leader = self.leader
        if leader is None or leader.below_min_isr:
            return 0
        count = self.log.stage_plain(data, leader.epoch, timestamp_ms)
        if count:
            self.metrics.produces += 1
            self._staged_bytes += len(data)
            self._host.staged_writes.partitions[self] = None
        return count

    def write(self) -> None:
        """Write the buffered record batches to the partition's log. After a storage error, `log.failed` is set."""
        log = self.log
        leader = self.leader
        size = self._staged_bytes
        self._staged_bytes = 0
        try:
            log.write()
        except StorageFailed as e:
            self._wake_all()
            self._host.log_failed(self, e)
            return
        assert leader is not None, "the role changed between stage and write"
        self._uncommitted_bytes += size
        self.metrics.bytes_in += size
        self.metrics.messages_in += log.leo - leader.leo
        if leader.appended(log.leo):  # without followers in sync, the records are committed
            self._set_high_watermark(leader.hw)
        else:
            self.wake_idle()
        if self.polls:  # after `appended`: followers read at once
            for poll in [poll for poll in self.polls if poll.follows]:
                poll.data_added(size)

    def append(self, data: Buffer, *, all_replicas: bool, origin: AppendOrigin) -> Appended:
        """Stage and write a coordinator's batch at once. Raises Rejected, including when the write fails."""
        appended = self.stage(data, all_replicas=all_replicas, origin=origin)
        assert isinstance(appended, Appended)
        self._host.staged_writes.flush()
        self.require_leader()
        return appended

    # replication as the leader

    def follower_fetched(
        self, replica: NodeId, offset: int, log_start_offset: int = -1, broker_epoch: int = -1, eligible: bool = True
    ) -> None:
        """Record a follower's fetch, which shows that it has every record in [log_start_offset, offset)."""
        leader = self.require_leader()
        effects = leader.fetched(replica, offset, self._clock.now_ms(), log_start_offset, broker_epoch, eligible)
        if effects:
            self._apply_leader_effects(effects)
        if offset < leader.leo:
            self._host.ticking[self] = None
        if self.log_start_waiters.waiting:
            self.log_start_waiters.advance(self.low_watermark)

    def tick(self, now_ms: int) -> None:
        """Check for lagging followers and pending DeleteRecords requests.

        Called every second until the partition is idle.
        """
        if not self.log_start_waiters and (self.leader is None or self.leader.followers_have_all):
            self._host.ticking.pop(self, None)
        elif self.leader is not None:
            self._apply_leader_effects(self.leader.ticked(now_ms))
            if self.log_start_waiters:  # a broker may have stopped since
                self.log_start_waiters.advance(self.low_watermark)

    def isr_committed(self, isr: frozenset[NodeId], partition_epoch: int) -> None:
        """Apply an ISR that the controller confirmed in its AlterPartition response, before the metadata has it."""
        if self.leader is not None:
            replicas = (self.leader.node, *self.leader.log_starts)
            self._apply_leader_effects(self.leader.registered(replicas, isr, partition_epoch, self._clock.now_ms()))

    def proposal_rejected(self) -> None:
        if self.leader is not None:
            self._apply_leader_effects(self.leader.proposal_rejected())
            self.wake_idle()  # idle followers may have counted on the new ISR

    def _apply_leader_effects(self, effects: tuple[partition_leader.Effect, ...]) -> None:
        for effect in effects:
            if type(effect) is HwAdvanced:
                self._set_high_watermark(effect.hw)
            elif type(effect) is ProposeIsr:
                self._host.propose_isr(self, effect)

    # replication as a follower

    def handle_fetch_response(self, position: Position, response: PartitionData) -> Locate | BackOff | None:
        """Apply the leader's Fetch response to this follower replica, which had fetched from `position`.

        Return what the replica fetcher must do next: Locate (look up the leader's offset range), BackOff, or None.
        Raises Rejected if the records cannot be appended, and StorageFailed.
        """
        core = self.follower
        return None if core is None else self._apply_follower_effects(core, core.on_fetch_response(position, response))

    def handle_leader_range(
        self, position: Position, log_start_offset: int, end_offset: int
    ) -> Locate | BackOff | None:
        if self.follower is None:
            return None
        return self._apply_follower_effects(
            self.follower, self.follower.located(position, log_start_offset, end_offset)
        )

    def _apply_follower_effects(
        self, core: PartitionFollower, effects: tuple[partition_follower.Effect, ...]
    ) -> Locate | BackOff | None:
        for effect in effects:
            match effect:
                case partition_follower.Append():  # without patterns for the fields, which are slow
                    records = effect.records
                    self.log.append_as_follower(records, self._clock.timestamp_ms(), leader_epoch=core.epoch)
                    self._uncommitted_bytes += len(records)
                    self.metrics.replicated_in += len(records)
                    self._apply_follower_effects(core, core.appended())
                case HwAdvanced():
                    self._set_high_watermark(effect.hw)
                case partition_follower.LogStartAdvanced(offset):
                    self.log.advance_log_start(offset)
                case partition_follower.Truncate(offset):
                    self.log.truncate_to(offset, in_background=True)  # the fetcher waits for it
                    core.truncated()
                case partition_follower.StartAt(offset):
                    self.log.truncate_fully_and_start_at(offset, self._clock.timestamp_ms(), in_background=True)
                    core.truncated()
                case Locate() | BackOff():
                    return effect
                case _:
                    assert_never(effect)
        return None

    def _set_high_watermark(self, hw: int) -> None:
        size = self._uncommitted_bytes
        self._uncommitted_bytes = 0
        self.log.hw = hw
        if self.idle_readers:
            self.wake_idle()
        if self.high_watermark_waiters.waiting:
            self.high_watermark_waiters.advance(hw)
        # A reader that waits for the end of a transaction may now read all of it.
        transaction_completed = self.log.producers.forget_completed(hw)
        if self.polls:
            for poll in [p for p in self.polls if not p.follows]:
                # An earlier advance may have counted these bytes already.
                poll.wake() if transaction_completed else poll.data_added(max(size, 1))

    # reads

    def read(self, offset: int, max_bytes: int, end_offset: int, *, minimum_one: bool) -> LogSlice[Buffer]:
        """Read whole batches from `offset` up to `end_offset`.

        The result is empty if `offset` is between `end_offset` and the LEO.

        Raises Rejected(OFFSET_OUT_OF_RANGE): below log start or above LEO.
        """
        batches = self.find(offset, max_bytes, end_offset, minimum_one=minimum_one, at_once=sys.maxsize)
        return cast("LogSlice[Buffer]", batches)

    def find(
        self, offset: int, max_bytes: int, end_offset: int, *, minimum_one: bool = True, at_once: int
    ) -> LogSlice[Piece]:
        """Return the batches for a Fetch response, like `read`.

        If they exceed `at_once` bytes, they are not loaded into memory, but stay in the file until they are sent.
        """
        try:
            return self.log.find_batches(offset, max_bytes, end_offset, minimum_one=minimum_one, at_once=at_once)
        except Rejected as e:
            self.metrics.failed_fetches += e.code == ErrorCode.CORRUPT_MESSAGE  # other errors are normal
            raise

    @property
    def low_watermark(self) -> int:
        """The lowest log start offset of all replicas on live brokers, as far as the leader knows."""
        followers = {} if self.leader is None else self.leader.log_starts
        return min(
            [self.log.log_start_offset, *(start for node, start in followers.items() if self._host.is_alive(node))]
        )

    def delete_records(self, offset: int) -> int:
        """Delete the records before `offset`, or all committed ones for -1; return the low watermark to wait for.

        Raises Rejected(OFFSET_OUT_OF_RANGE): above HW, or negative; POLICY_VIOLATION: the topic is compacted only.
        """
        leader = self.require_leader()
        if self.log.configs.cleanup_policy == {"compact"}:  # without any policy, this is the only way to delete
            raise Rejected(ErrorCode.POLICY_VIOLATION)
        offset = leader.hw if offset == TO_HW else offset
        if not 0 <= offset <= leader.hw:
            raise Rejected(ErrorCode.OFFSET_OUT_OF_RANGE)
        self.wake_idle()
        if offset > self.log.log_start_offset:
            self.log.advance_log_start(offset)
            for poll in [p for p in self.polls if p.follows]:
                poll.wake()
        return offset
