"""SharePartitionLeader: the state of one share group in one partition that this broker leads.

`shares.record_deliveries` decides on deliveries. This class reads the state that the previous leader left at the share
coordinator, expires acquisition locks, writes changes to the coordinator, and wakes waiting fetches. Changes made
during a write are included in the next write.

Records that are rejected or reach the delivery limit go to the group's dead-letter topic, if it has one. They are first
stored at the coordinator as "archiving", so that the next leader writes the dead-letter records if this leader cannot.
After that they are archived.

An instance lasts for one leader epoch. If the coordinator rejects its writes, because of a newer leader or a reset of
the group, it closes, and the next fetch creates a new instance.

Source: KIP-932, KIP-1191 (dead letters).
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.write_share_group_state import PartitionData, StateBatch
from kcli_server.broker.coordinators.share_state_client import ShareStateClient
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.partitions.purgatory import FetchWaiter, WatchedPartition
from kcli_server.ports import Clock
from kcli_server.shares.in_flight_batches import DeadRecords, StateChange
from kcli_server.shares.record_deliveries import Acknowledgement, RecordDeliveries, ShareGroupLimits
from kcli_server.shares.share_coordinator_shard import NONE_YET, SharePartitionKey
from kcli_server.shares.state_batches import StateBatch as Known

logger = logging.getLogger(__name__)

# Maps errors of the share coordinator to the errors that members get. An error in FENCED invalidates the state here.
FENCED = {
    ErrorCode.FENCED_LEADER_EPOCH: ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.FENCED_STATE_EPOCH: ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.GROUP_ID_NOT_FOUND: ErrorCode.GROUP_ID_NOT_FOUND,
    ErrorCode.INVALID_REQUEST: ErrorCode.UNKNOWN_SERVER_ERROR,  # its state was deleted
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
}
UNAVAILABLE = dict.fromkeys(
    (
        ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
        ErrorCode.COORDINATOR_NOT_AVAILABLE,
        ErrorCode.NETWORK_EXCEPTION,
        ErrorCode.NOT_COORDINATOR,
    ),
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
)


class PendingWrite(NamedTuple):
    """A change to a share-partition's state that the share coordinator has not stored yet.

    If a request is waiting for the write, the future `done` receives None or the error.
    """

    change: StateChange
    done: asyncio.Future[Rejected | None] | None


WriteDeadLetters = Callable[[str, Partition, Sequence[DeadRecords]], Awaitable[None]]


class SharePartitionLeader:
    """The leader of a share-partition.

    deliveries  the delivery state of the share-partition's records; None until it is loaded from the share coordinator
    polls       the ShareFetch requests that wait for records, in the order in which they are served
    """

    follows = False  # it waits for committed records, as members do

    def __init__(
        self,
        group_id: str,
        partition: Partition,
        states: ShareStateClient,
        limits: Callable[[], ShareGroupLimits],
        first_offset: Callable[[Partition], Awaitable[int]],
        write_dead_letters: WriteDeadLetters,
        clock: Clock,
        closed: Callable[[SharePartitionLeader], None],
    ) -> None:
        """Set up one share group's state for a partition that this broker leads.

        `first_offset` returns the offset at which the group starts reading. `closed` is called when this object is
        closed.
        """
        self.group_id = group_id
        self.partition = partition
        self.epoch = partition.leader_epoch
        self.deliveries: RecordDeliveries | None = None
        self.failure: Rejected | None = None
        self.polls: dict[FetchWaiter, None] = {}
        self.record_bytes = 1024  # the average size of a record
        self._key = SharePartitionKey(group_id, partition.topic_id, partition.index)
        self.limits = limits
        self._states = states
        self._first_offset = first_offset
        self._write_dead_letters = write_dead_letters
        self._clock = clock
        self._closed = closed
        self._state_epoch = NONE_YET
        self.retiring = False  # close when everything is written, unless a member of the group fetches before that
        self._pending_writes: list[PendingWrite] = []
        self._writing: asyncio.Task[None] | None = None
        self._dead_records: list[DeadRecords] = []
        self._dead_letter_task: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._loading = asyncio.get_running_loop().create_task(self._load())

    def __str__(self) -> str:
        return f"{self.partition} of the share group {self.group_id}"

    @property
    def leads(self) -> bool:
        return self.partition.leader is not None and self.partition.leader_epoch == self.epoch

    async def _load(self) -> None:
        try:
            state = await self._states.read(self._key, self.epoch)
            start = state.start_offset
            if start == NONE_YET:
                start = await self._first_offset(self.partition)
                # Store it now: the next leader would start at a later end, and skip the records in between.
                initial_state = PartitionData(self._key.partition, state.state_epoch, self.epoch, start, 0)
                await self._states.write(self._key, initial_state)
        except Rejected as error:
            self.close(_member_error(error))
            return
        except Exception as e:
            logger.error("%s cannot be loaded", self, exc_info=e)
            self.close(Rejected(ErrorCode.UNKNOWN_SERVER_ERROR))
            return
        if self.failure is None:
            self._state_epoch = state.state_epoch
            batches = (Known(*_fields(batch)) for batch in state.state_batches)
            self.deliveries = RecordDeliveries(start, batches)
            self._start_dead_letters(self.deliveries.unfinished_dead_records(self.limits()))
            self.wake_next()

    # waiting for records

    def watch_also(self, source: WatchedPartition) -> None:
        """Do nothing, because a share-partition waits only for its own partition."""

    def data_added(self, size: int) -> None:
        self.wake_next()

    def wake(self) -> None:
        """Wake the longest-waiting ShareFetch, as new records may be readable. Close instead if leadership was lost."""
        if self.leads:
            self.wake_next()
        else:
            self.close(Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER))

    def wake_next(self) -> None:
        """Wake the fetch that has waited longest. If that fetch leaves records, it wakes the next fetch."""
        for poll in self.polls:
            poll.wake()
            return
        self.partition.polls.pop(self, None)

    def watch(self) -> None:
        """Register with the partition to be notified of new records, because a fetch is waiting."""
        self.partition.polls[self] = None

    # acknowledgements and locks

    def acknowledge(
        self, member_id: str, acknowledgements: Iterable[Acknowledgement]
    ) -> asyncio.Future[Rejected | None] | None:
        """Apply acknowledgements. They are stored when the future returns None, or at once if there is no future.

        Raises Rejected, as `RecordDeliveries.acknowledge`.
        """
        if self.deliveries is None:
            raise self.failure or Rejected(ErrorCode.INVALID_RECORD_STATE)  # no records were delivered yet
        change = self.deliveries.acknowledge(member_id, acknowledgements, self.limits(), self._clock.now_ms())
        if change is None:
            return None
        future: asyncio.Future[Rejected | None] = asyncio.get_running_loop().create_future()
        self._write(change, future)
        return future

    def release(self, member_id: str) -> None:
        """Release the records that a departed member had acquired, so that other members get them."""
        if self.deliveries is not None:
            self._write(self.deliveries.release_member(member_id, self.limits()), None)

    def schedule_expiry(self) -> None:
        """Schedule a timer for the earliest expiry of an acquisition lock, after records were acquired."""
        if self._timer is None and self.deliveries is not None:
            due_ms = self.deliveries.next_lock_expiry()
            if due_ms is not None:
                delay_s = max(due_ms - self._clock.now_ms(), 0) / 1000
                self._timer = asyncio.get_running_loop().call_later(delay_s, self._expire)

    def _expire(self) -> None:
        self._timer = None
        if self.deliveries is not None and self.failure is None:
            self._write(self.deliveries.expire_locks(self.limits(), self._clock.now_ms()), None)
            self.schedule_expiry()
            self.wake_next()

    # writing

    def _write(self, change: StateChange | None, done: asyncio.Future[Rejected | None] | None) -> None:
        if change is None:
            return
        self._pending_writes.append(PendingWrite(change, done))
        if self._writing is None:
            self._writing = asyncio.get_running_loop().create_task(self._write_all())

    async def _write_all(self) -> None:
        while self._pending_writes:
            writes = self._pending_writes
            self._pending_writes = []
            error = self.failure
            if error is None:
                try:
                    await self._states.write(self._key, self._partition_data([write.change for write in writes]))
                except Rejected as e:
                    error = e
                except Exception as e:
                    logger.error("%s cannot be written", self, exc_info=e)
                    error = Rejected(ErrorCode.UNKNOWN_SERVER_ERROR)
            self._finish_writes(writes, error)
        self._writing = None
        self._close_if_retired()

    def _partition_data(self, changes: list[StateChange]) -> PartitionData:
        last = changes[-1]
        batches = [StateBatch(*batch) for change in changes for batch in change.state_batches]
        return PartitionData(
            partition=self._key.partition,
            state_epoch=self._state_epoch,
            leader_epoch=self.epoch,
            start_offset=last.start_offset,
            delivery_complete_count=last.complete_count,
            state_batches=batches,
        )

    def _finish_writes(self, writes: Iterable[PendingWrite], error: Rejected | None) -> None:
        assert self.deliveries is not None
        for change, done in writes:
            if error is None:
                self.deliveries.complete_change(change)
            else:
                self.deliveries.roll_back_change(change, self.limits(), self._clock.now_ms())
            if done is not None and not done.done():
                done.set_result(None if error is None else _member_error(error))
            self._start_dead_letters(change.dead_records)
        if error is not None and error.code in FENCED:
            self.close(_member_error(error))
        else:
            self.schedule_expiry()
            self.wake_next()

    # dead letters

    def _start_dead_letters(self, dead_records: Sequence[DeadRecords]) -> None:
        """Write dead letters for these records, then archive them."""
        if dead_records and self.failure is None:
            self._dead_records += dead_records
            if self._dead_letter_task is None:
                self._dead_letter_task = asyncio.get_running_loop().create_task(self._dead_letter_and_archive())

    async def _dead_letter_and_archive(self) -> None:
        assert self.deliveries is not None
        while self._dead_records:
            dead_records = self._dead_records
            self._dead_records = []
            try:
                await self._write_dead_letters(self.group_id, self.partition, dead_records)
            except Exception as e:
                logger.error("DLQ records of %s are lost", self, exc_info=e)
            self._write(self.deliveries.archive(dead_records), None)
        self._dead_letter_task = None
        self._close_if_retired()

    # end

    def retire(self) -> None:
        """Close once all writes are done, because no member of the group fetches from this broker anymore."""
        self.retiring = True
        self._close_if_retired()

    def _close_if_retired(self) -> None:
        if self.retiring and self._writing is None and self._dead_letter_task is None:
            self.close(Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER))

    def close(self, error: Rejected) -> None:
        """Close this share-partition, so that waiting and future requests for it fail with `error`."""
        if self.failure is not None:
            return
        self.failure = error
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._dead_letter_task is not None:
            self._dead_letter_task.cancel()
        self.partition.polls.pop(self, None)
        self._closed(self)
        for poll in list(self.polls):
            poll.wake()

    def stop(self) -> None:
        """Close and cancel all tasks, because the node is stopping."""
        self.close(Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER))
        for task in (self._loading, self._writing):
            if task is not None:
                task.cancel()


def _fields(batch: object) -> tuple[int, int, int, int]:
    return batch.first_offset, batch.last_offset, batch.delivery_state, batch.delivery_count  # type: ignore[attr-defined]


def _member_error(rejected: Rejected) -> Rejected:
    """The error that members get for an error of the share coordinator."""
    code = FENCED.get(rejected.code) or UNAVAILABLE.get(rejected.code) or ErrorCode.UNKNOWN_SERVER_ERROR
    return Rejected(code, rejected.message)
