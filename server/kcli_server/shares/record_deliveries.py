"""RecordDeliveries: the delivery state of each record of one partition in one share group. Without I/O.

A record is available until a member acquires it for a limited time. That member accepts, rejects or releases it, or the
time runs out. Released records are delivered again, up to a limit; then they are archived, like rejected ones.

    acquired = deliveries.acquire("member", offset, fetched, AcquireLimits(500), limits, now_ms)
    change = deliveries.acknowledge("member", [Acknowledgement(0, 9, (ACCEPT,))], limits, now_ms)
    deliveries.complete_change(change)      # once the share coordinator has written it; else `roll_back_change`

An acknowledgement is valid once it is written: until then no other member gets the records, and their state does not
change. Acquisitions are not written: for a new leader the records are available.

In a group with a dead-letter topic, records that are rejected or delivered too often are "archiving" until their
dead-letter records are written: `dead_records` of a change lists them. The share coordinator stores this state, too, so
a new leader writes the dead-letter records that the previous leader may not have written. The start offset waits for
such records, but the members do not: they get further records until MAX_ARCHIVING_BATCHES batches wait.

The records between the start offset and the end offset are grouped in batches of the same state.
Source: KIP-932; KIP-1222 (renew); KIP-1206 (strict limits); KIP-1191 (dead letters).
"""

from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.shares.in_flight_batches import NO_MEMBER, DeadRecords, InFlightBatch, Range, StateChange
from kcli_server.shares.state_batches import FINAL_STATES, RecordState, StateBatch, merge_adjacent

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)  # types of acknowledgements; gap: there is no such record
STATE_AFTER = {
    GAP: RecordState.ARCHIVED,
    ACCEPT: RecordState.ACKNOWLEDGED,
    RELEASE: RecordState.AVAILABLE,
    REJECT: RecordState.ARCHIVED,
}
MAX_ARCHIVING_BATCHES = 1_000
INVALID_STATE_MESSAGE = "The record state is invalid. The acknowledgement of delivery could not be completed."


class ShareGroupLimits(NamedTuple):
    """The current delivery configs of a share group.

    max_deliveries    the delivery count limit of a record
    max_in_flight     the most records between the first unfinished record and the end offset
    lock_duration_ms  how long a member may keep a record
    renewal_enabled   whether a member may extend that time
    dead_letters      whether records that are rejected or delivered too often go to a dead-letter topic
    """

    max_deliveries: int = 5
    max_in_flight: int = 2000
    lock_duration_ms: int = 30_000
    renewal_enabled: bool = True
    dead_letters: bool = False


class AcquireLimits(NamedTuple):
    """How many records one fetch may acquire.

    max_records  the last record batch is returned as a whole even if it exceeds this, unless `strict`
    batch_size   the minimum number of records in a range of the response
    """

    max_records: int
    batch_size: int = 1 << 31
    strict: bool = False


class AcquiredRecords(NamedTuple):
    first_offset: int
    last_offset: int
    delivery_count: int


class Acknowledgement(NamedTuple):
    """The acknowledgement of a range of records, with one type for each record, or one for all."""

    first_offset: int
    last_offset: int
    types: Sequence[int]


class RecordDeliveries:
    """The delivery states of a share partition's in-flight records.

    start_offset  the first record that is not in a final state
    end_offset    the first record that was never acquired
    """

    def __init__(self, start_offset: int, state_batches: Iterable[StateBatch] = ()) -> None:
        """Restore the state from `state_batches`, which are in offset order, as the share coordinator stores them."""
        self.start_offset = self.end_offset = start_offset
        self._log_start_offset = 0
        self._batches: list[InFlightBatch] = []
        for first, last, state, delivery_count in state_batches:
            if last < self.end_offset:
                continue
            first = max(first, self.end_offset)
            if first > self.end_offset:  # these records were acquired under the last leader, and never acknowledged
                self._append(self.end_offset, first - 1, RecordState.AVAILABLE, 0)
            self._append(first, last, RecordState(state), delivery_count)
        self._may_have_available = bool(self._batches)
        self._advance_start_offset()

    def _append(self, first: int, last: int, state: RecordState, delivery_count: int) -> InFlightBatch:
        batch = InFlightBatch(first, last, state, delivery_count, (first, last))
        self._batches.append(batch)
        self.end_offset = last + 1
        return batch

    # acquire

    @property
    def in_flight_count(self) -> int:
        """Return the number of records that count toward the share partition's in-flight limit.

        Records at the start that only wait to be written to the dead-letter topic are not counted.
        """
        for index, batch in enumerate(self._batches):
            if index == MAX_ARCHIVING_BATCHES or not (batch.is_final or batch.state is RecordState.ARCHIVING):
                return self.end_offset - batch.first_offset
        return 0

    def next_offset(self) -> int:
        """Return the offset to fetch from next: the first available record, or else the end offset."""
        if self._may_have_available:
            for batch in self._batches:
                if batch.is_available:
                    return batch.first_offset
            self._may_have_available = False
        return self.end_offset

    def can_acquire(self, limits: ShareGroupLimits) -> bool:
        return self.in_flight_count < limits.max_in_flight or self.next_offset() < self.end_offset

    def acquire(
        self,
        member_id: str,
        offset: int,
        fetched: Sequence[Range],
        request: AcquireLimits,
        limits: ShareGroupLimits,
        now_ms: int,
        aborted: Collection[Range] = (),
    ) -> list[AcquiredRecords]:
        """Acquire fetched records for a member, as many as the limits allow.

        offset   where the fetch started
        fetched  the offset ranges of the fetched record batches; records before and between them do not exist
        aborted  the fetched ranges that belong to aborted transactions
        """
        if not fetched or fetched[-1][1] < self.start_offset or request.max_records <= 0:
            return []
        last = fetched[-1][1]
        max_records = min(request.max_records, limits.max_in_flight - self.in_flight_count)
        if max_records <= 0:  # only released records, which are in flight already, can be acquired
            if offset >= self.end_offset:
                return []
            last = min(last, self.end_offset - 1)
            max_records = min(request.max_records, self.end_offset - offset)
        if offset < fetched[0][0]:
            self._archive(offset, min(fetched[0][0], self.end_offset) - 1, RecordState.AVAILABLE)
        acquisition = _Acquisition(member_id, fetched, last, request, now_ms + limits.lock_duration_ms)
        batches, remaining = self._acquire_available(acquisition, max(offset, fetched[0][0]), max_records, limits)
        if remaining > 0 and last >= self.end_offset:
            batches += self._acquire_new(acquisition, remaining)
        for first, end in aborted:
            self._archive(first, end, RecordState.ACQUIRED, batches)
        acquired = [batch for batch in batches if batch.state is RecordState.ACQUIRED]
        self._advance_start_offset()
        return [AcquiredRecords(batch.first_offset, batch.last_offset, batch.delivery_count) for batch in acquired]

    def _acquire_available(
        self, acquisition: _Acquisition, first: int, max_records: int, limits: ShareGroupLimits
    ) -> tuple[list[InFlightBatch], int]:
        """Acquire in-flight records that are available for redelivery, such as those that a member released.

        Return the acquired batches, and how many more records may be acquired. Records that were released often may be
        what makes members fail. They are delivered in smaller and smaller batches, and in the end one by one, so that
        the others are delivered without them.
        """
        acquired: list[InFlightBatch] = []
        suspect_count = max(2, -(-limits.max_deliveries // 2))  # the delivery count at which a batch becomes suspect
        index = self._batch_index(first) if first < self.end_offset else len(self._batches)
        while max_records > 0 and index < len(self._batches) and self._batches[index].first_offset <= acquisition.last:
            batch = self._batches[index]
            index += 1
            if not batch.is_available:
                continue
            is_suspect = batch.delivery_count >= suspect_count
            if is_suspect and acquired:
                return acquired, 0
            max_size = max_records if acquisition.request.strict else batch.record_count
            if is_suspect:
                range_size = batch.acquired_range[1] - batch.acquired_range[0] + 1
                max_size = min(max_size, max(1, range_size >> (batch.delivery_count - suspect_count + 1)))
                if limits.max_deliveries > 2 and batch.delivery_count >= limits.max_deliveries - 1:
                    max_size = 1
            low = max(batch.first_offset, first)
            high = min(batch.last_offset, acquisition.last, low + max_size - 1)
            if batch.delivery_count == 0 and high - low >= max_records:
                high = min(high, acquisition.record_batch_end(low + max_records - 1))
            batch = self._split_batch(index - 1, low, high)
            if batch.delivery_count == 0:
                batch.acquired_range = low, high
            index = self._batch_index(low) + 1
            batch.state = RecordState.ACQUIRED
            batch.delivery_count += 1
            acquisition.lock(batch)
            acquired.append(batch)
            max_records -= batch.record_count
            if is_suspect:
                return acquired, 0
        return acquired, max_records

    def _acquire_new(self, acquisition: _Acquisition, max_records: int) -> list[InFlightBatch]:
        """Acquire fetched records for their first delivery, advancing the share partition's end offset."""
        fetched, request = acquisition.fetched, acquisition.request
        first, last = max(self.end_offset, fetched[0][0]), acquisition.last
        if last - first >= max_records:
            last = first + max_records - 1
            last = last if request.strict else acquisition.record_batch_end(last)
        if first > self.end_offset:
            if self._batches:
                self._append(self.end_offset, first - 1, RecordState.ARCHIVED, 0)
            else:
                self.start_offset = first
        starts = [first]
        if not request.strict and last - first >= request.batch_size:
            for base_offset, _ in fetched:
                if first < base_offset <= last and base_offset - starts[-1] >= request.batch_size:
                    starts.append(base_offset)
        acquired = []
        for low, high in zip(starts, [*(start - 1 for start in starts[1:]), last], strict=True):
            batch = self._append(low, high, RecordState.ACQUIRED, 1)
            acquisition.lock(batch)
            acquired.append(batch)
        return acquired

    # acknowledge

    def acknowledge(
        self, member_id: str, acknowledgements: Iterable[Acknowledgement], limits: ShareGroupLimits, now_ms: int
    ) -> StateChange | None:
        """Apply all acknowledgements of a request, or none. Returns None if there is nothing to write.

        Acknowledgements of records that have been deleted from the log are ignored. Apache Kafka also accepts late
        acknowledgements of records that other members have acknowledged since, if those before them are in a final
        state, too: then two members believe that theirs is valid.

        Raises Rejected: INVALID_RECORD_STATE (the member has not acquired such a record, or has acknowledged it),
        INVALID_REQUEST (no record of the range was ever acquired).
        """
        change, renewed = StateChange(), list[InFlightBatch]()
        try:
            for first, last, types in acknowledgements:
                if last < self._log_start_offset:
                    continue
                if max(first, self._log_start_offset) < self.start_offset:  # another member has acknowledged it since
                    raise Rejected(ErrorCode.INVALID_RECORD_STATE, INVALID_STATE_MESSAGE)
                if first >= self.end_offset or last >= self.end_offset:
                    which = "first" if first >= self.end_offset else "last"
                    message = f"Batch record not found. The {which} offset in request is past acquired records."
                    raise Rejected(ErrorCode.INVALID_REQUEST, message)
                for low, high, type_ in _runs_of_type(first, last, types):
                    if high >= self.start_offset:
                        low = max(low, self.start_offset)
                        self._acknowledge_range(change, renewed, member_id, (low, high), type_, limits)
        except Rejected:
            self._undo(change)
            raise
        for batch in renewed:
            batch.lock_expiry_ms = now_ms + limits.lock_duration_ms
        return self._finish_change(change)

    def _acknowledge_range(
        self,
        change: StateChange,
        renewed: list[InFlightBatch],
        member_id: str,
        offsets: Range,
        type_: int,
        limits: ShareGroupLimits,
    ) -> None:
        """Acknowledge a range of records, all of which this member must have acquired.

        Raises Rejected(INVALID_RECORD_STATE).
        """
        first, last = offsets
        index = self._batch_index(first)
        while index < len(self._batches) and self._batches[index].first_offset <= last:
            batch = self._batches[index]
            if not batch.is_acquired:
                raise Rejected(ErrorCode.INVALID_RECORD_STATE, INVALID_STATE_MESSAGE)
            if batch.member_id != member_id:
                is_whole = batch.acquired_range == (batch.first_offset, batch.last_offset)
                what = "batch record" if is_whole else "offset"
                raise Rejected(ErrorCode.INVALID_RECORD_STATE, f"Member is not the owner of {what}")
            if type_ == RENEW and not limits.renewal_enabled:
                message = "Renewing acquisition locks is not enabled for the group."
                raise Rejected(ErrorCode.INVALID_RECORD_STATE, message)
            batch = self._split_batch(index, max(batch.first_offset, first), min(batch.last_offset, last))
            if type_ == RENEW:
                renewed.append(batch)
            else:
                is_dead = type_ == REJECT and limits.dead_letters
                _begin_change(batch, change, RecordState.ARCHIVING if is_dead else STATE_AFTER[type_], limits)
            index = self._batch_index(batch.first_offset) + 1

    def release_member(self, member_id: str, limits: ShareGroupLimits) -> StateChange | None:
        """Release the records of a member that has left. Returns the change to write, or None if it held no records."""
        change = StateChange()
        for batch in self._batches:
            if batch.is_acquired and batch.member_id == member_id:
                _begin_change(batch, change, RecordState.AVAILABLE, limits)
        return self._finish_change(change)

    def _finish_change(self, change: StateChange) -> StateChange | None:
        if not change.in_flight_batches:
            return None
        change.start_offset = self.start_offset
        change.complete_count = self.complete_count
        change.state_batches = merge_adjacent(
            StateBatch(batch.first_offset, batch.last_offset, batch.next_state, batch.delivery_count)
            for batch in change.in_flight_batches
        )
        return change

    @property
    def complete_count(self) -> int:
        """The number of records from the start offset on that will not be redelivered, counting pending changes."""
        return sum(
            batch.record_count
            for batch in self._batches
            if (batch.state if batch.pending_change is None else batch.next_state) in FINAL_STATES
        )

    def complete_change(self, change: StateChange) -> None:
        """Apply a pending state change, once the share coordinator has written it."""
        for batch in change.in_flight_batches:
            batch.set_state(batch.next_state)
            self._may_have_available |= batch.state is RecordState.AVAILABLE
        self._merge_batches()

    def roll_back_change(self, change: StateChange, limits: ShareGroupLimits, now_ms: int) -> None:
        """Undo a state change that could not be written. Members keep their records until their locks expire."""
        if not change.in_flight_batches:  # it took effect before it was written
            return
        self._undo(change)
        for batch in change.in_flight_batches:
            if batch.lock_expiry_ms <= now_ms:
                self._release_batch(batch, change, limits)
        self._merge_batches()

    @staticmethod
    def _undo(change: StateChange) -> None:
        change.dead_records.clear()
        for batch in change.in_flight_batches:
            batch.pending_change = None

    # time and deletion

    def expire_locks(self, limits: ShareGroupLimits, now_ms: int) -> StateChange | None:
        """Release the records whose acquisition locks have expired, even if the change cannot be written."""
        expired = [batch for batch in self._batches if batch.is_acquired and batch.lock_expiry_ms <= now_ms]
        if not expired:
            return None
        change = StateChange()
        for batch in expired:
            self._release_batch(batch, change, limits)
        batches = [
            StateBatch(batch.first_offset, batch.last_offset, batch.state, batch.delivery_count) for batch in expired
        ]
        return self._finish_immediate_change(change, batches)

    def _finish_immediate_change(self, change: StateChange, batches: Iterable[StateBatch]) -> StateChange:
        """Fill in `change` with the current start offset and `batches`, for writing to the share coordinator.

        The change has already been applied in memory.
        """
        change.start_offset = self.start_offset
        change.complete_count = self.complete_count
        change.state_batches = merge_adjacent(batches)
        self._merge_batches()
        return change

    def next_lock_expiry(self) -> int | None:
        """Return the earliest expiry time of an acquisition lock, or None if no records are acquired."""
        return min((batch.lock_expiry_ms for batch in self._batches if batch.is_acquired), default=None)

    def _release_batch(self, batch: InFlightBatch, change: StateChange, limits: ShareGroupLimits) -> None:
        batch.set_state(_state_after_release(batch, limits))
        self._may_have_available |= batch.state is RecordState.AVAILABLE
        if batch.state is RecordState.ARCHIVING:
            change.dead_records.append(_dead_records(batch, rejected=False))

    # dead letters

    def unfinished_dead_records(self, limits: ShareGroupLimits) -> list[DeadRecords]:
        """Return the record ranges in state ARCHIVING, which may not have reached the dead-letter topic yet.

        The previous leader may have stopped before writing them.
        """
        return [
            _dead_records(batch, rejected=batch.delivery_count < limits.max_deliveries)
            for batch in self._batches
            if batch.state is RecordState.ARCHIVING
        ]

    def archive(self, dead_records: Iterable[DeadRecords]) -> StateChange | None:
        """Archive records whose dead-letter records have been written, or cannot be written.

        Returns None if the records were deleted.
        """
        batches = []
        for first, last, delivery_count, _ in dead_records:
            if last >= self.start_offset:
                self._archive(first, last, RecordState.ARCHIVING)
                batches.append(StateBatch(max(first, self.start_offset), last, RecordState.ARCHIVED, delivery_count))
        return self._finish_immediate_change(StateChange(), batches) if batches else None

    def on_log_start_moved(self, log_start_offset: int) -> None:
        """Drop the in-flight records below `log_start_offset`, which have been deleted from the log."""
        self._log_start_offset = log_start_offset
        if log_start_offset <= self.start_offset:
            return
        while self._batches and self._batches[0].last_offset < log_start_offset:
            del self._batches[0]
        if self._batches:
            self._batches[0].first_offset = max(self._batches[0].first_offset, log_start_offset)
        self.start_offset = log_start_offset
        self.end_offset = max(self.end_offset, log_start_offset)
        self._advance_start_offset()

    # batches

    def _batch_index(self, offset: int) -> int:
        """Return the index, in the list of in-flight batches, of the batch that contains `offset`."""
        return bisect_right(self._batches, offset, key=lambda batch: batch.first_offset) - 1

    def _split_batch(self, index: int, first: int, last: int) -> InFlightBatch:
        """Split the offsets `first` to `last` of the batch at `index` into a separate batch, and return that batch."""
        batch = self._batches[index]
        parts = [batch]
        if batch.first_offset < first:
            parts.insert(0, _copy_range(batch, batch.first_offset, first - 1))
        if last < batch.last_offset:
            parts.append(_copy_range(batch, last + 1, batch.last_offset))
        batch.first_offset, batch.last_offset = first, last
        if len(parts) > 1:
            self._batches[index : index + 1] = parts
        return batch

    def _archive(self, first: int, last: int, state: RecordState, batches: list[InFlightBatch] | None = None) -> None:
        """Mark the records from `first` to `last` that are in `state` as ARCHIVED, so that they are never delivered.

        batches: archive only records in these batches; the list is updated if they are split
        """
        if first > last or first >= self.end_offset:
            return
        index = max(self._batch_index(max(first, self.start_offset)), 0)
        while index < len(self._batches) and self._batches[index].first_offset <= last:
            batch = self._batches[index]
            is_included = batches is None or batch in batches
            if batch.state is state and batch.pending_change is None and is_included:
                has_part_before, has_part_after = batch.first_offset < first, batch.last_offset > last
                batch = self._split_batch(index, max(batch.first_offset, first), min(batch.last_offset, last))
                index = self._batch_index(batch.first_offset)
                if batches is not None:
                    place = batches.index(batch)
                    parts = self._batches[index - has_part_before : index + has_part_after + 1]
                    batches[place : place + 1] = parts
                batch.state = RecordState.ARCHIVED
                batch.member_id = NO_MEMBER
            index += 1

    def _merge_batches(self) -> None:
        """Merge adjacent batches with equal states."""
        if len(self._batches) > 1:
            merged = [self._batches[0]]
            for batch in self._batches[1:]:
                if batch.can_merge_with(merged[-1]):
                    merged[-1].last_offset = batch.last_offset
                else:
                    merged.append(batch)
            self._batches = merged
        self._advance_start_offset()

    def _advance_start_offset(self) -> None:
        """Forget the batches at the start that are in a final state."""
        final_count = next((at for at, batch in enumerate(self._batches) if not batch.is_final), len(self._batches))
        if final_count:
            del self._batches[:final_count]
            self.start_offset = self._batches[0].first_offset if self._batches else self.end_offset

    def state_batches(self) -> Iterator[StateBatch]:
        """Return the state batches from the start offset to the end offset, in order."""
        return (
            StateBatch(batch.first_offset, batch.last_offset, batch.state, batch.delivery_count)
            for batch in self._batches
        )


class _Acquisition(NamedTuple):
    """The parameters of one share group member's attempt to acquire fetched records, up to offset `last`."""

    member_id: str
    fetched: Sequence[Range]
    last: int
    request: AcquireLimits
    lock_expiry_ms: int

    def lock(self, batch: InFlightBatch) -> None:
        batch.member_id = self.member_id
        batch.lock_expiry_ms = self.lock_expiry_ms

    def record_batch_end(self, offset: int) -> int:
        """Return the last offset of the fetched record batch that contains `offset`."""
        return next((last for first, last in self.fetched if first <= offset <= last), offset)


def _copy_range(batch: InFlightBatch, first: int, last: int) -> InFlightBatch:
    return InFlightBatch(
        first,
        last,
        batch.state,
        batch.delivery_count,
        batch.acquired_range,
        batch.member_id,
        batch.lock_expiry_ms,
    )


def _begin_change(batch: InFlightBatch, change: StateChange, next_state: RecordState, limits: ShareGroupLimits) -> None:
    is_release = next_state is RecordState.AVAILABLE
    batch.pending_change = change
    batch.next_state = _state_after_release(batch, limits) if is_release else next_state
    change.in_flight_batches.append(batch)
    if batch.next_state is RecordState.ARCHIVING:
        change.dead_records.append(_dead_records(batch, rejected=not is_release))


def _state_after_release(batch: InFlightBatch, limits: ShareGroupLimits) -> RecordState:
    if batch.delivery_count < limits.max_deliveries:
        return RecordState.AVAILABLE
    return RecordState.ARCHIVING if limits.dead_letters else RecordState.ARCHIVED


def _dead_records(batch: InFlightBatch, *, rejected: bool) -> DeadRecords:
    return DeadRecords(batch.first_offset, batch.last_offset, batch.delivery_count, rejected)


def _runs_of_type(first: int, last: int, types: Sequence[int]) -> Iterator[tuple[int, int, int]]:
    """Yield (first offset, last offset, type) for each run of records with the same acknowledgement type."""
    if len(types) == 1:
        yield first, last, types[0]
        return
    start = first
    for offset in range(first, last + 1):
        if offset == last or types[offset + 1 - first] != types[start - first]:
            yield start, offset, types[start - first]
            start = offset + 1
