"""ShareCoordinatorShard: the states of the share partitions of one partition of __share_group_state.

The leader of a partition reads its state when it starts to share it, and writes the changes. A leader with an older
leader epoch or state epoch is rejected: so a leader that was replaced cannot acknowledge records any more.

Most records of a state contain only changes; from time to time a snapshot of the whole state is written. The log before
the oldest current snapshot is redundant, and deleted. Each request is about several share partitions, which succeed or
fail independently.

Source: KIP-932; KIP-1226 (delivery complete count).
"""

from collections.abc import Callable, Collection, Hashable, Iterable
from dataclasses import dataclass, replace
from typing import NamedTuple
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class
from kcli_server.model.coordination import Decision, Entry, Now, Timer
from kcli_server.shares.share_state_records import TYPES, SnapshotKey, SnapshotValue, UpdateKey, UpdateValue
from kcli_server.shares.state_batches import StateBatch, combine_batches

UPKEEP = "upkeep"
NONE_YET = -1  # instead of a start offset, an epoch, or a count


@value_class
class ShareCoordinatorConfig:
    """The share coordinator's configs.

    `updates` is the number of update records between two snapshots of a share partition's state. `upkeep_ms` is the
    interval between checks for redundant __share_group_state records.
    """

    updates: int = 500
    upkeep_ms: int = 300_000


@value_class
class DeleteBefore:
    """An instruction to the coordinator runtime: delete the redundant __share_group_state records before `offset`."""

    offset: int


class SharePartitionKey(NamedTuple):
    """Identifies a share partition: a topic partition as consumed by one share group."""

    group_id: str
    topic_id: UUID
    partition: int


class StateWrite(NamedTuple):
    """A leader's request to change a share partition's state. -1 leaves the start offset, or an epoch, unchanged."""

    key: SharePartitionKey
    state_epoch: int
    leader_epoch: int
    start_offset: int
    complete_count: int
    batches: Collection[StateBatch]


@dataclass(slots=True)
class StoredShareState:
    """The stored state of a share partition.

    leader_epoch, state_epoch  the highest in any request: lower ones are rejected
    updates                    since the last snapshot, which is at `snapshot_offset` of the log
    """

    state: SnapshotValue
    leader_epoch: int
    state_epoch: int
    updates: int = 0
    snapshot_offset: int = 0


class ShareCoordinatorShard:
    def __init__(self, config: ShareCoordinatorConfig, exists: Callable[[UUID, int], bool]) -> None:
        """Create an empty shard. `exists(topic_id, index)` checks whether a partition currently exists."""
        self._config = config
        self._exists = exists
        self.states: dict[SharePartitionKey, StoredShareState] = {}
        self._last_offset = 0

    # replay

    def replay(self, entry: Entry, offset: int, producer_id: int) -> None:
        self._last_offset = offset
        record = TYPES.read(entry)
        if record is None:
            return
        record_key, value = record
        share_partition = SharePartitionKey(record_key.group_id, record_key.topic_id, record_key.partition)
        stored = self.states.get(share_partition)
        if value is None:
            self.states.pop(share_partition, None)
        elif isinstance(value, SnapshotValue):
            leader_epoch = max(value.leader_epoch, 0 if stored is None else stored.leader_epoch)
            state_epoch = max(value.state_epoch, 0 if stored is None else stored.state_epoch)
            self.states[share_partition] = StoredShareState(value, leader_epoch, state_epoch, snapshot_offset=offset)
        elif stored is not None:  # without a snapshot, the state was deleted
            stored.state = _apply_update(stored.state, value)
            stored.leader_epoch = max(stored.leader_epoch, value.leader_epoch)
            stored.updates += 1

    def on_transaction_end(self, producer_id: int, committed: bool) -> None:
        """Do nothing: records of __share_group_state are never part of a transaction."""

    def on_loaded(self, now: Now) -> Decision[None]:
        return Decision((), None, (Timer(UPKEEP, now.ms + self._config.upkeep_ms),))

    def on_timer(self, key: Hashable, now: Now) -> Decision[None]:
        """Delete redundant records, and rewrite old snapshots so that more of the log becomes redundant."""
        oldest_offset = min((stored.snapshot_offset for stored in self.states.values()), default=self._last_offset)
        records = []
        if any(stored.updates for stored in self.states.values()):
            for state_key, stored in self.states.items():
                state = stored.state
                if state.write_timestamp <= now.timestamp_ms - self._config.upkeep_ms:
                    snapshot = replace(state, snapshot_epoch=state.snapshot_epoch + 1, write_timestamp=now.timestamp_ms)
                    records.append(TYPES.entry(SnapshotKey(*state_key), snapshot))
        timer = Timer(UPKEEP, now.ms + self._config.upkeep_ms)
        return Decision(tuple(records), None, (timer, DeleteBefore(oldest_offset)))

    # requests: the response has a result or an error for each share partition

    def initialize_states(
        self, requests: Iterable[tuple[SharePartitionKey, int, int]], now: Now
    ) -> Decision[list[Rejected | None]]:
        """Handle InitializeShareGroupState: set the state epoch and start offset of each share partition.

        Errors: FENCED_STATE_EPOCH, UNKNOWN_TOPIC_OR_PARTITION.

        A request without a start offset does not change an existing state: the group coordinator may have missed, or
        lost, the response to an earlier request, and members may have started to read since.
        """

        def initialize(request: tuple[SharePartitionKey, int, int]) -> tuple[Entry | None, None]:
            share_partition, state_epoch, start_offset = request
            self._check_exists(share_partition)
            stored = self.states.get(share_partition)
            if stored is not None and NONE_YET != state_epoch < stored.state_epoch:
                raise Rejected(ErrorCode.FENCED_STATE_EPOCH)
            if stored is not None and start_offset == NONE_YET:
                return None, None
            state = SnapshotValue(
                snapshot_epoch=0 if stored is None else stored.state.snapshot_epoch + 1,
                state_epoch=state_epoch,
                leader_epoch=0,
                start_offset=start_offset,
                create_timestamp=now.timestamp_ms,
                write_timestamp=now.timestamp_ms,
                state_batches=(),
                delivery_complete_count=NONE_YET if start_offset == NONE_YET else 0,
            )
            return TYPES.entry(SnapshotKey(*share_partition), state), None

        return _decide_each(requests, initialize)

    def write_states(self, writes: Iterable[StateWrite], now: Now) -> Decision[list[Rejected | None]]:
        """Write state changes of share partitions.

        Errors: FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, INVALID_REQUEST (never initialized),
        UNKNOWN_TOPIC_OR_PARTITION.
        """

        def write_state(write: StateWrite) -> tuple[Entry, None]:
            stored = self._require_state(write.key, write.leader_epoch, "Write")
            if NONE_YET != write.state_epoch < stored.state_epoch:
                raise Rejected(ErrorCode.FENCED_STATE_EPOCH)
            self._check_exists(write.key)
            return self._record(stored, write, stored.state.leader_epoch, now), None

        return _decide_each(writes, write_state)

    def read_states(
        self, requests: Iterable[tuple[SharePartitionKey, int]], now: Now
    ) -> Decision[list[SnapshotValue | Rejected | None]]:
        """Read the states of share partitions.

        The leader epoch in a request fences older leaders; it is -1 if the reader is not a leader.

        Errors: FENCED_LEADER_EPOCH, INVALID_REQUEST (it was never initialized), UNKNOWN_TOPIC_OR_PARTITION.
        """

        def read_state(request: tuple[SharePartitionKey, int]) -> tuple[Entry | None, SnapshotValue]:
            share_partition, leader_epoch = request
            stored = self._require_state(share_partition, leader_epoch, "Read")
            self._check_exists(share_partition)
            state = stored.state
            if leader_epoch in (NONE_YET, stored.leader_epoch):
                return None, state
            only_epoch = StateWrite(
                share_partition, state.state_epoch, leader_epoch, state.start_offset, state.delivery_complete_count, ()
            )
            return self._record(stored, only_epoch, leader_epoch, now), state

        return _decide_each(requests, read_state)

    def read_summaries(
        self, share_partitions: Iterable[SharePartitionKey]
    ) -> Decision[list[SnapshotValue | Rejected | None]]:
        """Read each share partition's state, or None if it was never initialized.

        Errors: UNKNOWN_TOPIC_OR_PARTITION.
        """

        def read_summary(share_partition: SharePartitionKey) -> tuple[None, SnapshotValue | None]:
            self._check_exists(share_partition)
            stored = self.states.get(share_partition)
            return None, None if stored is None else stored.state

        return _decide_each(share_partitions, read_summary)

    def delete_states(self, share_partitions: Iterable[SharePartitionKey]) -> Decision[list[Rejected | None]]:
        """Delete the states of share partitions. Errors: UNKNOWN_TOPIC_OR_PARTITION."""

        def delete_state(share_partition: SharePartitionKey) -> tuple[Entry | None, None]:
            self._check_exists(share_partition)
            return (TYPES.entry(SnapshotKey(*share_partition), None) if share_partition in self.states else None), None

        return _decide_each(share_partitions, delete_state)

    def on_topics_deleted(self, topic_ids: Collection[UUID]) -> Decision[None]:
        share_partitions = [share_partition for share_partition in self.states if share_partition.topic_id in topic_ids]
        return Decision(
            tuple(TYPES.entry(SnapshotKey(*share_partition), None) for share_partition in share_partitions), None
        )

    def _check_exists(self, share_partition: SharePartitionKey) -> None:
        """Check that the cluster has the partition. Raises Rejected(UNKNOWN_TOPIC_OR_PARTITION)."""
        if not self._exists(share_partition.topic_id, share_partition.partition):
            raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)

    def _require_state(self, share_partition: SharePartitionKey, leader_epoch: int, operation: str) -> StoredShareState:
        """Return the state of an initialized share partition, unless a later leader epoch has fenced `leader_epoch`.

        Raises Rejected: INVALID_REQUEST, FENCED_LEADER_EPOCH.
        """
        stored = self.states.get(share_partition)
        if stored is None:
            message = f"{operation} operation on uninitialized share partition not allowed."
            raise Rejected(ErrorCode.INVALID_REQUEST, message)
        if NONE_YET != leader_epoch < stored.leader_epoch:
            raise Rejected(ErrorCode.FENCED_LEADER_EPOCH)
        return stored

    def _record(self, stored: StoredShareState, write: StateWrite, leader_epoch: int, now: Now) -> Entry:
        """Build the __share_group_state record for a write: an update, or a full snapshot after many updates."""
        state = stored.state
        # Writes of Apache Kafka's leaders may overtake one another: a late one must not undo any progress.
        start_offset, complete_count = max(
            (write.start_offset, write.complete_count), (state.start_offset, state.delivery_complete_count)
        )
        batches = combine_batches((), write.batches, start_offset)
        update = UpdateValue(state.snapshot_epoch, leader_epoch, start_offset, batches, complete_count)
        if stored.updates < self._config.updates:
            return TYPES.entry(UpdateKey(*write.key), update)
        snapshot = replace(
            _apply_update(state, update),
            snapshot_epoch=state.snapshot_epoch + 1,
            create_timestamp=now.timestamp_ms,
            write_timestamp=now.timestamp_ms,
        )
        return TYPES.entry(SnapshotKey(*write.key), snapshot)


def _apply_update(state: SnapshotValue, update: UpdateValue) -> SnapshotValue:
    start_offset = state.start_offset if update.start_offset == NONE_YET else update.start_offset
    return replace(
        state,
        leader_epoch=state.leader_epoch if update.leader_epoch == NONE_YET else update.leader_epoch,
        start_offset=start_offset,
        state_batches=combine_batches(state.state_batches, update.state_batches, start_offset),
        delivery_complete_count=update.delivery_complete_count,
    )


def _decide_each[T, R](
    requests: Iterable[T], decide: Callable[[T], tuple[Entry | None, R]]
) -> Decision[list[R | Rejected]]:
    """Call `decide` for each request, and collect the records to append and each request's result or error."""
    records, results = [], list[R | Rejected]()
    for request in requests:
        try:
            record, result = decide(request)
        except Rejected as error:
            results.append(error)
            continue
        results.append(result)
        if record is not None:
            records.append(record)
    return Decision(tuple(records), results)
