"""Adding partitions to a transaction (the first partition starts it), and verifying that they have been added.

A leader checks that for the first batch of each transaction, so that a late batch cannot open a transaction that
no client will end. With transactions v2 the leader adds the partition itself.
Source: KIP-98, KIP-890.
"""

from collections.abc import Collection, Mapping

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.model.coordination import Decision, Now, Producer
from kcli_server.txn.transaction_metadata import PREPARED, TopicPartition, TransactionMetadata, TransactionState
from kcli_server.txn.transaction_state_manager import TransactionStateManager


def add_partitions(
    manager: TransactionStateManager,
    now: Now,
    transactional_id: str,
    producer: Producer,
    partitions: Collection[TopicPartition],
    version: int = 0,
) -> Decision[None]:
    """Add partitions to the transaction; start one if none is open.

    version  the client's transaction.version
    raises   Rejected: INVALID_REQUEST, INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS
    """
    txn = _require_open_to(manager, transactional_id, producer)
    if txn.state is TransactionState.ONGOING and txn.partitions.issuperset(partitions):
        return Decision((), None)
    updated = txn.add_partitions(frozenset(partitions), version, now.timestamp_ms)
    return manager.record_transition(transactional_id, updated, None)


def verify_partitions(
    manager: TransactionStateManager, transactional_id: str, producer: Producer, partitions: Collection[TopicPartition]
) -> Mapping[TopicPartition, ErrorCode]:
    """Return NONE for each partition that is in the transaction, else TRANSACTION_ABORTABLE.

    Raises Rejected, as `add_partitions` does.
    """
    txn = _require_open_to(manager, transactional_id, producer)
    return {
        partition: ErrorCode.NONE if partition in txn.partitions else ErrorCode.TRANSACTION_ABORTABLE
        for partition in partitions
    }


def _require_open_to(
    manager: TransactionStateManager, transactional_id: str, producer: Producer
) -> TransactionMetadata:
    """Return this producer's transaction. Raises Rejected if partitions cannot be added to it now."""
    txn = manager.require_transaction(transactional_id)
    if txn.is_next_producer_id(producer.id):
        raise Rejected(ErrorCode.CONCURRENT_TRANSACTIONS)
    if txn.producer_id != producer.id:
        raise Rejected(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    if txn.producer_epoch != producer.epoch:
        raise Rejected(ErrorCode.PRODUCER_FENCED)
    if txn.state in PREPARED:
        raise Rejected(ErrorCode.CONCURRENT_TRANSACTIONS)
    return txn
