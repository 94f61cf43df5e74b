"""The log directories of a layout: in which order a plan is safe, where its replicas go, and what is free after it."""

from collections import Counter, defaultdict

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ANY, LogDirectory, StoredReplica, TargetReplicas
from kcli.reassignments.model import Disk, Moves, ReplicaLayout
from kcli.reassignments.rules.disk_order import Directory, DiskOrder, order_by_disks
from kcli.reassignments.rules.partition_status import LogDirs

# The name of a broker's single directory when a snapshot has only the broker's capacity.
UNNAMED_DISK = "the disk"


def cordoned_brokers(log_dirs: LogDirs) -> frozenset[int]:
    """The brokers that accept no new replicas, because all their online directories are cordoned (KIP-1066)."""
    return frozenset(
        broker
        for broker, directories in log_dirs.items()
        if {directory.is_cordoned for directory in directories or () if not directory.error_code} == {True}
    )


def broker_disks(log_dirs: LogDirs) -> dict[int, Disk]:
    """The disks of the brokers that report them for all their online log directories."""
    disks = {}
    for broker, directories in log_dirs.items():
        online = [directory for directory in directories or () if not directory.error_code]
        if online and all(directory.total_bytes >= 0 and directory.usable_bytes >= 0 for directory in online):
            capacity = sum(directory.total_bytes for directory in online)
            disks[broker] = Disk(capacity, sum(directory.usable_bytes for directory in online))
    return disks


def planned_log_dirs(layout: ReplicaLayout) -> dict[int, tuple[LogDirectory, ...]]:
    """The online directories of the brokers whose disks are known.

    A broker with one directory, or whose directories have no sizes, is described by `layout.disks`.
    """
    log_dirs = {}
    for broker, disk in layout.disks.items():
        online = tuple(directory for directory in layout.log_dirs.get(broker) or () if not directory.error_code)
        if len(online) > 1 and all(directory.total_bytes > 0 and directory.usable_bytes >= 0 for directory in online):
            log_dirs[broker] = online
        elif disk.capacity > 0:
            only_directory = online[0] if len(online) == 1 else LogDirectory(UNNAMED_DISK, 0, ())
            log_dirs[broker] = (only_directory._replace(total_bytes=disk.capacity, usable_bytes=disk.free),)
    return log_dirs


def order_moves(layout: ReplicaLayout, moves: Moves) -> DiskOrder:
    """Order the moves so that no disk overfills. A new replica with data gets a directory, if there are several."""
    targets = [TargetReplicas(*partition, replicas, (ANY,) * len(replicas)) for partition, replicas in moves.items()]
    log_dirs = planned_log_dirs(layout)
    return order_by_disks(targets, layout.partitions, layout.sizes, log_dirs, layout.policy.max_disk, name_all=True)


def layout_after(layout: ReplicaLayout, order: DiskOrder) -> ReplicaLayout:
    """The layout as the cluster would report it after the moves, with the space that is then free."""
    moves = {target.topic_partition: target.replicas for target in order.targets}
    broker_growth = Counter[int]()
    directory_growth = Counter[Directory]()
    arrivals = defaultdict[Directory, list[StoredReplica]](list)
    for use in order.uses:
        for directory, size in use.arrivals.items():
            arrivals[directory].append(StoredReplica(*use.target.topic_partition, size, lag=0, future=False))
            directory_growth[directory] += size
        for directory, size in use.departures.items():
            directory_growth[directory] -= size
        before = {*layout.partitions[use.target.topic_partition]}
        after = {*use.target.replicas}
        for broker in before ^ after:
            broker_growth[broker] += layout.sizes.get(use.target.topic_partition, 0) * (1 if broker in after else -1)

    def changed(broker: int, directory: LogDirectory) -> LogDirectory:
        staying = [
            replica
            for replica in directory.replicas
            if broker in moves.get(TopicPartition(replica.topic, replica.partition), (broker,))
        ]
        place = (broker, directory.path)
        free = directory.usable_bytes - directory_growth[place]
        return directory._replace(replicas=(*staying, *arrivals[place]), usable_bytes=free)

    return layout.after(moves)._replace(
        disks={
            broker: Disk(size, max(0, free - broker_growth[broker])) for broker, (size, free) in layout.disks.items()
        },
        log_dirs={
            broker: directories and tuple(changed(broker, directory) for directory in directories)
            for broker, directories in layout.log_dirs.items()
        },
    )
