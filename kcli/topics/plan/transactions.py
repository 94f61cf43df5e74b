"""Find the transaction to abort, hanging transactions, and transactions that block consumers. Source: KIP-664."""

from collections.abc import Iterable, Mapping, Sequence

from kcli.client.model import Topic, TopicPartition
from kcli.client.model.transactions import (
    ActiveProducer,
    BlockingTransaction,
    HangingTransaction,
    Transaction,
    TransactionListing,
)
from kcli.errors import Failure

MINUTE_MS = 60_000
OpenTransaction = tuple[TopicPartition, ActiveProducer]


def find_open_transaction(producers: Iterable[ActiveProducer], partition: TopicPartition, start: int) -> ActiveProducer:
    """The producer whose open transaction begins at an offset. Raises Failure with Kafka's message."""
    for producer in producers:
        if producer.start == start:
            return producer
    raise Failure(f"Could not find any open transactions starting at offset {start} on partition {partition}")


def partitions_on(topics: Iterable[Topic], broker: int | None) -> tuple[TopicPartition, ...]:
    """The partitions with a replica on a broker, or all partitions for None."""
    return tuple(
        TopicPartition(topic.name, partition.id)
        for topic in topics
        for partition in topic.partitions
        if broker is None or broker in partition.replicas
    )


def long_open_transactions(
    producers: Mapping[TopicPartition, Sequence[ActiveProducer]], now_ms: int, timeout_minutes: int
) -> tuple[OpenTransaction, ...]:
    """Open transactions whose last record is older than a timeout."""
    return tuple(
        (partition, producer)
        for partition, partition_producers in sorted(producers.items())
        for producer in partition_producers
        if producer.start is not None and now_ms - producer.last_timestamp_ms > timeout_minutes * MINUTE_MS
    )


def hanging_transactions(
    candidates: Iterable[OpenTransaction],
    listed: Iterable[TransactionListing],
    described: Mapping[str, Transaction],
    now_ms: int,
) -> tuple[HangingTransaction, ...]:
    """Return the hanging transactions: open in a partition, but not known there to any coordinator."""
    ids = {transaction.producer_id: transaction.id for transaction in listed}
    hanging = []
    for partition, producer in candidates:
        transaction = described.get(ids.get(producer.producer_id, ""))
        if transaction is None or partition not in transaction.partitions:
            minutes = (now_ms - producer.last_timestamp_ms) // MINUTE_MS
            hanging.append(HangingTransaction(*partition, producer, minutes))
    return tuple(hanging)


def blocking_transactions(
    records_held_back: Mapping[TopicPartition, int],
    producers: Mapping[TopicPartition, Sequence[ActiveProducer]],
    described: Iterable[Transaction],
    now_ms: int,
) -> tuple[BlockingTransaction, ...]:
    """Return the open transactions that block read_committed consumers, the most blocked records first.

    records_held_back  the number of blocked records, by partition
    producers          the active producers of these partitions
    described          the transactions of these producers
    """
    blocking = []
    for transaction in described:
        last_write_ms = {
            partition: producer.last_timestamp_ms
            for partition, partition_producers in producers.items()
            for producer in partition_producers
            if producer.producer_id == transaction.producer_id
            and producer.start is not None
            and partition in transaction.partitions
        }
        if transaction.start_ms is not None and last_write_ms:
            blocking.append(
                BlockingTransaction(
                    transaction.id,
                    open_ms=max(0, now_ms - transaction.start_ms),
                    quiet_ms=max(0, now_ms - max(last_write_ms.values())),
                    left_ms=max(0, transaction.start_ms + transaction.timeout_ms - now_ms),
                    records=sum(records_held_back[partition] for partition in last_write_ms),
                    partitions=tuple(sorted(last_write_ms)),
                )
            )
    return tuple(sorted(blocking, key=lambda transaction: (-transaction.records, transaction.id)))
