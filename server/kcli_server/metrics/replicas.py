"""Metrics of this node's replicas: leadership, ISR, and sizes of logs.

Values that only the leader knows are 0 on followers, as in Apache Kafka, so that dashboards can add up all nodes.
"""

from collections.abc import Callable, Iterator

from kcli_protocol.ids import TopicId
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.partition import Partition
from kcli_server.metadata.image import Image
from kcli_server.metrics.metric import Metric, Tags, Value, counter, gauge

MANAGER = "kafka.server:type=ReplicaManager"
PARTITION = "kafka.cluster:type=Partition"
LOG = "kafka.log:type=Log"
LOGS = "kafka.log:type=LogManager"
A_PORTION = 1_000


class _Totals:
    """Accumulates metrics over this broker's partitions, such as the leader and under-replicated counts."""

    def __init__(self) -> None:
        self.leads = self.under_replicated = self.under_min = self.at_min = self.moving = self.lag = 0
        self.producers = 0

    def add(self, partition: Partition, image: Image) -> None:
        self.producers += len(partition.log.producers)
        leader = partition.leader
        follower = partition.follower
        if leader is not None:
            self.leads += 1
            self.under_replicated += under_replicated(partition)
            self.under_min += leader.below_min_isr
            self.at_min += at_min_isr(partition)
            registered = image.partition(TopicId(partition.topic_id), partition.index)
            self.moving += registered is not None and bool(registered.adding_replicas or registered.removing_replicas)
        elif follower is not None:
            self.lag = max(self.lag, follower.leader_hw - partition.log.leo)


def _replication_factor(partition: Partition) -> int:
    """The replicas that a reassignment is adding do not count. Source: KIP-352."""
    return 0 if partition.leader is None else partition.leader.replicas - len(partition.adding_replicas)


def under_replicated(partition: Partition) -> int:
    leader = partition.leader
    return 0 if leader is None else int(len(leader.isr) < _replication_factor(partition))


def under_min_isr(partition: Partition) -> int:
    return 0 if partition.leader is None else int(partition.leader.below_min_isr)


def at_min_isr(partition: Partition) -> int:
    leader = partition.leader
    return 0 if leader is None else int(len(leader.isr) == leader.min_isr)


def metrics(broker: Broker) -> Iterator[Metric | None]:
    partitions = list(broker.replica_manager)
    totals = _Totals()
    tags = list[Tags]()
    for number, partition in enumerate(partitions, 1):
        totals.add(partition, broker.image)
        tags.append((("topic", partition.topic), ("partition", str(partition.index))))
        if number % A_PORTION == 0:
            yield None
    changes = broker.replica_manager.isr_changes
    logs = broker.logs
    offline = sum(1 for log in logs if log.failed)
    yield gauge(f"{MANAGER},name=LeaderCount", "Partitions that this broker leads.", totals.leads)
    yield gauge(f"{MANAGER},name=PartitionCount", "Partitions with a replica on this broker.", len(partitions))
    yield gauge(f"{MANAGER},name=OfflineReplicaCount", "Replicas in log directories that failed.", offline)
    yield gauge(
        f"{MANAGER},name=UnderReplicatedPartitions",
        "Under-replicated partitions that this broker leads.",
        totals.under_replicated,
    )
    yield gauge(
        f"{MANAGER},name=UnderMinIsrPartitionCount",
        "Partitions that this broker leads and that are below min.insync.replicas.",
        totals.under_min,
    )
    yield gauge(
        f"{MANAGER},name=AtMinIsrPartitionCount",
        "Partitions that this broker leads and that are exactly at min.insync.replicas.",
        totals.at_min,
    )
    yield gauge(
        f"{MANAGER},name=ReassigningPartitions",
        "Partitions that this broker leads and that are being reassigned.",
        totals.moving,
    )
    yield gauge(f"{MANAGER},name=ProducerIdCount", "Idempotent producers with state on this broker.", totals.producers)
    yield counter(
        f"{MANAGER},name=IsrShrinksPerSec", "ISR shrinks of partitions that this broker leads.", changes.shrinks
    )
    yield counter(
        f"{MANAGER},name=IsrExpandsPerSec", "ISR expansions of partitions that this broker leads.", changes.expands
    )
    yield counter(
        f"{MANAGER},name=FailedIsrUpdatesPerSec", "ISR changes that the controller rejected.", changes.rejected
    )
    yield Metric(
        "kafka.server:type=ReplicaFetcherManager,name=MaxLag",
        "The largest lag of any follower on this broker, in committed records.",
        [((("clientId", "Replica"),), totals.lag)],
    )
    yield gauge(
        f"{LOGS},name=OfflineLogDirectoryCount",
        "Log directories that failed.",
        sum(log.offline is not None for log in logs.dirs),
    )
    yield gauge(
        "kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs",
        "Time to flush a segment, in milliseconds.",
        logs.sync_times.summary(logs.syncs, broker.clock.now_ms()),
    )
    yield from _per_partition_metrics(partitions, tags)


def _per_partition_metrics(partitions: list[Partition], tags: list[Tags]) -> Iterator[Metric]:
    def metric(bean: str, help_: str, value: Callable[[Partition], Value]) -> Metric:
        return Metric(bean, help_, zip(tags, map(value, partitions), strict=True))

    yield metric(
        f"{LOG},name=Size",
        "Size of the partition's log on this broker, in bytes.",
        lambda partition: partition.log.size,
    )
    yield metric(
        f"{LOG},name=NumLogSegments", "Segments of the partition's log.", lambda partition: len(partition.log.segments)
    )
    yield metric(
        f"{LOG},name=LogStartOffset",
        "The first offset of the partition's log.",
        lambda partition: partition.log.log_start_offset,
    )
    yield metric(
        f"{LOG},name=LogEndOffset", "The offset of the partition's next record.", lambda partition: partition.log.leo
    )
    yield metric(
        f"{PARTITION},name=ReplicasCount",
        "Replicas of the partition; on its leader only.",
        _replication_factor,
    )
    yield metric(
        f"{PARTITION},name=InSyncReplicasCount",
        "Replicas in sync; on the leader only.",
        lambda partition: 0 if partition.leader is None else len(partition.leader.isr),
    )
    yield metric(f"{PARTITION},name=UnderReplicated", "1 if the partition is under-replicated.", under_replicated)
    yield metric(f"{PARTITION},name=UnderMinIsr", "1 if the ISR is smaller than min.insync.replicas.", under_min_isr)
    yield metric(f"{PARTITION},name=AtMinIsr", "1 if the ISR has exactly min.insync.replicas replicas.", at_min_isr)
    yield metric(
        f"{PARTITION},name=LastStableOffsetLag",
        "Committed records after the last stable offset.",
        lambda partition: 0 if partition.leader is None else partition.hw - partition.lso,
    )
