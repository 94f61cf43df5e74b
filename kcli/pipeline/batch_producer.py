"""An idempotent producer of closed batches, which can continue the sequence numbers of an earlier process.

It ends at the first batch that fails. Brokers refuse the batches after it, so each partition has a prefix of what was
sent.
"""

from collections.abc import Mapping, Sequence
from itertools import zip_longest

from kcli.errors import Refused, Unreachable
from kcli.pipeline.client_settings import ProducerSettings
from kcli.pipeline.encoding import Batch
from kcli.pipeline.network import FOREVER_MS, Network
from kcli.pipeline.offset_lookup import Key
from kcli.pipeline.sender import PARTLY_INVALID, FailedRecords, Sender

BACKLOG_BYTES = 8 << 20  # more is not queued: the delivery time-out of a batch begins when it is
Number = tuple[int, int, int]  # producer id, epoch, sequence number


class BatchProducer(Sender):
    """`network` must be started, and keep the metadata of the topics. After a failure it cannot be used any more."""

    def __init__(self, network: Network, settings: ProducerSettings) -> None:
        assert settings.idempotence, "without sequence numbers a failure would leave a gap"
        super().__init__(network, settings, _raise_refusal, lambda topic, partition, batch: None, None, False)

    def next_number(self, key: Key) -> Number:
        """The number of a partition's next batch; waits for a producer id. Raises Failure."""
        queue, deadline_ms = self._queue_of(*key), self._network.now_ms() + self._settings.max_block_ms
        while not self._producer_ids.prepare(queue):
            if self._network.now_ms() >= deadline_ms:
                raise Unreachable(f"No broker has assigned a producer id within {self._settings.max_block_ms} ms.")
            self._producer_ids.request_id()
            self._network.poll(self._settings.retry_backoff_ms)
        self._active.pop(queue)
        return queue.next_number

    def continue_at(self, key: Key, number: Number) -> None:
        """Give the partition's next batch this number. If the broker has that batch, it does not append it again."""
        queue = self._queue_of(*key)
        queue.set_producer(*number)
        self._active.pop(queue)

    def write(self, batches: Mapping[Key, Sequence[Batch]]) -> None:
        """Send batches, and wait until all are acknowledged. Raises Failure."""
        for row in zip_longest(*batches.values()):
            while self.held_bytes > BACKLOG_BYTES:
                self.poll(FOREVER_MS)
            now_ms = self._network.now_ms()
            for key, batch in zip(batches, row, strict=True):
                if batch is not None:
                    self._queue_of(*key).append(batch, now_ms)
        self.flush()


def _raise_refusal(failed: FailedRecords) -> None:
    reason = next((reason for _, _, reason in failed.records if reason != PARTLY_INVALID), PARTLY_INVALID)
    raise Refused(failed.error, f"Cannot write to {failed.topic}-{failed.partition}: {reason}")
