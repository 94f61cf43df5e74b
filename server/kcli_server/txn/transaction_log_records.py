"""The records of __transaction_state: one for each transactional id, with its whole state.

transaction.version decides which version is written: 0 below level 1, and 1 from there on, which has the previous and
next producer id. Both are read.
Source: KIP-98 (version 0), KIP-890 (version 1).
"""

from collections.abc import Iterable, Mapping, Sequence

from kcli_protocol.codec import Malformed
from kcli_protocol.coordinator_schemas import schemas
from kcli_protocol.values import value_class
from kcli_server.model.coordination import Entry
from kcli_server.model.coordinator_records import RecordType, RecordTypes
from kcli_server.txn.transaction_metadata import TopicPartition, TransactionMetadata, TransactionState

FLEXIBLE_SINCE = 1  # the level of transaction.version


@value_class
class TransactionLogKey:
    transactional_id: str


@value_class
class PartitionsSchema:
    topic: str
    partition_ids: Sequence[int]


@value_class
class TransactionLogValue:
    producer_id: int
    producer_epoch: int
    transaction_timeout_ms: int
    transaction_status: int
    transaction_last_update_timestamp_ms: int
    transaction_start_timestamp_ms: int
    transaction_partitions: Sequence[PartitionsSchema] | None = None
    previous_producer_id: int = -1
    next_producer_id: int = -1
    client_transaction_version: int = 0
    next_producer_epoch: int = -1


def _record_types(written_version: int) -> RecordTypes:
    schema, nested = schemas("TRANSACTIONS")[0], {"transaction_partitions": PartitionsSchema}
    return RecordTypes(
        RecordType(
            number=0,
            key=TransactionLogKey,
            value=TransactionLogValue,
            schema=schema,
            written=written_version,
            nested=nested,
        )
    )


TYPES = (_record_types(0), _record_types(1))  # by the version that is written


def transaction_record(transactional_id: str, txn: TransactionMetadata | None, transaction_version: int) -> Entry:
    """Build the __transaction_state record of a transactional id, or its tombstone if `txn` is None."""
    types = TYPES[transaction_version >= FLEXIBLE_SINCE]
    return types.entry(TransactionLogKey(transactional_id), None if txn is None else _to_value(txn))


def read_transaction_record(record: Entry) -> tuple[str, TransactionMetadata | None] | None:
    """Decode a record to its transactional id and state (None for a tombstone).

    Returns None for an unknown record type.

    Raises Malformed: the record cannot be read, or has an unknown status.
    """
    key_and_value = TYPES[1].read(record)
    if key_and_value is None:
        return None
    key, value = key_and_value
    return key.transactional_id, None if value is None else _from_value(value)


def partitions_by_topic(partitions: Iterable[TopicPartition]) -> Mapping[str, list[int]]:
    """Group partition indexes by topic, with both sorted."""
    by_topic: dict[str, list[int]] = {}
    for topic, index in sorted(partitions):
        by_topic.setdefault(topic, []).append(index)
    return by_topic


def _to_value(txn: TransactionMetadata) -> TransactionLogValue:
    topics = [PartitionsSchema(topic, indexes) for topic, indexes in partitions_by_topic(txn.partitions).items()]
    return TransactionLogValue(
        txn.producer_id,
        txn.producer_epoch,
        txn.timeout_ms,
        txn.state,
        txn.updated_ms,
        txn.started_ms,
        # Kafka reads null and an empty list alike, but requires a list in all other states.
        None if txn.state is TransactionState.EMPTY else topics,
        txn.previous_producer_id,
        txn.next_producer_id,
        txn.version,
    )


def _from_value(value: TransactionLogValue) -> TransactionMetadata:
    try:
        state = TransactionState(value.transaction_status)
    except ValueError as e:
        raise Malformed(f"a transaction has the unknown status {value.transaction_status}") from e
    return TransactionMetadata(
        value.producer_id,
        value.producer_epoch,
        value.transaction_timeout_ms,
        state,
        frozenset(
            TopicPartition(topic.topic, index)
            for topic in value.transaction_partitions or ()
            for index in topic.partition_ids
        ),
        value.transaction_last_update_timestamp_ms,
        value.transaction_start_timestamp_ms,
        value.previous_producer_id,
        value.next_producer_id,
        value.client_transaction_version,
    )
