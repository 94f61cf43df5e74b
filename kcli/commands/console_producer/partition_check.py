"""Checks that the partition of an input line exists. It may have been added since the producer got its metadata."""

import math

from kcli.client.pipeline.network import Network
from kcli.client.producer.producer import Producer

# Invalid lines that keep arriving cause this many Metadata requests in a row, and then one in each interval.
MAX_QUICK_LOOKUPS = 5
LOOKUP_INTERVAL_MS = 1_000.0


class PartitionCheck:
    """Requests new metadata before it denies a partition, at most once for the lines that were read together."""

    def __init__(self, network: Network, producer: Producer, topic: str, max_block_ms: int) -> None:
        self._network = network
        self._producer = producer
        self._topic = topic
        self._max_block_ms = max_block_ms
        self._has_new_lines = False
        self._next_lookup_ms = -math.inf

    def on_read(self) -> None:
        self._has_new_lines = True

    def exists(self, partition: int) -> bool:
        """If no broker responds within `max_block_ms`, the last metadata decides. Raises Failure."""
        if partition < self._producer.partitions(self._topic):
            return True
        if self._has_new_lines and self._network.now_ms() >= self._next_lookup_ms:
            self._has_new_lines = False
            self._look_up()
        return partition < self._producer.partitions(self._topic)

    def _look_up(self) -> None:
        network = self._network
        start_ms = network.now_ms()
        deadline_ms = network.timeout_clock_ms() + self._max_block_ms
        network.refresh_metadata()
        while network.metadata_at < start_ms and (remaining_ms := deadline_ms - network.timeout_clock_ms()) > 0:
            self._producer.poll(remaining_ms)
        saved_ms = min(start_ms - self._next_lookup_ms, (MAX_QUICK_LOOKUPS - 1) * LOOKUP_INTERVAL_MS)
        self._next_lookup_ms = network.now_ms() + LOOKUP_INTERVAL_MS - saved_ms
