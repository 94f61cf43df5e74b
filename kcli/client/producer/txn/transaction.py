"""The transactions of one producer, as a pure state machine.

Every event method returns the requests to send now, one at a time. The response is passed to the next event method,
unless `request_epoch` has changed in the meantime, which makes the response obsolete.

There are two protocol versions. In the older version, the producer announces every partition to the coordinator
(AddPartitionsToTxn) before it writes there. In the newer version (transaction.version 2), the brokers add the
partitions, and every EndTxn bumps the producer epoch, so that a late write cannot get into the next transaction.

Errors are retriable, abortable (the transaction can only be aborted), or fatal (the producer is `DEAD`).
Source: KIP-98, KIP-360 (epoch bump after a failure), KIP-890.
"""

from collections.abc import Mapping
from enum import Enum, auto
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.errors import BrokerError, Failure
from kcli_protocol.errors import ErrorCode

COORDINATOR_MOVED = frozenset({ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR})
RETRIABLE = frozenset(
    {
        ErrorCode.UNKNOWN_SERVER_ERROR,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.REQUEST_TIMED_OUT,
        ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
        ErrorCode.CONCURRENT_TRANSACTIONS,
    }
)
FENCED = frozenset({ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.PRODUCER_FENCED})
ABORTABLE = frozenset(
    {
        ErrorCode.ILLEGAL_GENERATION,
        ErrorCode.UNKNOWN_MEMBER_ID,
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        ErrorCode.GROUP_AUTHORIZATION_FAILED,
        ErrorCode.INVALID_PRODUCER_ID_MAPPING,
        ErrorCode.OPERATION_NOT_ATTEMPTED,
        ErrorCode.UNKNOWN_PRODUCER_ID,
        ErrorCode.FENCED_INSTANCE_ID,
        ErrorCode.TRANSACTION_ABORTABLE,
    }
)
CONCURRENT_MS = 20  # the markers of the last transaction will soon be written
NEVER = float("inf")


class Phase(Enum):
    STARTING = auto()  # requests the producer id, which ends an open transaction of this transactional id
    READY = auto()
    OPEN = auto()
    COMMITTING = auto()
    ABORTING = auto()
    DEAD = auto()


class ProducerEpoch(NamedTuple):
    """A producer id and its epoch; both are -1 until the coordinator assigns them."""

    id: int = -1
    epoch: int = -1


class FindCoordinator(NamedTuple):
    """Look up the transaction coordinator. The result is passed to `on_coordinator`."""

    name: str


class InitProducerId(NamedTuple):
    producer: ProducerEpoch


class AddPartitions(NamedTuple):
    producer: ProducerEpoch
    topic_partitions: tuple[TopicPartition, ...]


class EndTransaction(NamedTuple):
    producer: ProducerEpoch
    committed: bool


Request = FindCoordinator | InitProducerId | AddPartitions | EndTransaction


class Transaction:
    """The state of a transactional producer.

    Times are in milliseconds. `failure` says why the open transaction can only be aborted, or why the producer is
    unusable.
    """

    def __init__(self, config: ProducerConfig) -> None:
        assert config.transactional_id, "without one there are no transactions"
        self._config, self._name = config, config.transactional_id
        self.phase = Phase.STARTING
        self.coordinator: int | None = None
        self.request_epoch = 0
        self.producer = ProducerEpoch()
        self.announces_implicitly = False  # the newer protocol version
        self.failure: Failure | None = None
        self._pending: Request | None = None
        self._next_step_ms = 0.0
        self._partitions: set[TopicPartition] = set()
        self._unannounced: set[TopicPartition] = set()  # partitions to be announced
        self._may_be_known = False  # the coordinator may know the transaction

    @property
    def next_ms(self) -> float:
        """Return the time at which the next transaction request is due, or NEVER. Call `on_time` then."""
        return NEVER if self._pending or self._next_request() is None else self._next_step_ms

    @property
    def is_settled(self) -> bool:
        """Return whether no request to the transaction coordinator is left: the last operation completed or failed."""
        return self.phase in (Phase.READY, Phase.DEAD) or (self.phase is Phase.OPEN and self._next_request() is None)

    # --- calls of the producer

    def on_time(self, now_ms: float) -> list[Request]:
        """Return the request that is due at `now_ms`, if any."""
        if self._pending or now_ms < self._next_step_ms:
            return []
        if self.phase in (Phase.COMMITTING, Phase.ABORTING) and not (self._may_be_known or self._unannounced):
            self._finish()  # the coordinator does not know the transaction
        self._pending = self._next_request()
        return [self._pending] if self._pending else []

    def begin(self) -> None:
        assert self.phase is Phase.READY, f"a transaction cannot begin while the producer is {self.phase.name}"
        self.phase = Phase.OPEN

    def may_write(self, partition: TopicPartition) -> bool:
        """Return whether the transaction may write to a partition. A new partition is queued for AddPartitionsToTxn."""
        if self.phase is not Phase.OPEN or self.failure:
            return False
        if self.announces_implicitly:
            self._may_be_known = True
            self._partitions.add(partition)
        elif partition not in self._partitions:
            self._unannounced.add(partition)
        return partition in self._partitions

    def fail(self, failure: Failure) -> None:
        """Mark the transaction as failed after records were lost: it can only be aborted."""
        if self.phase in (Phase.OPEN, Phase.COMMITTING):
            self.failure = self.failure or failure
            self.phase = Phase.OPEN
            self._unannounced.clear()

    def commit(self) -> None:
        """Start the commit, once all records are in the logs. Ends in phase READY; does nothing after a failure."""
        assert self.phase in (Phase.OPEN, Phase.COMMITTING, Phase.DEAD), (
            f"no transaction is open, the producer is {self.phase.name}"
        )
        if not self.failure:
            self.phase = Phase.COMMITTING

    def abort(self) -> None:
        """Start the abort, once no batches are in flight. Ends in phase READY."""
        if self.phase in (Phase.OPEN, Phase.COMMITTING):
            self._unannounced.clear()
            self.phase = Phase.ABORTING

    # --- responses

    def on_no_response(self, now_ms: float) -> list[Request]:
        """Handle a request that got no response: look up the coordinator again after a backoff."""
        self._may_be_known |= isinstance(self._pending, AddPartitions)  # it may have been received
        self.coordinator = None
        self._forget_request()
        self._next_step_ms = now_ms + self._config.retry_backoff_ms
        return []

    def on_coordinator(self, now_ms: float, error: int, node: int) -> list[Request]:
        if error:
            return self._on_error(now_ms, error)
        self.coordinator = node
        return self._continue(now_ms)

    def on_producer_id(self, now_ms: float, error: int, producer: ProducerEpoch, *, implicit: bool) -> list[Request]:
        """Handle the response to InitProducerId.

        `implicit` says whether brokers add partitions to transactions themselves (transaction.version 2).
        """
        if error:
            return self._on_error(now_ms, error)
        self.producer, self.announces_implicitly, self.phase = producer, implicit, Phase.READY
        return self._continue(now_ms)

    def on_partitions_added(self, now_ms: float, errors: Mapping[TopicPartition, int]) -> list[Request]:
        """Handle the response to AddPartitionsToTxn, which adds either all partitions or none."""
        error = next((error for error in errors.values() if error not in (0, ErrorCode.OPERATION_NOT_ATTEMPTED)), 0)
        if error:
            # CONCURRENT_TRANSACTIONS only means "too early" if the previous transaction has just ended.
            wait_ms = CONCURRENT_MS if error == ErrorCode.CONCURRENT_TRANSACTIONS and not self._partitions else None
            return self._on_error(now_ms, error, wait_ms)
        self._may_be_known = True
        self._partitions |= self._unannounced & errors.keys()
        self._unannounced -= self._partitions
        return self._continue(now_ms)

    def on_transaction_ended(self, now_ms: float, error: int, producer: ProducerEpoch) -> list[Request]:
        """Handle the response to EndTxn, which may carry the producer's new epoch."""
        if error:
            return self._on_error(now_ms, error)
        if producer.id >= 0:
            self.producer = producer
        self._finish()
        return self._continue(now_ms)

    # --- internals

    def _next_request(self) -> Request | None:
        """Return the transaction's next request, if any: FindCoordinator first if the coordinator is unknown."""
        request = self._coordinator_request()
        return FindCoordinator(self._name) if request and self.coordinator is None else request

    def _coordinator_request(self) -> Request | None:
        if self.phase is Phase.STARTING:
            return InitProducerId(self.producer)
        if self.phase is Phase.ABORTING:
            return EndTransaction(self.producer, committed=False)
        if self._unannounced:
            return AddPartitions(self.producer, tuple(sorted(self._unannounced)))
        return EndTransaction(self.producer, committed=True) if self.phase is Phase.COMMITTING else None

    def _finish(self) -> None:
        # In the older protocol, abandoned batches leave gaps in the sequence numbers, which only a new epoch closes.
        needs_new_epoch = self.failure is not None and not self.announces_implicitly and self._may_be_known
        self._may_be_known = False
        self._partitions.clear()
        self.failure = None
        self.phase = Phase.STARTING if needs_new_epoch else Phase.READY

    def _continue(self, now_ms: float) -> list[Request]:
        self._pending, self._next_step_ms = None, now_ms
        return self.on_time(now_ms)

    def _on_error(self, now_ms: float, error: int, wait_ms: float | None = None) -> list[Request]:
        if error in COORDINATOR_MOVED:
            return self.on_no_response(now_ms)
        request, self._pending = self._pending, None
        if self.phase is Phase.ABORTING and isinstance(request, AddPartitions):
            return self._continue(now_ms)  # the result does not matter for an abort
        if error in RETRIABLE:
            self._next_step_ms = now_ms + (self._config.retry_backoff_ms if wait_ms is None else wait_ms)
            return []
        if error in ABORTABLE and self.phase in (Phase.OPEN, Phase.COMMITTING):
            self.fail(BrokerError(error))
            return []
        # The coordinator does not know the transaction, or has ended it.
        if error in ABORTABLE and self.phase is Phase.ABORTING:
            self._finish()
            self.phase = Phase.STARTING
            return self._continue(now_ms)
        self.phase, self.failure = Phase.DEAD, BrokerError(ErrorCode.PRODUCER_FENCED if error in FENCED else error)
        return []

    def _forget_request(self) -> None:
        self.request_epoch += 1
        self._pending = None
