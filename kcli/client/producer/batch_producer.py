"""An idempotent producer of closed batches, which can continue the sequence numbers of an earlier process.

A partition ends at its first batch that fails. Brokers reject the batches after it, so each partition has a prefix of
what was sent.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import zip_longest
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.decoding import check_timestamps, own_records
from kcli.client.pipeline.encoding import Batch
from kcli.client.pipeline.network import FOREVER_MS, Network
from kcli.client.producer.partition_queue import TOO_LARGE, PartitionQueue, QueuedBatch
from kcli.client.producer.partition_sender import MAX_TRANSFER_MS
from kcli.client.producer.produce_request import ProduceResult
from kcli.client.producer.sender import PARTLY_INVALID, FailedRecords, Sender
from kcli.errors import BrokerError, Failure, Unreachable, error_message
from kcli_protocol.errors import ErrorCode

BACKLOG_BYTES = 8 << 20  # no more is queued, because a batch's delivery timeout starts when it is queued
Number = tuple[int, int, int]  # producer id, epoch, sequence number
ABOUT_RECORDS = TOO_LARGE | {ErrorCode.INVALID_RECORD, ErrorCode.INVALID_TIMESTAMP}
# A batch that gets CORRUPT_MESSAGE this many times was not corrupted in transit.
CORRUPT_ATTEMPTS = 3


class RejectedRecords(NamedTuple):
    """The result of a write to a partition that accepted the first `delivered` records and rejected later records.

    reasons  the error message for each rejected record, by its index in the write
    """

    delivered: int
    code: int
    reasons: Mapping[int, str]


class BatchProducer(Sender):
    """An idempotent producer of already encoded record batches. It is unusable after a failure.

    `network` must be started, and must keep the metadata of the target topics.
    """

    def __init__(self, network: Network, config: ProducerConfig) -> None:
        assert config.idempotence, "without sequence numbers a failure would leave a gap"
        super().__init__(network, config, _raise_rejection, self._on_delivered, None, False)
        self._delivered_counts = Counter[TopicPartition]()
        self._rejections: dict[TopicPartition, RejectedRecords] = {}
        self._rejected_numbers: dict[TopicPartition, Number] = {}

    def next_number(self, partition: TopicPartition) -> Number:
        """Return the producer id, epoch and sequence of a partition's next batch, waiting for an id. Raises Failure."""
        queue = self._queue_of(*partition)
        deadline_ms = self._network.timeout_clock_ms() + self._configs.max_block_ms
        while not self._producer_ids.prepare(queue):
            if self._network.timeout_clock_ms() >= deadline_ms:
                raise Unreachable(f"No broker has assigned a producer id within {self._configs.max_block_ms} ms.")
            self._producer_ids.request_id()
            self._network.poll(self._configs.retry_backoff_ms)
        self._active.pop(queue)
        return queue.next_number

    def continue_at(self, partition: TopicPartition, number: Number) -> None:
        """Set the producer id, epoch and sequence number of a partition's next batch.

        If a batch with these numbers is already in the log, the broker discards the new batch as a duplicate.
        """
        queue = self._queue_of(*partition)
        queue.set_producer(*number)
        self._active.pop(queue)

    def write(self, batches: Mapping[TopicPartition, Sequence[Batch]]) -> dict[TopicPartition, RejectedRecords]:
        """Send batches, and wait until each partition has all of them or has rejected records. Raises Failure.

        After a partition has rejected records, its next write continues the sequence of the delivered records.
        """
        self._delivered_counts = Counter()
        self._rejections = {}
        self._rejected_numbers = {}
        for next_batches in zip_longest(*batches.values()):
            while self.held_bytes > BACKLOG_BYTES:
                self.poll(FOREVER_MS)
            now_ms = self._network.now_ms()
            for partition, batch in zip(batches, next_batches, strict=True):
                if batch is not None and partition not in self._rejections:
                    self._queue_of(*partition).append(batch, now_ms)
        self.flush()
        if self._rejections:
            # A batch that is still in flight must not collide with the sequence numbers of the next write.
            self._network.wait_for_responses(self._configs.request_timeout_ms + MAX_TRANSFER_MS)
        for partition, number in self._rejected_numbers.items():
            del self._queues[partition]
            self.continue_at(partition, number)
        return self._rejections

    def _on_delivered(self, topic: str, partition: int, batch: Batch) -> None:
        self._delivered_counts[TopicPartition(topic, partition)] += batch.count

    def _on_error(self, queue: PartitionQueue, batch: QueuedBatch, result: ProduceResult) -> None:
        is_corrupt = result.error == ErrorCode.CORRUPT_MESSAGE and batch.attempts >= CORRUPT_ATTEMPTS
        if queue.topic_partition in self._rejections:
            self._discard(queue, batch)
        elif not (result.error in ABOUT_RECORDS or is_corrupt) or batch.may_be_in_log:
            super()._on_error(queue, batch, result)
        elif not queue.is_first(batch):
            # It is sent again when the results of the earlier batches are known.
            super()._on_error(queue, batch, result._replace(error=ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER))
        elif reasons := _reasons(batch.encoded, result):
            assert batch.number, "a batch is numbered when it is sent"
            delivered = self._delivered_counts[queue.topic_partition]
            in_write = {delivered + index: reason for index, reason in reasons.items()}
            self._rejections[queue.topic_partition] = RejectedRecords(delivered, result.error, in_write)
            self._rejected_numbers[queue.topic_partition] = batch.number
            self._discard(queue, batch)
        else:
            # The queue halves the batch, until the rejected record is alone.
            super()._on_error(queue, batch, result._replace(error=ErrorCode.MESSAGE_TOO_LARGE))

    def _discard(self, queue: PartitionQueue, batch: QueuedBatch) -> None:
        """Discard a rejected batch, and all batches that are waiting in its queue."""
        queue.on_delivered([batch])
        queue.remove_expired(float("inf"))
        self._active.pop(queue, None)
        self._has_new_results = True


def _reasons(batch: Batch, result: ProduceResult) -> dict[int, str]:
    """Return why a batch's records were rejected, by index.

    The result is empty if the batch must be split to find out.
    """
    reason = result.message or error_message(result.error)
    try:
        check_timestamps(own_records(batch))
    except Failure as failure:
        # A batch that was passed on as it is may be corrupt or too large, and cannot be divided then.
        return dict.fromkeys(range(batch.count), failure.message)
    if batch.count == 1 and not result.record_errors:
        return {0: reason}
    return {index: message or reason for index, message in result.record_errors}


def _raise_rejection(failed: FailedRecords) -> None:
    reason = next((reason for _, _, reason in failed.records if reason != PARTLY_INVALID), PARTLY_INVALID)
    raise BrokerError(failed.error, f"Cannot produce to {failed.topic}-{failed.partition}: {reason}")
