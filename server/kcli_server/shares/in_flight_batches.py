"""The records of a share partition that are in flight, and a change of their states that is to be written.

`record_deliveries` decides when they change.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kcli_server.shares.state_batches import FINAL_STATES, RecordState, StateBatch

NO_MEMBER = ""
# The first and the last offset.
Range = tuple[int, int]


class DeadRecords(NamedTuple):
    """A range of records to dead-letter, because a member has `rejected` them, or they were delivered too often."""

    first_offset: int
    last_offset: int
    delivery_count: int
    rejected: bool


@dataclass(slots=True, eq=False)
class InFlightBatch:
    """A range of a share partition's in-flight records that have the same delivery state.

    acquired_range  the offsets first acquired together; batches split from them merge again when their states are equal
    lock_expiry_ms  when the member's acquisition lock expires
    pending_change  the state change that is being written, and will set `next_state`
    """

    first_offset: int
    last_offset: int
    state: RecordState
    delivery_count: int
    acquired_range: Range
    member_id: str = NO_MEMBER
    lock_expiry_ms: int = 0
    pending_change: StateChange | None = None
    next_state: RecordState = RecordState.AVAILABLE

    @property
    def record_count(self) -> int:
        return self.last_offset - self.first_offset + 1

    @property
    def is_available(self) -> bool:
        return self.state is RecordState.AVAILABLE and self.pending_change is None

    @property
    def is_acquired(self) -> bool:
        """Whether a member has the records, and has not acknowledged them."""
        return self.state is RecordState.ACQUIRED and self.pending_change is None

    @property
    def is_final(self) -> bool:
        return self.pending_change is None and self.state in FINAL_STATES

    def can_merge_with(self, neighbor: InFlightBatch) -> bool:
        if self.pending_change is not None or neighbor.pending_change is not None:
            return False
        return self._mergeable_state() == neighbor._mergeable_state()

    def _mergeable_state(self) -> tuple[object, ...]:
        if self.state in FINAL_STATES:
            return self.state, self.delivery_count
        return self.state, self.delivery_count, self.acquired_range, self.member_id, self.lock_expiry_ms

    def set_state(self, state: RecordState) -> None:
        """Set the records' state, releasing the acquisition lock and clearing the pending change."""
        self.state = state
        self.member_id = NO_MEMBER
        self.lock_expiry_ms = 0
        self.pending_change = None


@dataclass(slots=True, eq=False)
class StateChange:
    """A change of a share partition's state that is to be persisted with WriteShareGroupState.

    complete_count  how many records from the start offset on will not be delivered again
    dead_records    the records to dead-letter when the change is complete or rolled back
    """

    in_flight_batches: list[InFlightBatch] = field(default_factory=list)
    start_offset: int = -1
    complete_count: int = 0
    state_batches: Sequence[StateBatch] = ()
    dead_records: list[DeadRecords] = field(default_factory=list)
