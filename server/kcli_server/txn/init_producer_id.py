"""InitProducerId: a producer with a transactional id starts, or starts again, and fences all producers before it.

Each new producer gets the next epoch. If a previous producer has left a transaction open, it is aborted first; until
then the client gets CONCURRENT_TRANSACTIONS. A producer that sends its current id and epoch (KIP-360) continues after
an error, instead of being treated as new; it is rejected if another producer has started since.
Source: KIP-98, KIP-360, KIP-890.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class
from kcli_server.model.coordination import Decision, Now, Producer
from kcli_server.txn.end_transaction import abort_transaction
from kcli_server.txn.transaction_metadata import (
    LAST_EPOCH,
    MAX_EPOCH,
    NO_EPOCH,
    PREPARED,
    TransactionMetadata,
    TransactionState,
)
from kcli_server.txn.transaction_state_manager import TransactionStateManager


@value_class
class ProducerInit:
    """The parameters of an InitProducerId request. `current` is the producer's current id and epoch, if any."""

    transactional_id: str
    timeout_ms: int
    current: Producer | None = None


InitResult = Producer | ErrorCode


def init_producer_id(
    manager: TransactionStateManager, now: Now, request: ProducerInit, new_id: int | None = None
) -> Decision[InitResult | None]:
    """Give a producer its id and epoch.

    new_id   an unused producer id
    returns  the producer; CONCURRENT_TRANSACTIONS: the records abort the previous transaction first; None: repeat the
             call with a new id
    raises   Rejected: INVALID_REQUEST, INVALID_TRANSACTION_TIMEOUT, CONCURRENT_TRANSACTIONS, PRODUCER_FENCED
    """
    transactional_id, current = request.transactional_id, request.current
    if not transactional_id:
        raise Rejected(ErrorCode.INVALID_REQUEST)
    if not 0 < request.timeout_ms <= manager.configs.max_timeout_ms:
        raise Rejected(ErrorCode.INVALID_TRANSACTION_TIMEOUT)
    txn = manager.transactions.get(transactional_id)
    if txn is None:
        if new_id is None:
            return Decision((), None)
        txn = TransactionMetadata(new_id, NO_EPOCH, request.timeout_ms)
        return _initialize(
            manager, now, request=request, txn=txn, producer=Producer(new_id, 0), previous_epoch=NO_EPOCH
        )
    if txn.state in PREPARED:
        raise Rejected(ErrorCode.CONCURRENT_TRANSACTIONS)
    if current is not None and not _has_latest_id(txn, current):
        raise Rejected(ErrorCode.PRODUCER_FENCED)
    if txn.state is TransactionState.ONGOING:
        abort = abort_transaction(manager, now, transactional_id)
        return Decision(abort.records, ErrorCode.CONCURRENT_TRANSACTIONS, abort.effects)
    if txn.is_epoch_exhausted and (
        current is None or current.epoch in _latest_client_epochs(manager, transactional_id, txn)
    ):
        if new_id is None:
            return Decision((), None)
        previous_epoch = NO_EPOCH if current is None else current.epoch
        return _initialize(
            manager, now, request=request, txn=txn, producer=Producer(new_id, 0), previous_epoch=previous_epoch
        )
    return _next_epoch(manager, now, request, txn)


def _latest_client_epochs(
    manager: TransactionStateManager, transactional_id: str, txn: TransactionMetadata
) -> tuple[int, ...]:
    """Return the producer epochs that the current producer of a transactional id may send.

    At MAX_EPOCH this includes the previous epoch: only the coordinator uses MAX_EPOCH, to abort a transaction.
    """
    if txn.producer_epoch == MAX_EPOCH:
        return txn.producer_epoch, manager.previous_epoch(transactional_id)
    return (txn.producer_epoch,)


def _has_latest_id(txn: TransactionMetadata, producer: Producer) -> bool:
    """Return whether `producer` has the current producer id, or the previous id because it missed the replacement."""
    missed_new_id = producer.id == txn.previous_producer_id and producer.epoch >= LAST_EPOCH
    return producer.id == txn.producer_id or missed_new_id


def _next_epoch(
    manager: TransactionStateManager, now: Now, request: ProducerInit, txn: TransactionMetadata
) -> Decision[InitResult | None]:
    current, epoch = request.current, txn.producer_epoch
    if current is None:
        return _initialize(
            manager,
            now,
            request=request,
            txn=txn,
            producer=Producer(txn.producer_id, epoch + 1),
            previous_epoch=NO_EPOCH,
        )
    if current.epoch == epoch:
        return _initialize(
            manager, now, request=request, txn=txn, producer=Producer(txn.producer_id, epoch + 1), previous_epoch=epoch
        )
    previous_epoch = manager.previous_epoch(request.transactional_id)
    if current.epoch == previous_epoch:  # it got a new epoch already, but missed the response
        return _initialize(
            manager,
            now,
            request=request,
            txn=txn,
            producer=Producer(txn.producer_id, epoch),
            previous_epoch=previous_epoch,
        )
    raise Rejected(ErrorCode.PRODUCER_FENCED)


def _initialize(
    manager: TransactionStateManager,
    now: Now,
    request: ProducerInit,
    txn: TransactionMetadata,
    producer: Producer,
    previous_epoch: int,
) -> Decision[InitResult | None]:
    initialized = txn.initialize(producer.id, producer.epoch, request.timeout_ms, now.timestamp_ms)
    manager.remember_previous_epoch(request.transactional_id, initialized, previous_epoch)
    return manager.record_transition(request.transactional_id, initialized, producer)
