"""TransactionMetadata: the state of one transactional id: its producer, and its open or last transaction.

    Empty -> Ongoing -> PrepareCommit -> CompleteCommit -> Ongoing ...
                     -> PrepareAbort  -> CompleteAbort

The outcome of a transaction is decided once its Prepare state is in the log. Then markers are written to its
partitions, and the Complete state says that all of them are written. The methods that change the state return a new
value.

A producer is identified by a producer id and an epoch. A higher epoch fences the producers with lower ones. Clients of
transactions v2 get a higher epoch at the end of each transaction, so that a late batch cannot join the next one. For
other clients the epoch stays the same, and only rises to fence a producer. The highest epoch is never given to a
client, so that it can always be fenced; it gets a new producer id instead, which is decided with the Prepare state
(`next_producer_id`).

Source: KIP-98, KIP-360 (epochs rise without a new id), KIP-890 (transactions v2).
"""

from dataclasses import replace
from enum import IntEnum
from typing import NamedTuple

from kcli_protocol.values import value_class

NO_ID = NO_EPOCH = NO_TIME = -1
MAX_EPOCH = 32767
LAST_EPOCH = MAX_EPOCH - 1  # the highest epoch that a client gets
TV2 = 2  # the transaction.version from which on the epoch rises at the end of each transaction


class TransactionState(IntEnum):
    """The state of a transaction, numbered as in __transaction_state.

    DEAD and PREPARE_EPOCH_FENCE are never written.
    """

    EMPTY = 0
    ONGOING = 1
    PREPARE_COMMIT = 2
    PREPARE_ABORT = 3
    COMPLETE_COMMIT = 4
    COMPLETE_ABORT = 5
    DEAD = 6
    PREPARE_EPOCH_FENCE = 7

    @property
    def label(self) -> str:
        """The state's name as used in the protocol and by Kafka's tools, such as PrepareCommit."""
        return self.name.title().replace("_", "")


BY_LABEL = {state.label: state for state in TransactionState}
PREPARED = frozenset({TransactionState.PREPARE_COMMIT, TransactionState.PREPARE_ABORT})
COMPLETED = frozenset({TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT})
AT_REST = COMPLETED | {TransactionState.EMPTY}


class TopicPartition(NamedTuple):
    topic: str
    partition: int


@value_class
class TransactionMetadata:
    """The state of one transactional id.

    partitions            of the transaction that is open or being ended
    updated_ms            wall clock time of the latest record
    started_ms            wall clock time when the first partition was added
    previous_producer_id  the producer id before it last changed; the current id if it has not changed
    next_producer_id      the producer id that takes effect when the transaction has ended
    version               the transaction.version of the client that made the latest change
    """

    producer_id: int
    producer_epoch: int
    timeout_ms: int
    state: TransactionState = TransactionState.EMPTY
    partitions: frozenset[TopicPartition] = frozenset()
    updated_ms: int = NO_TIME
    started_ms: int = NO_TIME
    previous_producer_id: int = NO_ID
    next_producer_id: int = NO_ID
    version: int = 0

    @property
    def is_epoch_exhausted(self) -> bool:
        """Whether the producer epoch has reached its maximum, so that the next bump needs a new producer id."""
        return self.producer_epoch >= LAST_EPOCH

    def is_next_producer_id(self, producer_id: int) -> bool:
        """Return whether `producer_id` is the new id already given to a client that is still committing or aborting."""
        return self.state in PREPARED and producer_id == self.next_producer_id != NO_ID

    @property
    def is_commit(self) -> bool:
        return self.state is TransactionState.PREPARE_COMMIT

    def is_timed_out(self, timestamp_ms: int) -> bool:
        return self.state is TransactionState.ONGOING and self.started_ms + self.timeout_ms < timestamp_ms

    def is_expired(self, timestamp_ms: int, expiration_ms: int) -> bool:
        return self.state in AT_REST and self.updated_ms <= timestamp_ms - expiration_ms

    # state changes

    def initialize(self, producer_id: int, epoch: int, timeout_ms: int, timestamp_ms: int) -> TransactionMetadata:
        """Return the Empty state for a producer that starts or restarts with this id and epoch."""
        assert self.state in AT_REST, self.state
        return TransactionMetadata(
            producer_id, epoch, timeout_ms, updated_ms=timestamp_ms, previous_producer_id=self.producer_id
        )

    def with_new_id(self, producer_id: int, timestamp_ms: int) -> TransactionMetadata:
        """Return this state with a new producer id at epoch 0. The transaction must have ended."""
        assert self.state in AT_REST, self.state
        return replace(
            self,
            producer_id=producer_id,
            producer_epoch=0,
            updated_ms=timestamp_ms,
            previous_producer_id=self.producer_id,
        )

    def add_partitions(
        self, partitions: frozenset[TopicPartition], version: int, timestamp_ms: int
    ) -> TransactionMetadata:
        """Return the Ongoing state with `partitions` added. The first partitions start a transaction."""
        assert self.state not in PREPARED, self.state
        is_first = self.state is not TransactionState.ONGOING
        return replace(
            self,
            state=TransactionState.ONGOING,
            partitions=partitions if is_first else self.partitions | partitions,
            updated_ms=timestamp_ms,
            started_ms=timestamp_ms if is_first else self.started_ms,
            next_producer_id=NO_ID,
            version=version,
        )

    def prepare_end(
        self, commit: bool, epoch: int, version: int, next_producer_id: int, timestamp_ms: int
    ) -> TransactionMetadata:
        """Return the PrepareCommit or PrepareAbort state. With transactions v2, an empty transaction can be aborted."""
        assert self.state not in PREPARED, self.state
        assert not commit or self.state is TransactionState.ONGOING, self.state
        return replace(
            self,
            producer_epoch=epoch,
            state=TransactionState.PREPARE_COMMIT if commit else TransactionState.PREPARE_ABORT,
            updated_ms=timestamp_ms,
            started_ms=self.started_ms if self.state is TransactionState.ONGOING else timestamp_ms,
            next_producer_id=next_producer_id,
            version=version,
        )

    def complete(self, timestamp_ms: int) -> TransactionMetadata:
        """Return the CompleteCommit or CompleteAbort state, for when all markers are written."""
        assert self.state in PREPARED, self.state
        has_new_id = self.version >= TV2 and self.next_producer_id != NO_ID
        return replace(
            self,
            producer_id=self.next_producer_id if has_new_id else self.producer_id,
            producer_epoch=0 if has_new_id else self.producer_epoch,
            state=TransactionState.COMPLETE_COMMIT if self.is_commit else TransactionState.COMPLETE_ABORT,
            partitions=frozenset(),
            updated_ms=timestamp_ms,
            previous_producer_id=self.producer_id,
            next_producer_id=NO_ID,
        )
