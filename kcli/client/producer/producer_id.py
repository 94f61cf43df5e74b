"""Requests the producer id of an idempotent producer from any broker, retrying until a broker returns an id.

Source: KIP-98 (InitProducerId without a transactional id).
"""

from kcli.client.pipeline.api_versions import TOPIC_IDS
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.network import Network
from kcli.client.producer.partition_queue import PartitionQueue
from kcli.errors import BrokerError
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest, InitProducerIdResponse

# Another broker, or a later request, may return a producer id.
RETRIABLE = frozenset(
    {
        ErrorCode.REQUEST_TIMED_OUT,
        ErrorCode.NETWORK_EXCEPTION,
        ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
        ErrorCode.COORDINATOR_NOT_AVAILABLE,
        ErrorCode.NOT_COORDINATOR,
        ErrorCode.NOT_CONTROLLER,
        ErrorCode.CONCURRENT_TRANSACTIONS,
    }
)
NO_TIMEOUT = 0x7FFFFFFF  # there are no transactions


class ProducerIdSource:
    """Provides a producer id. `producer` is the newest id, or None; a missing id is not requested before `next_ms`.

    A transactional producer uses the subclass in txn/transactional_producer.py.
    """

    transactional_id: str | None = None
    attributes = 0  # of every batch

    def __init__(self, network: Network, config: ProducerConfig) -> None:
        self._network = network
        self._configs = config
        self.producer: InitProducerIdResponse | None = None
        self._next_ms = 0.0
        self._requested = False

    @property
    def next_ms(self) -> float:
        return self._next_ms

    @property
    def produce_version(self) -> int:
        """The newest version of Produce that may be used."""
        return TOPIC_IDS

    @property
    def must_abandon(self) -> bool:
        """Return whether the producer must stop sending and fail its queued batches.

        Always False without transactions.
        """
        return False

    def request_id(self) -> None:
        """Request an id, unless a request is pending. Handling the response may raise BrokerError."""
        now = self._network.now_ms()
        link = self._network.any_connection(ApiKey.INIT_PRODUCER_ID)
        if self._requested or link is None or now < self._next_ms:
            return
        self._requested = True
        self._next_ms = now + self._configs.retry_backoff_ms

        def on_response(response: InitProducerIdResponse | None) -> None:
            self._requested = False
            self._network.on_answer(ApiKey.INIT_PRODUCER_ID, link, response)
            if response is None:
                return
            if not response.error_code:
                self.producer = response
            elif response.error_code not in RETRIABLE:
                raise BrokerError(response.error_code)

        request = InitProducerIdRequest(transactional_id=None, transaction_timeout_ms=NO_TIMEOUT)
        link.request(ApiKey.INIT_PRODUCER_ID, request, now + self._configs.request_timeout_ms, on_response)

    def prepare(self, outbox: PartitionQueue) -> bool:
        """Give a queue a producer id if it needs one; returns whether it may send."""
        if not outbox.needs_producer_id:
            return True
        if producer := self.producer:
            if producer.producer_id == outbox.producer_id:  # all epochs of this id are used
                self.producer = None
                self.request_id()
                return False
            outbox.set_producer(producer.producer_id, producer.producer_epoch)
        return not outbox.needs_producer_id
