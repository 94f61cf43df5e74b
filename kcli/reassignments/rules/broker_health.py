"""Which brokers are healthy and fully known, and how much space their lagging replicas still need.

`balance` leaves an unhealthy broker as it is. The other planners give it a replica only if no healthy broker can take
that replica.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.client.model.moves import LogDirectory, ReplicaKey
from kcli.errors import few_of
from kcli.reassignments.model import BrokerProblem, ReplicaLayout
from kcli.reassignments.rules.copies import Copy
from kcli.reassignments.rules.partition_status import LogDirs

_MAX_EXPLAINED = 10
_REMEDIES = {
    BrokerProblem.NOT_ALIVE: ": wait for it to come back",
    BrokerProblem.OFFLINE_DIRECTORY: ", {offline}: replace the disk, or drain the broker",
    BrokerProblem.NO_RACK: ": set it, and restart the broker",
    BrokerProblem.REFILLING: ": wait until they are in sync",
}


def unhealthy_brokers(layout: ReplicaLayout, with_unlisted_replicas: Collection[int] = ()) -> dict[int, BrokerProblem]:
    """The most serious problem of each broker that has one.

    Racks and disks count as missing only if another broker has them: many clusters have no racks, and managed services
    hide all disks.
    """
    refilling = {replica.broker for replica in lagging_replicas(layout)}
    has_racks = any(broker.rack for broker in layout.brokers.values())
    has_directories = any(layout.log_dirs.values())
    problems = dict.fromkeys(layout.dead_brokers, BrokerProblem.NOT_ALIVE)
    for broker in layout.brokers.values():
        directories = layout.log_dirs.get(broker.id) or ()
        if any(directory.error_code for directory in directories):
            problems[broker.id] = BrokerProblem.OFFLINE_DIRECTORY
        elif broker.id in with_unlisted_replicas:
            problems[broker.id] = BrokerProblem.UNLISTED_REPLICAS
        elif broker.id not in layout.disks and (layout.disks or (has_directories and not directories)):
            problems[broker.id] = BrokerProblem.UNKNOWN_DISKS
        elif has_racks and not broker.rack:
            problems[broker.id] = BrokerProblem.NO_RACK
        elif broker.id in refilling:
            problems[broker.id] = BrokerProblem.REFILLING
    return problems


def problem_sentences(layout: ReplicaLayout, brokers: Iterable[int]) -> Iterator[str]:
    """Yield a sentence for each of these unhealthy brokers, with its problem and the remedy."""
    ordered = sorted(brokers)
    for broker in ordered[:_MAX_EXPLAINED]:
        problem = layout.unhealthy[broker]
        offline = ", ".join(directory.path for directory in layout.log_dirs.get(broker) or () if directory.error_code)
        yield f"Broker {broker} {problem.value}{_REMEDIES.get(problem, '').format(offline=offline)}."
    if others := ordered[_MAX_EXPLAINED:]:
        yield f"Other brokers with problems: {few_of(others)}."


def lagging_replicas(layout: ReplicaLayout) -> list[ReplicaKey]:
    """The replicas that are not in sync."""
    return [
        ReplicaKey(*partition, broker)
        for partition, isr in layout.isr.items()
        for broker in layout.partitions[partition]
        if broker not in isr
    ]


def refill_copies(
    partitions: Mapping[TopicPartition, Partition], moves: Iterable[Reassignment], alive: Collection[int]
) -> list[Copy]:
    """Return a copy for each replica that is catching up with its leader, apart from those that `moves` are adding.

    A replica on a dead broker or a failed disk is not catching up.
    """
    added = {(move.topic_partition, broker) for move in moves for broker in move.adding}
    return [
        Copy(partition, state.leader, frozenset({broker}))
        for partition, state in partitions.items()
        if len(state.isr) < len(state.replicas) and state.leader is not None
        for broker in state.replicas
        if broker in alive and broker not in (*state.isr, *state.offline) and (partition, broker) not in added
    ]


def with_stopped_replicas(
    partitions: Mapping[TopicPartition, Partition], alive: Collection[int]
) -> dict[TopicPartition, Partition]:
    """Return the partitions that a broker will copy once it has started."""
    return {partition: state for partition, state in partitions.items() if {*state.replicas}.difference(alive)}


def brokers_with_unlisted_replicas(layout: ReplicaLayout) -> set[int]:
    """The brokers whose log directories omit a replica that is in sync.

    A partition that none of its several replicas lists was probably created or deleted between two requests.
    """
    listed = {
        broker: {(stored.topic, stored.partition) for directory in directories for stored in directory.replicas}
        for broker, directories in layout.log_dirs.items()
        if directories
    }
    return {
        broker
        for partition, isr in layout.isr.items()
        for broker in isr
        if broker in listed and partition not in listed[broker] and (partition in layout.sizes or len(isr) == 1)
    }


def after_catching_up(log_dirs: LogDirs, lagging: Iterable[ReplicaKey], sizes: Mapping[TopicPartition, int]) -> LogDirs:
    """Return the log directories as they will be once the lagging replicas have reached their partitions' sizes.

    A replica that its broker has not created yet may end up in any directory, so it takes space in each. If the broker
    has an offline directory, the replica is assumed to be there.
    """
    sizes_by_broker = defaultdict[int, dict[TopicPartition, int]](dict)
    for replica in lagging:
        sizes_by_broker[replica.broker][replica.topic_partition] = sizes.get(replica.topic_partition, 0)
    refilled = dict(log_dirs)
    for broker, full_sizes in sizes_by_broker.items():
        if directories := log_dirs.get(broker):
            unlisted = full_sizes.keys() - {
                stored.topic_partition for directory in directories for stored in directory.replicas
            }
            is_complete = not any(directory.error_code for directory in directories)
            unlisted_bytes = sum(full_sizes[partition] for partition in unlisted) if is_complete else 0
            refilled[broker] = tuple(_refilled(directory, full_sizes, unlisted_bytes) for directory in directories)
    return refilled


def _refilled(directory: LogDirectory, full_sizes: Mapping[TopicPartition, int], unlisted_bytes: int) -> LogDirectory:
    replicas = tuple(
        stored if stored.future else stored._replace(size=max(stored.size, full_sizes.get(stored.topic_partition, 0)))
        for stored in directory.replicas
    )
    growth = sum(stored.size for stored in replicas) - sum(stored.size for stored in directory.replicas)
    free = directory.usable_bytes
    return directory._replace(
        replicas=replicas, usable_bytes=max(0, free - growth - unlisted_bytes) if free > 0 else free
    )
