"""Plan while moves are in progress. A repeated command adopts those that serve its goal, whoever has started them."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.client.model.moves import LogDirectory
from kcli.reassignments.model import Moves, ReplicaLayout
from kcli.reassignments.rules.directories import layout_after, order_moves
from kcli.reassignments.rules.partition_status import LogDirs, replicas_if_cancelled


def before_moves(
    partitions: Mapping[TopicPartition, Partition], log_dirs: LogDirs, moves: Iterable[Reassignment]
) -> tuple[dict[TopicPartition, Partition], LogDirs]:
    """Return the partitions and log directories without the replicas that these moves are still adding."""
    before = dict(partitions)
    added = set[tuple[TopicPartition, int]]()
    for move in moves:
        state = partitions.get(move.topic_partition)
        if state and {*state.replicas} == {*move.replicas}:
            isr = tuple(broker for broker in state.isr if broker not in move.adding)
            before[move.topic_partition] = state._replace(replicas=replicas_if_cancelled(move), isr=isr)
            added.update((move.topic_partition, broker) for broker in move.adding)

    def without_added(broker: int, directory: LogDirectory) -> LogDirectory:
        replicas = tuple(stored for stored in directory.replicas if (stored.topic_partition, broker) not in added)
        freed = sum(stored.size for stored in directory.replicas) - sum(stored.size for stored in replicas)
        free = directory.usable_bytes
        return directory._replace(replicas=replicas, usable_bytes=free + freed if free >= 0 else free)

    return before, {
        broker: directories and tuple(without_added(broker, directory) for directory in directories)
        for broker, directories in log_dirs.items()
    }


def plan_around(layout: ReplicaLayout, adopted: Moves, make_moves: Callable[[ReplicaLayout], Moves]) -> Moves:
    """Return the adopted moves, and those that are needed after them. An adopted move keeps its brokers."""
    if not adopted:
        return make_moves(layout)
    after = layout_after(layout, order_moves(layout, adopted)).after(adopted)
    further = make_moves(after._replace(isr={**after.isr, **adopted}))
    return adopted | {
        partition: replicas
        for partition, replicas in further.items()
        if {*replicas} == {*adopted.get(partition, replicas)}
    }


def improves_balance(layout: ReplicaLayout, moves: Moves) -> bool:
    """Whether the moves together spread bytes, replicas, or the replicas of topics or racks more evenly."""
    before = _concentrations(layout)
    return any(value < before[measure] for measure, value in _concentrations(layout.after(moves)).items())


def _concentrations(layout: ReplicaLayout) -> Counter[str]:
    """Return the sum of the squared loads for each measure, which is lowest if the loads are equal."""
    loads = Counter[tuple[str, object]]()
    for partition, replicas in layout.partitions.items():
        for broker in replicas:
            loads["bytes", broker] += layout.sizes.get(partition, 0)
            loads["replicas", broker] += 1
            loads["topics", (partition.topic, broker)] += 1
            loads["racks", (partition, layout.rack(broker))] += 1
    sums = Counter[str]()
    for (measure, _), load in loads.items():
        sums[measure] += load**2
    return sums
