"""The effects of planned moves: the load of each broker, bytes to copy, duration, and warnings."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.errors import few_of
from kcli.reassignments.model import BrokerChange, BrokerLoad, Disk, MovePreview, ReplicaLayout, Replicas
from kcli.reassignments.planner.replica_placement import BrokerLoads
from kcli.reassignments.rules.copies import MOVES_PER_BROKER, Copy, copy_seconds, throttle_warnings
from kcli.reassignments.rules.directories import planned_log_dirs
from kcli.reassignments.rules.disk_order import Directory, DiskSpace, disk_spaces
from kcli.reassignments.rules.racks import crowding
from kcli.text.units import brokers_text, count_of, format_size

LOW_DISK_SPACE = 0.05  # of a disk: a warning is given if less than this stays free
MAX_NAMED = 5  # partitions in a warning


def estimate_effects(
    layout: ReplicaLayout,
    moves: Mapping[TopicPartition, Replicas],
    *,
    throttle: int | None = None,
    moves_per_broker: int = MOVES_PER_BROKER,
    min_isr: Mapping[str, int] = {},
) -> MovePreview:
    """The effects of moves on the brokers, and warnings.

    throttle  bytes per second that each broker may send, and receive; None: no limit
    min_isr   min.insync.replicas of the topics for which it is known
    """
    before = BrokerLoads(layout)
    after = BrokerLoads(layout.after(moves))
    disks = layout.disks
    incoming = dict.fromkeys(layout.brokers, 0)
    copies = 0
    for partition, replicas in moves.items():
        for broker in {*replicas} - {*layout.partitions[partition]}:
            incoming[broker] = incoming.get(broker, 0) + layout.sizes.get(partition, 0)
            copies += 1
    changes = tuple(
        BrokerChange(
            broker=broker,
            rack=layout.brokers[broker].rack,
            before=_load(before, broker),
            after=_load(after, broker),
            incoming=incoming[broker],
            free=disks[broker].free + before.bytes[broker] - after.bytes[broker] if broker in disks else None,
        )
        for broker in sorted(layout.brokers)
    )
    warnings = (*placement_warnings(layout, moves, min_isr), *_low_disk_space(changes, disks))
    seconds = None
    if throttle is not None:
        planned = [planned_copy(layout, partition, replicas) for partition, replicas in moves.items()]
        seconds = copy_seconds(planned, throttle, moves_per_broker)
        warnings = (*warnings, *throttle_warnings(planned, throttle))
    return MovePreview(
        brokers=changes,
        partitions=len(moves),
        replicas=copies,
        size=sum(incoming.values()),
        seconds=seconds,
        warnings=warnings,
    )


def planned_copy(layout: ReplicaLayout, partition: TopicPartition, target: Replicas) -> Copy:
    """Return the source, destinations, size and write rate of the replication needed to move a partition to `target`.

    The layout has no leader information, so the first in-sync replica is assumed to be the leader.
    """
    replicas = layout.partitions[partition]
    in_sync = [broker for broker in replicas if broker in layout.isr.get(partition, replicas)]
    leader = in_sync[0] if in_sync else None
    destinations = frozenset(target) - {*replicas}
    return Copy(
        topic_partition=partition,
        leader=leader,
        destinations=destinations,
        followers=len(in_sync[1:]),
        size=layout.sizes.get(partition, 0),
        write_rate=layout.rates.get(partition, 0),
    )


def _load(loads: BrokerLoads, broker: int) -> BrokerLoad:
    return BrokerLoad(loads.replicas[broker], loads.leaders[broker], loads.bytes[broker])


def placement_warnings(
    layout: ReplicaLayout, moves: Mapping[TopicPartition, Replicas], min_isr: Mapping[str, int]
) -> Iterator[str]:
    """Warnings about partitions that would survive fewer failures than now."""
    yield from _too_few_replicas(layout.partitions, moves, min_isr)
    yield from _worse_racks(layout, moves)


def factor_warnings(
    layout: ReplicaLayout, moves: Mapping[TopicPartition, Replicas], planner: str | None = None
) -> Iterator[str]:
    """Warnings about partitions whose number of replicas would change, beginning with those that lose some.

    planner  the command that has made the plan. A higher factor is what `set-rf` is for, and needs no warning
    """
    changes = defaultdict[tuple[int, int], list[TopicPartition]](list)
    for partition, replicas in moves.items():
        added = len(replicas) - len(layout.partitions[partition])
        if added < 0 or (added and planner != "set-rf"):
            changes[len(layout.partitions[partition]), len(replicas)].append(partition)
    for before, after in sorted(changes, key=lambda counts: (counts[1] - counts[0], counts)):
        verb = "lowers" if after < before else "raises"
        yield f"the plan {verb} the replication factor from {before} to {after}: {_names(changes[before, after])}"


def _too_few_replicas(
    partitions: Mapping[TopicPartition, Replicas], moves: Mapping[TopicPartition, Replicas], min_isr: Mapping[str, int]
) -> Iterator[str]:
    """Warnings about topics whose new replication factor leaves no replica to spare, or may not."""
    topics = defaultdict[tuple[int, int], set[str]](set)
    unknown = set[str]()
    for partition, replicas in moves.items():
        if partition.topic not in min_isr:
            if len(replicas) < len(partitions[partition]):
                unknown.add(partition.topic)
        elif len(replicas) != len(partitions[partition]):
            topics[len(replicas), min_isr[partition.topic]].add(partition.topic)
    if unknown:
        yield f"{few_of(sorted(unknown), most=MAX_NAMED)} would have fewer replicas, and min.insync.replicas is unknown"
    for (factor, required), names in sorted(topics.items()):
        subject = f"{few_of(sorted(names), most=MAX_NAMED)} would have {count_of(factor, 'replica')}"
        if factor < required:
            # KAFKA-15583
            yield (
                f"{subject}, and min.insync.replicas is {required}: writes with acks=all are then acknowledged by "
                f"only {factor}, or fail before Kafka 3.7"
            )
        elif 1 < factor == required:
            yield f"{subject}, equal to min.insync.replicas: every broker restart will block producers with acks=all"


def _worse_racks(layout: ReplicaLayout, moves: Mapping[TopicPartition, Replicas]) -> Iterator[str]:
    """Warnings about partitions that would be in fewer racks than now, or less evenly spread over them."""
    affected = defaultdict[str, list[TopicPartition]](list)
    for partition, replicas in moves.items():
        new_racks = [*map(layout.rack, replicas)]
        old_racks = [*map(layout.rack, layout.partitions[partition])]
        if len({*new_racks}) < min(len({*old_racks}), len(replicas)):
            affected["in fewer racks than now"].append(partition)
        elif len(new_racks) == len(old_racks) and crowding(new_racks) > crowding(old_racks):
            affected["less evenly spread across racks than now"].append(partition)
    for warning, partitions in affected.items():
        yield f"{warning}: {_names(partitions)}"


def _low_disk_space(changes: Sequence[BrokerChange], disks: Mapping[int, Disk]) -> Iterator[str]:
    for change in changes:
        if change.free is None or not change.incoming:
            continue
        if change.free < 0:
            missing = format_size(-change.free)
            yield f"broker {change.broker} does not have enough disk space: it needs another {missing}"
        elif change.free < LOW_DISK_SPACE * disks[change.broker].capacity:
            yield f"broker {change.broker} would have only {format_size(change.free)} left"


def disk_limit_warnings(
    planned_layout: ReplicaLayout, changes: Sequence[BrokerChange], *, is_limit_given: bool
) -> Iterator[str]:
    """Warnings about the disks for which a plan cannot keep --max-disk.

    Brokers before Kafka 3.3 report no disk space. If none does, that is worth a warning only if the user set a limit.
    """
    max_disk = planned_layout.policy.max_disk
    yield from full_disk_warnings(disk_spaces(planned_log_dirs(planned_layout)), max_disk)
    unmeasured = [change.broker for change in changes if change.incoming and change.free is None]
    if unmeasured and (is_limit_given or planned_layout.disks):
        yield f"--max-disk cannot be checked, because the disk space of {brokers_text(unmeasured)} is unknown"


def full_disk_warnings(spaces: Mapping[Directory, DiskSpace], max_disk: float) -> Iterator[str]:
    full_disks = [
        f"{path} on broker {broker} ({space.used / space.capacity:.0%})"
        for (broker, path), space in sorted(spaces.items(), key=lambda entry: -entry[1].used / entry[1].capacity)
        if space.room(max_disk) < 0
    ]
    if full_disks:
        yield f"these disks stay above --max-disk ({100 * max_disk:g}%): {few_of(full_disks, most=MAX_NAMED)}"


def copy_warnings(layout: ReplicaLayout, moves: Mapping[TopicPartition, Replicas]) -> Iterator[str]:
    """Warnings about partitions to copy that have no live replica, or an unknown size."""
    to_copy = [partition for partition, replicas in moves.items() if not {*replicas} <= {*layout.partitions[partition]}]
    offline = [partition for partition in to_copy if layout.brokers.keys().isdisjoint(layout.partitions[partition])]
    if offline:
        yield f"these partitions cannot be copied until one of their brokers is back: {_names(offline)}"
    unknown_size = [partition for partition in to_copy if partition not in layout.sizes]
    if unknown_size:
        yield f"the totals exclude partitions of unknown size: {_names(unknown_size)}"


def _names(partitions: Sequence[TopicPartition]) -> str:
    return few_of([str(partition) for partition in sorted(partitions)], most=MAX_NAMED)
