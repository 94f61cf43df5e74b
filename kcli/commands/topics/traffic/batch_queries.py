"""Read the newest batches of topics: a few offsets to learn their size, and then as many as fit the limit."""

from collections import Counter
from collections.abc import Mapping

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.client.model.results import broker_errors, successes
from kcli.commands.topics.traffic import batches
from kcli.commands.topics.traffic.batches import BatchStatistics, SentBatch
from kcli.commands.topics.traffic.rates import TopicTraffic
from kcli.errors import BrokerError, Failure
from kcli_protocol.errors import ErrorCode

MAX_BYTES = 64_000_000
# What each of the two reads asks for. A broker adds to that if its first batch is larger than the partition's share.
REQUESTED_BYTES = 20_000_000
# Each partition's share then holds a batch of the default max.message.bytes.
MAX_PARTITIONS = 16
PROBED_OFFSETS = 10


def query_batches(
    admin: Admin, topics: Mapping[str, TopicTraffic]
) -> tuple[dict[str, BatchStatistics], tuple[str, ...]]:
    """Return the statistics of each topic whose batches could be read, and error messages for the others.

    There must be at most MAX_PARTITIONS topics.
    """
    reader = _Reader(admin, topics)
    probes = reader.read({partition: min(PROBED_OFFSETS, count) for partition, count in reader.offered.items()})
    # The second read may exceed its request by as much as the first one has returned.
    has_room = 2 * sum(reader.read_bytes.values()) + REQUESTED_BYTES <= MAX_BYTES
    fetched = probes | reader.read(reader.counts_after(probes) if has_room else {})
    unread = {topic for topic, _ in reader.offered} - {topic for topic, _ in fetched}
    statistics = {
        topic: BatchStatistics(reader.read_bytes[topic])
        for topic, traffic in topics.items()
        if traffic.logs and topic not in unread
    }
    for (topic, index), fetched_batches in fetched.items():
        statistics[topic].add(index, fetched_batches)
    return statistics, tuple(f"Cannot read {line}" for line in item_errors.error_lines(reader.failed))


class _Reader:
    """Fetches from the ends of the busiest partitions. `offered` has the number of offsets that each can provide."""

    def __init__(self, admin: Admin, topics: Mapping[str, TopicTraffic]) -> None:
        self._admin = admin
        self._topics = topics
        self.offered = {
            TopicPartition(topic, index): count
            for topic, traffic in topics.items()
            for index, count in batches.busiest_partitions(traffic.logs, MAX_PARTITIONS // len(topics)).items()
        }
        self._max_bytes = REQUESTED_BYTES // max(1, len(self.offered))
        self.read_bytes = Counter[str]()
        self.failed: dict[TopicPartition, BrokerError] = {}

    def read(self, counts: Mapping[TopicPartition, int]) -> dict[TopicPartition, list[SentBatch]]:
        """Return the batches with the last offsets of each partition."""
        ends = {partition: self._topics[partition.topic].logs[partition.partition].later.end for partition in counts}
        offsets = {partition: ends[partition] - count for partition, count in counts.items()}
        results = self._admin.read_batches(offsets, self._max_bytes) if offsets else {}
        self.failed.update(broker_errors(results))
        fetched = {}
        for partition, data in successes(results).items():
            self.read_bytes[partition.topic] += len(data)
            try:
                fetched[partition] = batches.sent_batches(data, str(partition), ends[partition])
            except Failure as failure:
                self.failed[partition] = BrokerError(ErrorCode.CORRUPT_MESSAGE, failure.message)
        return fetched

    def counts_after(self, probes: Mapping[TopicPartition, list[SentBatch]]) -> dict[TopicPartition, int]:
        """Return how many offsets to read from the partitions whose record sizes these batches have shown."""
        counts: dict[TopicPartition, int] = {}
        for topic in self._topics:
            offered = {partition: self.offered[partition] for partition in probes if partition.topic == topic}
            if offered:
                size = max(batches.bytes_per_record(probes[partition]) for partition in offered)
                counts |= batches.offsets_to_read(offered, size, self._max_bytes)
        return counts
