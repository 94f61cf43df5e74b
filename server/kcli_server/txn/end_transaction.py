"""The end of a transaction, requested by its producer, or decided by the coordinator after a timeout.

The decision is a record (PrepareCommit, PrepareAbort). From then on the outcome is final, and the client gets its
response. Markers follow, and when all of them are written, a second record (`complete_transaction`).

The results for a client of transactions v1, which must send the current epoch:

    state            commit                   abort
    Ongoing          PrepareCommit            PrepareAbort
    PrepareCommit    CONCURRENT_TRANSACTIONS  INVALID_TXN_STATE
    PrepareAbort     INVALID_TXN_STATE        CONCURRENT_TRANSACTIONS
    CompleteCommit   success                  INVALID_TXN_STATE
    CompleteAbort    INVALID_TXN_STATE        success
    Empty            INVALID_TXN_STATE        INVALID_TXN_STATE

With transactions v2 the epoch rises with each end. So a repeated request has the previous epoch, and only such a
request succeeds without a change. A request with the current epoch is about the next transaction: it can be aborted
before any partition was added, because the coordinator may not know what the producer tried. While markers are being
written, the client has to repeat both requests.
Source: KIP-98, KIP-890, KAFKA-18464.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class
from kcli_server.model.coordination import Decision, Now, Producer
from kcli_server.txn.transaction_metadata import (
    AT_REST,
    COMPLETED,
    LAST_EPOCH,
    MAX_EPOCH,
    NO_EPOCH,
    NO_ID,
    PREPARED,
    TV2,
    TransactionMetadata,
    TransactionState,
)
from kcli_server.txn.transaction_state_manager import SendMarkers, TransactionStateManager

NO_PRODUCER = Producer(-1, -1)  # the response to clients of transactions v1


@value_class
class TransactionEnd:
    """The parameters of an EndTxn request. `version` is the client's transaction.version."""

    transactional_id: str
    producer: Producer
    commit: bool
    version: int = 0

    @property
    def is_v2(self) -> bool:
        return self.version >= TV2


def end_transaction(
    manager: TransactionStateManager, now: Now, request: TransactionEnd, new_id: int | None = None
) -> Decision[Producer | None]:
    """End a transaction at the request of its producer.

    returns  the producer with its next id and epoch; None: repeat the call with an unused producer id
    raises   Rejected: INVALID_REQUEST, INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS,
             INVALID_TXN_STATE
    """
    txn = manager.require_transaction(request.transactional_id)
    if txn.is_next_producer_id(request.producer.id):
        raise Rejected(ErrorCode.CONCURRENT_TRANSACTIONS)
    is_repeated = request.is_v2 and _has_previous_epoch(txn, request.producer)
    if txn.producer_id != request.producer.id and not is_repeated:
        raise Rejected(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    if request.is_v2 and txn.state in PREPARED:
        # Before the check of the epoch: an abort right after a commit has the next epoch, and is not from a zombie.
        raise Rejected(ErrorCode.CONCURRENT_TRANSACTIONS)
    if txn.producer_epoch != request.producer.epoch and not (txn.state in COMPLETED and is_repeated):
        raise Rejected(ErrorCode.PRODUCER_FENCED)
    if not _needs_decision(txn, request, is_repeated=is_repeated):
        if not request.is_v2:
            return Decision((), NO_PRODUCER)
        if txn.producer_epoch == MAX_EPOCH:
            return _assign_new_id(manager, now, request.transactional_id, txn, new_id)
        return Decision((), Producer(txn.producer_id, txn.producer_epoch))
    if not request.is_v2:
        return _prepare_end(manager, now, request=request, txn=txn, epoch=txn.producer_epoch, next_id=NO_ID)
    if txn.is_epoch_exhausted and new_id is None:
        return Decision((), None)
    if txn.producer_epoch == MAX_EPOCH and request.commit:
        raise Rejected(ErrorCode.PRODUCER_FENCED)  # no client has this epoch
    next_id = new_id if txn.is_epoch_exhausted and new_id is not None else NO_ID
    return _prepare_end(
        manager, now, request=request, txn=txn, epoch=min(txn.producer_epoch + 1, MAX_EPOCH), next_id=next_id
    )


def _has_previous_epoch(txn: TransactionMetadata, producer: Producer) -> bool:
    """Return whether `producer` has the epoch from just before the last bump, so its EndTxn is a retry.

    This applies to transactions v2, where each EndTxn bumps the producer epoch.
    """
    if txn.producer_id == producer.id:
        return txn.producer_epoch == producer.epoch + 1
    return txn.previous_producer_id == producer.id and producer.epoch == LAST_EPOCH and txn.producer_epoch == 0


def _needs_decision(txn: TransactionMetadata, request: TransactionEnd, *, is_repeated: bool) -> bool:
    """Return whether EndTxn must write a Prepare record; False if the transaction has already ended as requested.

    Raises Rejected, according to the table in the module's docstring.
    """
    commit = request.commit
    if txn.state is TransactionState.ONGOING:
        return True
    if txn.state is (TransactionState.PREPARE_COMMIT if commit else TransactionState.PREPARE_ABORT):
        raise Rejected(ErrorCode.CONCURRENT_TRANSACTIONS)
    has_ended = txn.state is (TransactionState.COMPLETE_COMMIT if commit else TransactionState.COMPLETE_ABORT)
    if has_ended and (is_repeated or not request.is_v2):
        return False
    if request.is_v2 and not commit and not is_repeated and txn.state in AT_REST:
        return True
    raise Rejected(
        ErrorCode.INVALID_TXN_STATE,
        f"The transaction is in state {txn.state.label}, and cannot be {'committed' if commit else 'aborted'}.",
    )


def _assign_new_id(
    manager: TransactionStateManager, now: Now, transactional_id: str, txn: TransactionMetadata, new_id: int | None
) -> Decision[Producer | None]:
    """Assign a new producer id after an abort bumped the producer epoch to MAX_EPOCH, which no client may use."""
    if new_id is None:
        return Decision((), None)
    updated = txn.with_new_id(new_id, now.timestamp_ms)
    manager.remember_previous_epoch(transactional_id, updated, LAST_EPOCH)
    return manager.record_transition(transactional_id, updated, Producer(new_id, 0))


def _prepare_end(
    manager: TransactionStateManager,
    now: Now,
    request: TransactionEnd,
    txn: TransactionMetadata,
    epoch: int,
    next_id: int,
) -> Decision[Producer | None]:
    transactional_id = request.transactional_id
    prepared = txn.prepare_end(request.commit, epoch, TV2 if request.is_v2 else 0, next_id, now.timestamp_ms)
    response = NO_PRODUCER
    if request.is_v2:
        manager.remember_previous_epoch(transactional_id, prepared, txn.producer_epoch)
        response = Producer(next_id, 0) if next_id != NO_ID else Producer(prepared.producer_id, epoch)
    return manager.record_transition(transactional_id, prepared, response, SendMarkers(transactional_id, prepared))


def abort_transaction(manager: TransactionStateManager, now: Now, transactional_id: str) -> Decision[None]:
    """Abort an open transaction, and fence its producer by a higher epoch."""
    txn = manager.transactions[transactional_id]
    assert txn.state is TransactionState.ONGOING, txn.state
    epoch, version = min(txn.producer_epoch + 1, MAX_EPOCH), TV2 if manager.transaction_version() >= TV2 else 0
    prepared = txn.prepare_end(False, epoch, version, NO_ID, now.timestamp_ms)
    # With transactions v2 the producer may find out by itself that it was aborted, and continue with the higher epoch.
    manager.remember_previous_epoch(transactional_id, prepared, txn.producer_epoch if version else NO_EPOCH)
    return manager.record_transition(transactional_id, prepared, None, SendMarkers(transactional_id, prepared))


def complete_transaction(
    manager: TransactionStateManager, now: Now, transactional_id: str, prepared: TransactionMetadata
) -> Decision[None]:
    """Move a transaction to its Complete state once all markers are written. Does nothing if `prepared` is stale."""
    if manager.transactions.get(transactional_id) != prepared:
        return Decision((), None)
    completed = prepared.complete(now.timestamp_ms)
    manager.remember_previous_epoch(transactional_id, completed, manager.previous_epoch(transactional_id))
    return manager.record_transition(transactional_id, completed, None)
