"""Where the replicas of a cluster are, how large and how busy they are, and how full the disks."""

from collections.abc import Iterable, Mapping, Set

from kcli.brokers.plan.features import METADATA_VERSION
from kcli.client.admin import Admin
from kcli.client.model import Broker, Partition, TopicPartition
from kcli.reassignments import queries
from kcli.reassignments.model import ClusterLayout, Disk, ReplicaLayout
from kcli.reassignments.plan.controller_rules import Release, release_of
from kcli.reassignments.plan.partition_status import LogDirs
from kcli.reassignments.rates import WINDOW_MS, write_rates


def query_layout(admin: Admin, *, window_ms: int | None = WINDOW_MS) -> ClusterLayout:
    """Where all replicas are, and what they weigh.

    window_ms  the time over which write rates are measured; None: leave them unknown, which saves time
    """
    cluster, topics = admin.describe_cluster(), admin.describe_topics()
    log_dirs = queries.describe_log_dirs(admin, [broker.id for broker in cluster.brokers])
    partitions = {(topic.name, partition.id): partition for topic in topics for partition in topic.partitions}
    leaders = {key: partition.leader for key, partition in partitions.items()}
    answering = {key: leader for key, leader in leaders.items() if leader is not None and log_dirs.get(leader)}
    rates = {} if window_ms is None else write_rates(admin, answering, window_ms)
    layout = build_layout(cluster.brokers, partitions, log_dirs)._replace(rates=rates)
    leaderless = frozenset(key for key, leader in leaders.items() if leader is None)
    return ClusterLayout(cluster.id, layout, leaderless, log_dirs)


def query_release(admin: Admin) -> Release:
    """The release whose rules the controller follows, judged by the broker that answers."""
    for feature in admin.describe_features().features:
        if feature.name == METADATA_VERSION:
            return release_of(finalized_level=feature.level, highest_level=feature.highest)
    return Release.ZOOKEEPER


def unregistered_brokers(admin: Admin, release: Release, dead_brokers: Set[int]) -> frozenset[int]:
    """Those of the dead brokers that have no registration. Older releases do not list fenced brokers."""
    if not dead_brokers or release not in (Release.KRAFT_4_3, Release.KRAFT_4_4):
        return frozenset()
    return frozenset(dead_brokers - {broker.id for broker in admin.describe_cluster(fenced=True).brokers})


def build_layout(
    live_brokers: Iterable[Broker], partitions: Mapping[TopicPartition, Partition], log_dirs: LogDirs
) -> ReplicaLayout:
    """The layout that these answers of a cluster describe, without write rates."""
    return ReplicaLayout(
        {broker.id: broker for broker in live_brokers},
        {key: partition.replicas for key, partition in partitions.items()},
        _sizes(log_dirs, {key: partition.leader for key, partition in partitions.items()}),
        {key: partition.isr for key, partition in partitions.items()},
        disks=_disks(log_dirs),
        cordoned=cordoned_brokers(log_dirs),
    )


def cordoned_brokers(log_dirs: LogDirs) -> frozenset[int]:
    """The brokers that accept no new replicas, because all their online directories are cordoned (KIP-1066)."""
    return frozenset(
        broker
        for broker, directories in log_dirs.items()
        if {directory.is_cordoned for directory in directories or () if not directory.error_code} == {True}
    )


def _sizes(log_dirs: LogDirs, leaders: Mapping[TopicPartition, int | None]) -> dict[TopicPartition, int]:
    """Bytes of each partition: of the leader's replica if it is known, else of the largest one."""
    sizes = dict[TopicPartition, tuple[bool, int]]()  # whether it is the leader's, and the size
    for broker, directories in log_dirs.items():
        for directory in directories or ():
            for stored in directory.replicas:
                key = (stored.topic, stored.partition)
                if not stored.future:
                    sizes[key] = max(sizes.get(key, (False, 0)), (leaders.get(key) == broker, stored.size))
    return {key: size for key, (_, size) in sizes.items()}


def _disks(log_dirs: LogDirs) -> dict[int, Disk]:
    """The disks of the brokers that report them for all their online log directories."""
    disks = {}
    for broker, directories in log_dirs.items():
        online = [directory for directory in directories or () if not directory.error_code]
        if online and all(directory.total_bytes >= 0 and directory.usable_bytes >= 0 for directory in online):
            capacity = sum(directory.total_bytes for directory in online)
            disks[broker] = Disk(capacity, sum(directory.usable_bytes for directory in online))
    return disks
