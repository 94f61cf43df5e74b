"""The state of a cluster as Prometheus metrics, with the names and labels of kafka_exporter."""

from collections.abc import Callable, Iterable, Iterator
from functools import partial

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from kcli.client.model import Partition, TopicPartition
from kcli.monitor.state import ClusterState, Poll

Sample = tuple[list[str], float]
NO_COMMIT = -1  # as in kafka_exporter, for a partition without a committed offset


def metrics_page(state: ClusterState) -> bytes:
    """The text of /metrics, without unknown values."""
    registry = CollectorRegistry(auto_describe=False)
    registry.register(_PollCollector(state.poll))
    return generate_latest(registry)


class _PollCollector(Collector):
    """Yields the metric families of a poll one at a time, since in a large cluster most have a sample per partition."""

    def __init__(self, poll: Poll) -> None:
        self._poll = poll

    def collect(self) -> Iterator[GaugeMetricFamily]:
        poll = self._poll
        brokers = [broker for broker in poll.cluster.brokers if not broker.fenced]
        yield _gauge("kafka_brokers", "Brokers in the cluster.", [], [([], len(brokers))])
        addresses = [([str(broker.id), f"{broker.host}:{broker.port}"], 1.0) for broker in brokers]
        yield _gauge("kafka_broker_info", "A broker and its address.", ["id", "address"], addresses)
        partition_counts = [([topic.name], float(len(topic.partitions))) for topic in poll.topics]
        yield _gauge("kafka_topic_partitions", "Partitions of a topic.", ["topic"], partition_counts)
        yield _offsets("kafka_topic_partition_current_offset", "The end offset of a partition.", poll.ends.items())
        yield _offsets("kafka_topic_partition_oldest_offset", "The start offset of a partition.", poll.starts.items())
        for name, help_text, value in PARTITION_GAUGES:
            samples = (
                ([topic.name, str(partition.id)], value(partition))
                for topic in poll.topics
                for partition in topic.partitions
                if partition.replicas or name == "leader"  # some services do not report replicas
            )
            yield _gauge(f"kafka_topic_partition_{name}", help_text, ["topic", "partition"], samples)
        yield from _groups(poll)


PARTITION_GAUGES: tuple[tuple[str, str, Callable[[Partition], float]], ...] = (
    (
        "leader",
        "The leader of a partition; -1: none.",
        lambda partition: -1 if partition.leader is None else partition.leader,
    ),
    (
        "leader_is_preferred",
        "Whether the preferred replica leads a partition.",
        lambda partition: float(partition.replicas[:1] == (partition.leader,)),
    ),
    ("replicas", "Replicas of a partition.", lambda partition: len(partition.replicas)),
    ("in_sync_replica", "Replicas of a partition that are in sync.", lambda partition: len(partition.isr)),
    (
        "under_replicated_partition",
        "Whether replicas of a partition are out of sync.",
        lambda partition: float(len(partition.isr) < len(partition.replicas)),
    ),
)


def _groups(poll: Poll) -> Iterator[GaugeMetricFamily]:
    members = [([name], float(len(group.members))) for name, group in poll.groups.items()]
    yield _gauge("kafka_consumergroup_members", "Members of a group.", ["consumergroup"], members)
    for name, help_text, value in (
        ("current_offset", "The committed offset of a group; -1: none.", _committed_offset),
        ("lag", "The lag of a group in offsets; -1: it has committed no offset.", _lag),
    ):
        labels = ["consumergroup", "topic", "partition"]
        values = partial(_group_values, poll, value)
        samples = (
            ([group, topic, str(index)], number) for group, (topic, index), number in values() if number is not None
        )
        yield _gauge(f"kafka_consumergroup_{name}", help_text, labels, samples)
        sums: dict[tuple[str, str], float] = {}
        incomplete = set[tuple[str, str]]()  # such a sum would fall when a partition loses its leader
        for group, (topic, _), number in values():
            if number is None:
                incomplete.add((group, topic))
            elif name != "lag" or number != NO_COMMIT:
                sums[group, topic] = sums.get((group, topic), 0) + number
        sum_samples = ((list(key), number) for key, number in sums.items() if key not in incomplete)
        yield _gauge(f"kafka_consumergroup_{name}_sum", f"{help_text} Sum over a topic.", labels[:2], sum_samples)


def _group_values(
    poll: Poll, value: Callable[[Poll, str, TopicPartition], float | None]
) -> Iterator[tuple[str, TopicPartition, float | None]]:
    """Yield (group, partition, value(poll, group, partition)) for each consumer group.

    As in kafka_exporter, this covers a group's committed and assigned partitions, but only in topics for which it has
    committed an offset.
    """
    for group, offsets in poll.committed.items():
        topics = {topic for topic, _ in offsets}
        members = poll.groups[group].members
        assigned = {partition for member in members for partition in member.assignment if partition.topic in topics}
        for partition in sorted(assigned.union(offsets)):
            yield group, partition, value(poll, group, partition)


def _committed_offset(poll: Poll, group: str, partition: TopicPartition) -> float:
    committed = poll.committed[group].get(partition)
    return NO_COMMIT if committed is None else committed.offset


def _lag(poll: Poll, group: str, partition: TopicPartition) -> float | None:
    committed = poll.committed[group].get(partition)
    if committed is None:
        return NO_COMMIT
    return max(0, poll.ends[partition] - committed.offset) if partition in poll.ends else None


def _offsets(name: str, help_text: str, offsets: Iterable[tuple[TopicPartition, int]]) -> GaugeMetricFamily:
    samples = (([topic, str(index)], float(offset)) for (topic, index), offset in offsets)
    return _gauge(name, help_text, ["topic", "partition"], samples)


def _gauge(name: str, help_text: str, labels: list[str], samples: Iterable[Sample]) -> GaugeMetricFamily:
    gauge = GaugeMetricFamily(name, help_text, labels=labels)
    for label_values, number in samples:
        gauge.add_metric(label_values, number)
    return gauge
