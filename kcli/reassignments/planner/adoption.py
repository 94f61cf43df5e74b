"""Plan while moves are in progress.

A planner with an exact goal adopts the moves that serve it, whoever has started them. `balance` has no such goal, so it
adopts only the moves in its own journal.
"""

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
