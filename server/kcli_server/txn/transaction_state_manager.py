"""TransactionStateManager: the state of each transactional id of one shard. Decisions read it; only replay changes it.

One thing is not in the log: the epoch that a producer had before its current epoch. A producer that retries a request
because it missed the response still sends that epoch. After a failover it is rejected, and has to start again.
Source: KIP-360.
"""

from collections.abc import Callable

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class
from kcli_server.model.coordination import Decision, Entry
from kcli_server.txn.transaction_log_records import read_transaction_record, transaction_record
from kcli_server.txn.transaction_metadata import NO_EPOCH, TransactionMetadata, TransactionState


@value_class
class TransactionConfig:
    """The configs of the transaction coordinator.

    max_timeout_ms       the longest transaction timeout that a client may request
    expiration_ms        transactional.id.expiration.ms
    overdue_interval_ms  between two checks for transactions that have timed out
    expired_interval_ms  between two checks for transactional ids that have expired
    """

    max_timeout_ms: int = 900_000
    expiration_ms: int = 604_800_000
    overdue_interval_ms: int = 10_000
    expired_interval_ms: int = 3_600_000


@value_class
class SendMarkers:
    """An instruction to write this prepared transaction's commit or abort markers, then call `complete_transaction`."""

    transactional_id: str
    txn: TransactionMetadata


class TransactionStateManager:
    """The transactions of one shard. `transaction_version` returns the cluster's current transaction.version."""

    def __init__(self, config: TransactionConfig, transaction_version: Callable[[], int]) -> None:
        self.transactions: dict[str, TransactionMetadata] = {}
        self.configs = config
        self.transaction_version = transaction_version
        self._previous_epochs: dict[str, tuple[int, int, int]] = {}  # by id: producer id, epoch, epoch before that

    def replay(self, entry: Entry, offset: int, producer_id: int) -> None:
        """Apply a record that is in the log. Raises Malformed."""
        record = read_transaction_record(entry)
        if record is None:
            return
        transactional_id, txn = record
        if txn is None or txn.state is TransactionState.DEAD:
            self.transactions.pop(transactional_id, None)
            self._previous_epochs.pop(transactional_id, None)
        else:
            self.transactions[transactional_id] = txn
            self.on_transition(txn)

    def on_transition(self, txn: TransactionMetadata) -> None:
        """Do nothing; a hook for subclasses, called after a new state of a transactional id has been replayed."""

    def require_transaction(self, transactional_id: str) -> TransactionMetadata:
        """The state of a transactional id.

        Raises Rejected: INVALID_REQUEST (an empty id), INVALID_PRODUCER_ID_MAPPING (an unknown id).
        """
        if not transactional_id:
            raise Rejected(ErrorCode.INVALID_REQUEST)
        txn = self.transactions.get(transactional_id)
        if txn is None:
            raise Rejected(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
        return txn

    def previous_epoch(self, transactional_id: str) -> int:
        """The epoch that the producer had before its current one; -1 if that is not known."""
        txn = self.transactions.get(transactional_id)
        producer_id, epoch, previous_epoch = self._previous_epochs.get(transactional_id, (0, NO_EPOCH, NO_EPOCH))
        is_current = txn is not None and (txn.producer_id, txn.producer_epoch) == (producer_id, epoch)
        return previous_epoch if is_current else NO_EPOCH

    def remember_previous_epoch(self, transactional_id: str, txn: TransactionMetadata, previous_epoch: int) -> None:
        """Remember the producer epoch that preceded the epoch in `txn`.

        It takes effect once `txn` has been replayed.
        """
        self._previous_epochs[transactional_id] = txn.producer_id, txn.producer_epoch, previous_epoch

    def record_transition[R](
        self, transactional_id: str, txn: TransactionMetadata, response: R, *effects: object
    ) -> Decision[R]:
        """Return the decision that writes `txn` as the new state of a transactional id."""
        record = transaction_record(transactional_id, txn, self.transaction_version())
        return Decision((record,), response, effects)
