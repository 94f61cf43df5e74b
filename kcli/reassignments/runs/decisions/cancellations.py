"""Which moves a run cancels. A cancellation discards copies and can stop writes, so it needs one of these reasons:

- the disk of a new replica is filling up,
- a broker that the move needs has been gone for the whole timeout,
- the user has requested the cancellation with --abort-on, `rollback` or `stop`.

By itself, a run never cancels a move if that would take the partition below min.insync.replicas.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.client.model.moves import ReplicaKey, TargetReplicas
from kcli.reassignments.rules.disk_order import FullDisk
from kcli.reassignments.runs.decisions.next_batch import UNDER_REPLICATED
from kcli.reassignments.runs.decisions.round_view import RoundView
from kcli.reassignments.runs.decisions.run_state import Cancellation
from kcli.reassignments.runs.decisions.waits import NOTICE_MS, Waits

NOT_CANCELLED = "The reassignment continues, because cancelling it could leave fewer than min.insync.replicas in sync."
STILL_RUNNING = "The reassignment is still running although it was cancelled."


class Cancellations(NamedTuple):
    """The reassignments that kcli decides to cancel in one iteration of its reassignment loop.

    pending      the cancellations that have been decided, and have not taken effect yet
    partitions   the reassignments to cancel now
    relocations  for the replicas that move between log directories, the directory in which they stay
    failed       the moves that the run gives up without having ended them, and why
    overflows    the moves whose disk is filling up, unless they are being canceled already
    """

    pending: Mapping[TopicPartition, Cancellation]
    partitions: tuple[TopicPartition, ...]
    relocations: Mapping[ReplicaKey, str]
    failed: Mapping[TopicPartition, str]
    overflows: Mapping[TopicPartition, FullDisk]


def decide_cancellations(
    moving: Collection[TargetReplicas], turning: Collection[TargetReplicas], view: RoundView, waits: Waits
) -> Cancellations:
    """Decide which reassignments in progress to cancel, due to a timeout, a full disk, or a changed target.

    `turning` are the partitions that are moving to other replicas than planned, and that the user wants redirected.
    """
    goal = view.goal
    overflows = view.in_flight.overflowing({target.topic_partition for target in moving}, goal.max_disk)
    overflows = {partition: disk for partition, disk in overflows.items() if partition not in view.state.cancelling}
    is_aborted = goal.pace.abort_on == UNDER_REPLICATED and bool(view.state.health.confirmed)
    pending = {target.topic_partition: Cancellation(view.now_ms) for target in turning} | {**view.state.cancelling}
    failed = {}
    for target in moving:
        partition = target.topic_partition
        if wait := view.broker_wait(view.missing_brokers(target)):
            waits.add(partition, wait)
        if partition in waits.expired or is_aborted:
            reason = waits.expired[partition].timeout_message if partition in waits.expired else None
            if _keeps_min_isr(partition, view):
                pending.setdefault(partition, Cancellation(view.now_ms, reason))
                continue
            failed[partition] = f"{reason} {NOT_CANCELLED}" if reason else NOT_CANCELLED
        if partition in overflows and (_keeps_min_isr(partition, view) or _keeps_isr(partition, view)):
            # The move may begin once more, when there is room.
            reason = f"The reassignment was cancelled: {overflows[partition].describe(goal.max_disk)}."
            pending[partition] = Cancellation(view.now_ms, reason if partition in view.state.overflowed else None)
            failed.pop(partition, None)
    limit_ms = max(goal.pace.broker_timeout_ms, NOTICE_MS)
    cancelled = [target for target in (*turning, *moving) if target.topic_partition in pending]
    failed |= {
        target.topic_partition: STILL_RUNNING
        for target in cancelled
        if view.now_ms - pending[target.topic_partition].since_ms >= limit_ms
    }
    cancelled = [target for target in cancelled if target.topic_partition not in failed]
    partitions = tuple(target.topic_partition for target in cancelled if target.topic_partition in view.cluster.moves)
    return Cancellations(pending, partitions, _present_directories(cancelled, view), failed, overflows)


def below_min_isr_if_cancelled(
    moves: Iterable[Reassignment], partitions: Mapping[TopicPartition, Partition], min_isr: Mapping[str, int]
) -> list[TopicPartition]:
    """Return the partitions that meet min.insync.replicas only thanks to the replicas that are being added.

    Where min.insync.replicas is unknown, the whole ISR counts as required.
    """
    described = [(move, partitions[move.topic_partition]) for move in moves if move.topic_partition in partitions]
    return [
        move.topic_partition
        for move, partition in described
        if len(_isr_if_cancelled(partition, move)) < min_isr.get(move.topic, len(partition.isr)) <= len(partition.isr)
    ]


def _isr_if_cancelled(partition: Partition, move: Reassignment | None) -> set[int]:
    """Return the ISR after a cancellation, which also discards new replicas that have caught up."""
    return {*partition.isr}.difference(move.adding if move else ())


def _keeps_min_isr(partition: TopicPartition, view: RoundView) -> bool:
    """Return whether cancelling keeps min.insync.replicas replicas in sync.

    If that is unknown, return whether cancelling keeps the whole ISR.
    """
    if partition.topic not in view.goal.min_isr or partition not in view.cluster.moves:
        return _keeps_isr(partition, view)
    isr = _isr_if_cancelled(view.cluster.partitions[partition], view.cluster.moves[partition])
    return len(isr.intersection(view.cluster.controller.alive)) >= view.goal.min_isr[partition.topic]


def _keeps_isr(partition: TopicPartition, view: RoundView) -> bool:
    described = view.cluster.partitions[partition]
    return _isr_if_cancelled(described, view.cluster.moves.get(partition)) == {*described.isr}


def _present_directories(targets: Iterable[TargetReplicas], view: RoundView) -> dict[ReplicaKey, str]:
    replicas = (ReplicaKey(*target.topic_partition, broker) for target in targets for broker in target.directories)
    return {
        replica: view.places[replica][0] for replica in replicas if replica in view.futures and replica in view.places
    }
