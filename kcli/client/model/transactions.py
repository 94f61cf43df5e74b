"""Transactions in the view of their coordinators, and producers in the view of partitions."""

from typing import NamedTuple

from kcli.client.model import TopicPartition


class TransactionListing(NamedTuple):
    """A transactional id, with the broker id of its coordinator, and Kafka's name for its state."""

    id: str
    coordinator: int
    producer_id: int
    state: str


class Transaction(NamedTuple):
    """The state of a transactional id, as its coordinator describes it.

    `start_ms` is None if no transaction is open.
    """

    id: str
    coordinator: int
    producer_id: int
    producer_epoch: int
    state: str
    timeout_ms: int
    start_ms: int | None
    partitions: tuple[TopicPartition, ...]


class ActiveProducer(NamedTuple):
    """The state that a partition keeps for a producer.

    `start` is the first offset of its open transaction. Other numbers are -1 if they are not set.
    """

    producer_id: int
    epoch: int
    coordinator_epoch: int
    last_sequence: int
    last_timestamp_ms: int
    start: int | None


class HangingTransaction(NamedTuple):
    """A transaction that is open in a partition's log, but that no transaction coordinator knows."""

    topic: str
    partition: int
    producer: ActiveProducer
    minutes: int


class BlockingTransaction(NamedTuple):
    """An open transaction that blocks consumers with read_committed.

    open_ms     time since it began
    quiet_ms    time since its producer last wrote a record
    left_ms     time until its coordinator aborts it
    records     the number of offsets from its first record to the end
    partitions  the blocked partitions
    """

    id: str
    open_ms: int
    quiet_ms: int
    left_ms: int
    records: int
    partitions: tuple[TopicPartition, ...]
