"""A producer's queue for one partition, filled with batches."""

from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.producer.partition_queue import BufferUse, Outcome, PartitionQueue
from kcli.client.producer.queue_index import QueueIndex

INVALID_RECORD = 87
CONFIGS = ProducerConfig(linger_ms=0, retry_backoff_ms=10, retry_backoff_max_ms=40)
ID = 7
AGAIN, FAILED = Outcome.RETRY, Outcome.FAILED


def outbox(
    *batches: int,
    config: ProducerConfig = CONFIGS,
    known: bool = True,
    stock: BufferUse | None = None,
    index: QueueIndex | None = None,
) -> PartitionQueue:
    """Return a partition queue that holds batches with these record counts."""
    queue = PartitionQueue("t", 0, config, stock or BufferUse(), index or QueueIndex())
    if config.idempotence:
        queue.set_producer(ID, 0)
        queue._epoch_is_known = known
    for number, count in enumerate(batches):
        add(queue, [b"%d.%d" % (number, record) for record in range(count)])
    return queue


def add(box: PartitionQueue, values: list[bytes], now_ms: float = 0) -> None:
    box.open_batch(now_ms, 1000).add_values(values, list(map(len, values)), 1000)
    box.close()
