"""Where the replicas of a cluster are, how large they are, and how full the disks."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.reassignments import queries
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.plan.partition_status import LogDirs


class ClusterLayout(NamedTuple):
    """disks: (total, usable) bytes of the brokers that report them. leaderless: partitions that have no leader"""

    cluster_id: str | None
    layout: ReplicaLayout
    disks: Mapping[int, tuple[int, int]]
    leaderless: frozenset[TopicPartition]


def query_layout(admin: Admin) -> ClusterLayout:
    """Where all replicas are, and how large."""
    cluster, topics = admin.describe_cluster(), admin.describe_topics()
    log_dirs = queries.describe_log_dirs(admin, [broker.id for broker in cluster.brokers])
    partitions = {(topic.name, partition.id): partition for topic in topics for partition in topic.partitions}
    layout = ReplicaLayout(
        {broker.id: broker for broker in cluster.brokers},
        {key: partition.replicas for key, partition in partitions.items()},
        _sizes(log_dirs, {key: partition.leader for key, partition in partitions.items()}),
        {key: partition.isr for key, partition in partitions.items()},
    )
    leaderless = frozenset(key for key, partition in partitions.items() if partition.leader is None)
    return ClusterLayout(cluster.id, layout, _disks(log_dirs), leaderless)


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


def _disks(log_dirs: LogDirs) -> dict[int, tuple[int, int]]:
    """(total, usable) bytes of the brokers that report them for all their log directories."""
    disks = {}
    for broker, directories in log_dirs.items():
        online = [directory for directory in directories or () if not directory.error_code]
        if online and all(directory.total_bytes >= 0 and directory.usable_bytes >= 0 for directory in online):
            disks[broker] = (sum(d.total_bytes for d in online), sum(d.usable_bytes for d in online))
    return disks
