"""Read the newest batches of topics: a few offsets to learn their size, and then as many as fit the limit."""

from collections.abc import Mapping

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.results import broker_errors, successes
from kcli.command_line import unknown
from kcli.commands.topics.traffic import batches
from kcli.commands.topics.traffic.batches import BatchStatistics
from kcli.commands.topics.traffic.rates import Log, TopicTraffic
from kcli.errors import BrokerError, Failure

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
    offered = {
        topic: batches.busiest_partitions(traffic.logs, MAX_PARTITIONS // len(topics))
        for topic, traffic in topics.items()
    }
    logs = {TopicPartition(topic, index): topics[topic].logs[index] for topic in offered for index in offered[topic]}
    max_bytes = REQUESTED_BYTES // max(1, len(logs))
    failed: dict[TopicPartition, BrokerError] = {}
    counts = {partition: min(PROBED_OFFSETS, offered[partition.topic][partition.partition]) for partition in logs}
    probes = _read(admin, logs, counts, max_bytes, failed)
    problems: dict[str, str] = {}
    counts = {}
    for topic in {topic for topic, _ in probes}:
        try:
            size = max(batches.bytes_per_offset(data, topic) for (name, _), data in probes.items() if name == topic)
        except Failure as failure:
            problems[topic] = failure.message
            continue
        for index, count in batches.offsets_to_read(offered[topic], size, max_bytes).items():
            counts[TopicPartition(topic, index)] = count
    # The second read may exceed its request by as much as the first one has returned.
    has_room = 2 * sum(map(len, probes.values())) + REQUESTED_BYTES <= MAX_BYTES
    counts = {partition: count for partition, count in counts.items() if has_room and partition in probes}
    fetched = _read(admin, logs, counts, max_bytes, failed)
    statistics = {topic: BatchStatistics() for topic, traffic in topics.items() if traffic.logs}
    for partition, probe in probes.items():
        topic, index = partition
        statistics[topic].read_bytes += len(probe) + len(fetched.get(partition, b""))
        try:
            statistics[topic].add(index, str(partition), fetched.get(partition, probe), logs[partition].later.end)
        except Failure as failure:
            problems.setdefault(topic, failure.message)
    unread = {topic for topic, _ in failed} - {topic for topic, _ in probes}
    statistics = {topic: statistics[topic] for topic in statistics if topic not in unread and topic not in problems}
    return statistics, (*(f"Cannot read {line}" for line in unknown.error_lines(failed)), *problems.values())


def _read(
    admin: Admin,
    logs: Mapping[TopicPartition, Log],
    counts: Mapping[TopicPartition, int],
    max_bytes: int,
    failed: dict[TopicPartition, BrokerError],
) -> dict[TopicPartition, bytes]:
    offsets = {partition: logs[partition].later.end - count for partition, count in counts.items()}
    results = admin.read_batches(offsets, max_bytes) if offsets else {}
    failed.update(broker_errors(results))
    return successes(results)
