"""Recently rejected batches of idempotent producers: no later batch may be accepted before they are retried.

A log that does not know a producer accepts any sequence number from it (KIP-360), so that producers can continue after
their topic was created again. But a producer has several requests in flight. If the first is rejected because this
broker does not lead the partition yet, and the second arrives when it does, accepting the second would reject the first
for ever, and its records would be lost. So rejected batches are remembered for a while. Source: KAFKA-15591.
"""

from typing import NamedTuple
from uuid import UUID

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records import batch
from kcli_protocol.records.batch import HEADER_SIZE, MAGIC
from kcli_server.log.producer_state_manager import ProducerStateManager
from kcli_server.log.transaction_verifications import out_of_order
from kcli_server.ports import Clock

RETRIABLE = (
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
    ErrorCode.UNKNOWN_TOPIC_ID,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
)
MAX_REMEMBERED = 10_000  # beyond that, the oldest are forgotten
REMEMBERED_MS = 120_000  # delivery.timeout.ms: then its producer gives up


class _ProducerPartition(NamedTuple):
    """A producer and a partition.

    `topic` is an id or a name, as in the request; a producer always uses the same form.
    """

    topic: str | UUID
    partition: int
    producer_id: int
    epoch: int


class RejectedBatches:
    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._lowest: dict[_ProducerPartition, tuple[int, int]] = {}  # (sequence, time of the first rejection)
        self._last_noted_ms = 0

    def has_recent(self) -> bool:
        """Return whether an idempotent producer's batch was rejected within the last REMEMBERED_MS.

        If so, `check` may still reject that producer's later batches, even if the batch was retried at another leader.
        """
        return bool(self._lowest) and self._clock.now_ms() - self._last_noted_ms < REMEMBERED_MS

    def note(self, topic: str | UUID, index: int, records: Buffer) -> None:
        """Remember a rejected batch that its producer will retry.

        Transactional batches are verified by the coordinator.
        """
        if len(records) < HEADER_SIZE:
            return
        header = batch.header(records)
        if header.magic != MAGIC or header.producer_id < 0 or header.base_sequence < 0 or header.is_transactional:
            return
        key = _ProducerPartition(topic, index, header.producer_id, header.producer_epoch)
        now_ms = self._clock.now_ms()
        self._last_noted_ms = now_ms
        remembered = self._lowest.get(key)
        if remembered is None or now_ms - remembered[1] >= REMEMBERED_MS:
            if remembered is None and len(self._lowest) >= MAX_REMEMBERED:
                del self._lowest[next(iter(self._lowest))]
            self._lowest[key] = header.base_sequence, now_ms
        elif header.base_sequence < remembered[0]:
            self._lowest[key] = header.base_sequence, remembered[1]

    def check(self, topic: str | UUID, index: int, records: Buffer, producers: ProducerStateManager) -> None:
        """Reject a batch while an earlier batch of its producer awaits a retry, unless the log knows the producer.

        Raises Rejected(OUT_OF_ORDER_SEQUENCE_NUMBER).
        """
        if len(records) < HEADER_SIZE:
            return
        header = batch.header(records)
        key = _ProducerPartition(topic, index, header.producer_id, header.producer_epoch)
        remembered = self._lowest.get(key)
        if remembered is None:
            return
        sequence, rejected_ms = remembered
        is_recent = self._clock.now_ms() - rejected_ms < REMEMBERED_MS
        if is_recent and header.base_sequence > sequence and header.producer_id not in producers:
            raise out_of_order(header, f"{sequence} (recently rejected, and not yet retried)")
        del self._lowest[key]  # the missing batch has arrived, or its producer has given up
