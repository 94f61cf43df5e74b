"""Where partitions and replicas are now, and how far their reassignments have progressed."""

from collections.abc import Collection, Iterable, Mapping

from kcli.client.model import Partition, Reassignment, Topic, TopicPartition
from kcli.client.model.moves import (
    ANY,
    CopyProgress,
    DirectoryMoveStatus,
    LogDirectory,
    MoveStatus,
    ReplicaKey,
    TargetReplicas,
)
from kcli.reassignments.model import Replicas

LogDirs = Mapping[int, tuple[LogDirectory, ...] | None]  # by broker; None for a broker that did not respond


def partitions_of(topics: Iterable[Topic]) -> dict[TopicPartition, Partition]:
    return {TopicPartition(topic.name, partition.id): partition for topic in topics for partition in topic.partitions}


def replicas_by_partition(topics: Iterable[Topic]) -> dict[TopicPartition, Replicas]:
    return {
        TopicPartition(name, partition.id): partition.replicas
        for name, _, partitions, _ in topics
        for partition in partitions
    }


def leaders_by_partition(topics: Iterable[Topic]) -> dict[TopicPartition, int | None]:
    return {
        TopicPartition(topic.name, partition.id): partition.leader for topic in topics for partition in topic.partitions
    }


def replicas_if_cancelled(move: Reassignment) -> Replicas:
    """The replicas of a partition if its reassignment is cancelled."""
    return tuple(broker for broker in move.replicas if broker not in move.adding)


def current_targets(
    targets: Iterable[TargetReplicas], replicas: Mapping[TopicPartition, Replicas], log_dirs: LogDirs
) -> list[TargetReplicas]:
    """Return the current replicas of the partitions in `targets`, with log directories where brokers report them."""
    paths: dict[int, dict[TopicPartition, str]] = {broker: {} for broker in log_dirs}
    for broker, directories in log_dirs.items():
        for path, _, stored, *_ in directories or ():
            in_directory = {
                TopicPartition(topic, partition): path for topic, partition, _, _, future in stored if not future
            }
            paths[broker] = {**paths[broker], **in_directory} if paths[broker] else in_directory
    no_paths: dict[TopicPartition, str] = {}
    current = []
    for tp in sorted({target.topic_partition for target in targets}):
        brokers = replicas[tp]
        current.append(
            TargetReplicas(*tp, brokers, tuple([paths.get(broker, no_paths).get(tp, ANY) for broker in brokers]))
        )
    return current


def partition_statuses(
    targets: Iterable[TargetReplicas],
    moves: Mapping[TopicPartition, Reassignment],
    replicas: Mapping[TopicPartition, Replicas],
) -> tuple[MoveStatus, ...]:
    """Return each target partition's current replicas, target replicas, and whether it is being reassigned."""
    target_replicas = {target.topic_partition: target.replicas for target in targets}
    return tuple(
        [
            MoveStatus(
                *partition,
                moves[partition].replicas if partition in moves else replicas.get(partition, ()),
                target_replicas[partition],
                partition in moves,
            )
            for partition in sorted(target_replicas)
        ]
    )


def electable_partitions(targets: Iterable[TargetReplicas], topics: Iterable[Topic]) -> tuple[TopicPartition, ...]:
    """Return the partitions of `targets` whose leader a preferred election would change."""
    electable = {
        TopicPartition(topic.name, partition.id)
        for topic in topics
        for partition in topic.partitions
        if partition.replicas and partition.replicas[0] != partition.leader and partition.replicas[0] in partition.isr
    }
    return tuple(sorted(electable.intersection(target.topic_partition for target in targets)))


def log_dir_statuses(targets: Mapping[ReplicaKey, str], log_dirs: LogDirs) -> tuple[DirectoryMoveStatus, ...]:
    """The status of each replica that is to be in a certain log directory, by broker."""
    paths: dict[tuple[ReplicaKey, bool], str] = {
        (ReplicaKey(stored.topic, stored.partition, broker), stored.future): directory.path
        for broker, directories in log_dirs.items()
        for directory in directories or ()
        if not directory.error_code
        for stored in directory.replicas
    }
    return tuple(
        DirectoryMoveStatus(
            *replica,
            path,
            log_dirs.get(replica.broker) is not None,
            paths.get((replica, False)),
            paths.get((replica, True)),
        )
        for replica, path in sorted(targets.items(), key=lambda item: (item[0].broker, item[0].topic_partition))
    )


def replica_sizes(log_dirs: LogDirs) -> dict[ReplicaKey, int]:
    """Return the size of each replica, excluding the future replicas of moves between log directories."""
    return {
        ReplicaKey(stored.topic, stored.partition, broker): stored.size
        for broker, directories in log_dirs.items()
        for directory in directories or ()
        for stored in directory.replicas
        if not stored.future
    }


def future_replica_sizes(log_dirs: LogDirs) -> dict[ReplicaKey, int]:
    """Return the size of each future replica, which is the copy made for a move between log directories."""
    return {
        ReplicaKey(stored.topic, stored.partition, broker): stored.size
        for broker, directories in log_dirs.items()
        for directory in directories or ()
        for stored in directory.replicas
        if stored.future
    }


def copy_progress(
    moves: Collection[Reassignment], leaders: Mapping[TopicPartition, int | None], log_dirs: LogDirs
) -> CopyProgress:
    """How much has been copied to new replicas: their sizes, compared with those of the leaders."""
    sizes = replica_sizes(log_dirs)
    copied = total = replicas = 0
    for move in moves:
        partition = move.topic_partition
        leader = leaders.get(partition)
        size = 0 if leader is None else sizes.get(ReplicaKey(*partition, leader), 0)
        for broker in move.adding:
            copied += min(size, sizes.get(ReplicaKey(*partition, broker), 0))
            total += size
            replicas += 1
    return CopyProgress(copied, total, replicas)
