"""A transactional producer: sends the requests of the state machine in transaction.py.

    producer.start()        once; ends an open transaction of this transactional id, and fences its producer
    producer.begin()        then `send` as usual
    producer.commit()       or `abort`

Source: KIP-98, KIP-890.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.api_versions import TOPIC_IDS, partitions_by_topic
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.encoding import Batch
from kcli.client.pipeline.network import Network
from kcli.client.producer.partition_queue import PartitionQueue
from kcli.client.producer.producer import Producer
from kcli.client.producer.producer_id import ProducerIdSource
from kcli.client.producer.sender import FailedRecords
from kcli.client.producer.txn.transaction import (
    AddPartitions,
    EndTransaction,
    FindCoordinator,
    InitProducerId,
    Phase,
    ProducerEpoch,
    Request,
    Transaction,
)
from kcli.clock import wall_clock_ms
from kcli.errors import Failure
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.add_partitions_to_txn import (
    AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse,
    AddPartitionsToTxnTopic,
)
from kcli_protocol.messages.end_txn import EndTxnRequest, EndTxnResponse
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest, InitProducerIdResponse
from kcli_protocol.records.batch import TRANSACTIONAL

CONNECT_TIMEOUT_MS = 1_000  # how long to wait for a connection before the coordinator is looked up again
FEATURE = "transaction.version"
IMPLICIT_LEVEL = 2
# The newest versions of the older transaction protocol.
ANNOUNCED_PRODUCE = 11
ANNOUNCED_END = 4

TRANSACTION = 1  # the coordinator type; 0 is for groups
APIS: dict[type[Request], int] = {
    FindCoordinator: ApiKey.FIND_COORDINATOR,
    InitProducerId: ApiKey.INIT_PRODUCER_ID,
    AddPartitions: ApiKey.ADD_PARTITIONS_TO_TXN,
    EndTransaction: ApiKey.END_TXN,
}


class _DelayedRequest(NamedTuple):
    """A transaction request that cannot be sent until a connection to the broker is open."""

    request: Request
    since_ms: float


class TransactionRequests(ProducerIdSource):
    """Provides the producer id and epoch of the open transaction."""

    attributes = TRANSACTIONAL

    def __init__(self, network: Network, config: ProducerConfig) -> None:
        super().__init__(network, config)
        assert config.transactional_id, "without one there are no transactions"
        self.transactional_id = self._name = config.transactional_id
        self.state = Transaction(config)
        self._unsent: _DelayedRequest | None = None
        self.first_write_ms: float | None = None  # of the open transaction, whose timeout begins then

    # --- calls of the producer

    @property
    def next_ms(self) -> float:
        return self.state.next_ms

    @property
    def produce_version(self) -> int:
        return TOPIC_IDS if self.state.announces_implicitly else ANNOUNCED_PRODUCE

    @property
    def must_abandon(self) -> bool:
        return self.state.failure is not None

    def request_id(self) -> None:
        """Send the transaction requests that are due, including a request that was waiting for a connection."""
        self._watch_coordinator()
        delayed = self._unsent
        self._unsent = None
        if delayed:
            self._send(delayed.request, delayed.since_ms)
        self._send_all(self.state.on_time(self._network.now_ms()))

    def prepare(self, outbox: PartitionQueue) -> bool:
        if self.first_write_ms is None:
            self.first_write_ms = self._network.now_ms()
        if not self.state.may_write(outbox.topic_partition):
            self.request_id()
            return False
        if (outbox.producer_id, outbox.epoch) != self.state.producer:
            outbox.set_producer(*self.state.producer)
        return True

    # --- requests

    def _watch_coordinator(self) -> None:
        """Request metadata while the coordinator is silent, and leave it once it is fenced.

        Unlike a leader, it needs no successor for that: every request of a transaction can be repeated safely.
        """
        network = self._network
        coordinator = self.state.coordinator
        if coordinator is None or coordinator not in network.silent_nodes():
            return
        if coordinator not in network.topology.nodes:
            network.leave(coordinator)
        elif network.now_ms() >= network.metadata_at + network.silence_ms:
            network.refresh_metadata()

    def _send_all(self, requests: list[Request]) -> None:
        for request in requests:
            self._send(request, self._network.now_ms())

    def _send(self, request: Request, since_ms: float) -> None:
        network = self._network
        state = self.state
        now_ms = network.now_ms()
        connection = self._connection_for(request)
        if connection is None:
            # The node may not be in the metadata yet.
            network.refresh_metadata(is_in_doubt=state.coordinator not in network.topology.nodes)
            if now_ms >= since_ms + CONNECT_TIMEOUT_MS:
                self._send_all(state.on_no_response(now_ms))
            else:
                self._unsent = _DelayedRequest(request, since_ms)
            return
        max_version = ANNOUNCED_END if isinstance(request, EndTransaction) and not state.announces_implicitly else None
        request_epoch = state.request_epoch
        handle = self._response_handler(request, connection)

        def on_response(response: Any) -> None:
            if isinstance(request, FindCoordinator):
                network.on_answer(ApiKey.FIND_COORDINATOR, connection, response)
            if request_epoch == state.request_epoch:
                now = network.now_ms()
                self._send_all(state.on_no_response(now) if response is None else handle(response, now))

        deadline = now_ms + self._configs.request_timeout_ms
        message = request_message(request, self._name, self._configs.transaction_ms)
        connection.request(APIS[type(request)], message, deadline, on_response, newest=max_version)

    def _connection_for(self, request: Request) -> BrokerConnection | None:
        if isinstance(request, FindCoordinator) or self.state.coordinator is None:
            return self._network.any_connection(ApiKey.FIND_COORDINATOR)
        return self._network.connection_to(self.state.coordinator)

    def _response_handler(
        self, request: Request, connection: BrokerConnection
    ) -> Callable[[Any, float], list[Request]]:
        """Return the function that passes a request's response to the transaction state machine."""
        state = self.state
        match request:
            case FindCoordinator():
                return lambda response, now_ms: state.on_coordinator(now_ms, response.error_code, response.node_id)
            case InitProducerId():
                implicit = connection.features.get(FEATURE, 0) >= IMPLICIT_LEVEL
                return lambda response, now_ms: state.on_producer_id(
                    now_ms, response.error_code, _producer_of(response), implicit=implicit
                )
            case AddPartitions():
                return lambda response, now_ms: state.on_partitions_added(now_ms, partition_errors(response))
            case EndTransaction():
                return lambda response, now_ms: state.on_transaction_ended(
                    now_ms, response.error_code, _producer_of(response)
                )


def request_message(request: Request, transactional_id: str, transaction_timeout_ms: int) -> Any:
    """The protocol message for a request of the state machine."""
    match request:
        case FindCoordinator(name):
            return FindCoordinatorRequest(name, TRANSACTION)
        case InitProducerId(producer):
            return InitProducerIdRequest(transactional_id, transaction_timeout_ms, *producer)
        case AddPartitions(producer, partitions):
            topics = [AddPartitionsToTxnTopic(*topic) for topic in partitions_by_topic(partitions).items()]
            return AddPartitionsToTxnRequest((), transactional_id, *producer, topics)
        case EndTransaction(producer, committed):
            return EndTxnRequest(transactional_id, *producer, committed)


def _producer_of(response: InitProducerIdResponse | EndTxnResponse) -> ProducerEpoch:
    """Return the producer id and epoch in a response; -1 if they are unchanged."""
    return ProducerEpoch(response.producer_id, response.producer_epoch)


def partition_errors(response: AddPartitionsToTxnResponse) -> dict[TopicPartition, int]:
    return {
        TopicPartition(topic.name, partition.partition_index): partition.partition_error_code
        for topic in response.results_by_topic_v3_and_below
        for partition in topic.results_by_partition
    }


class TransactionalProducer(Producer):
    """A producer with transactions. Methods raise Failure after max.block.ms, and may then be called again."""

    def __init__(
        self,
        network: Network,
        config: ProducerConfig,
        *,
        failed: Callable[[FailedRecords], None],
        delivered: Callable[[str, int, Batch], None] = lambda topic, partition, batch: None,
        timestamp_ms: Callable[[], int] = wall_clock_ms,
        offsets: bool = False,
    ) -> None:
        self._transactions = TransactionRequests(network, config)

        def on_failed(failed_records: FailedRecords) -> None:
            self._transactions.state.fail(Failure(failed_records.records[0][2]))
            failed(failed_records)

        super().__init__(
            network,
            config,
            identity=self._transactions,
            failed=on_failed,
            delivered=delivered,
            timestamp_ms=timestamp_ms,
            offsets=offsets,
        )

    def start(self) -> None:
        """Request the producer id from the coordinator. Raises Failure."""
        self._wait("InitProducerId")

    def begin(self) -> None:
        self._transactions.state.begin()
        self._transactions.first_write_ms = None

    @property
    def is_committing(self) -> bool:
        """Whether a commit has begun, and its result is not known yet."""
        return self._transactions.state.phase is Phase.COMMITTING

    def commit(self) -> None:
        """Flush all records and commit the transaction. Raises Failure if the transaction has to be aborted."""
        self.flush()
        self._transactions.state.commit()
        self.wait_for_commit()

    def wait_for_commit(self) -> None:
        """Wait for the result of the commit that has begun. Raises Failure."""
        self._wait("EndTxn(true)")

    def abort(self) -> None:
        """Abort the transaction. Raises Failure."""
        self.abandon()
        self.flush()  # batches in flight must end first
        self._transactions.state.abort()
        self._wait("EndTxn(false)")

    def _wait(self, operation: str) -> None:
        """Block until the transaction coordinator has completed `operation`, for at most max.block.ms."""
        state = self._transactions.state
        network = self._network
        deadline_ms = network.timeout_clock_ms() + self._configs.max_block_ms
        while not state.is_settled:
            remaining_ms = deadline_ms - network.timeout_clock_ms()
            if remaining_ms <= 0:
                raise Failure(f"Timeout expired after {self._configs.max_block_ms}ms while awaiting {operation}")
            self._transactions.request_id()
            self.poll(min(remaining_ms, CONNECT_TIMEOUT_MS))
        if state.failure:
            state.failure.advice = state.failure.advice or self._advice_on_timeout()
            raise state.failure

    def _advice_on_timeout(self) -> str | None:
        """A coordinator aborts a transaction at its timeout, and then treats its producer like a fenced one."""
        first_write_ms = self._transactions.first_write_ms
        timeout_ms = self._configs.transaction_ms
        if first_write_ms is None or self._network.now_ms() - first_write_ms <= timeout_ms:
            return None
        return (
            f"The transaction is older than transaction.timeout.ms ({timeout_ms}), so the coordinator may have aborted "
            "it. Increase that config, or use shorter transactions."
        )
