"""The part of a large plan that one round decides, so that a run's cost grows no faster than its plan.

A window has the moves that have begun, and the waiting moves that the whole plan's order would start next. It is used
only while the run simply makes progress: waits, failures, full disks and the end are decided with the whole plan.
"""

from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import TargetReplicas
from kcli.reassignments.runs.decisions.next_batch import next_batch
from kcli.reassignments.runs.decisions.observation import Observation
from kcli.reassignments.runs.decisions.run_state import Decision, Goal, RunState
from kcli.reassignments.runs.decisions.starts import spare_replicas

# On average, a round spends this many targets on deciding the whole plan, which finds what others have changed.
REVIEWED_TARGETS_PER_ROUND = 100


class Window(NamedTuple):
    """The targets that a round decides, and the decision with which the others stay as they are."""

    targets: tuple[TargetReplicas, ...]
    last: Decision


def choose(goal: Goal, state: RunState, last: Decision, cluster: Observation) -> Window | None:
    """Return the window of a round, or None if it must decide the whole plan. `cluster` needs only its metadata."""
    is_troubled = state.is_stopping or state.health.suspected or state.waiting_since_ms or state.vanished
    if is_troubled or goal.to_cancel or not state.has_room_for_all:
        return None
    if not goal.alive_at_start.issubset(cluster.controller.alive):
        return None
    partitions = cluster.partitions
    begun = {*state.submitted, *state.failed, *state.contradictions, *state.cancelling, *cluster.moves}
    waiting = [copy for copy in last.waiting if copy.topic_partition not in begun]
    if not waiting or len(partitions) < len(state.targets):
        return None
    waiting.sort(key=lambda copy: spare_replicas(copy.topic_partition, goal, cluster))
    moving = [
        copy
        for copy in (*last.moving, *(start.copy for start in last.actions.start))
        if copy.topic_partition in cluster.moves
    ]
    chosen = begun.difference(partition for partition in state.placed if _is_settled(partition, cluster))
    chosen.update(copy.topic_partition for copy in next_batch(waiting, moving, goal.pace, state.throttle.rate))
    return Window(tuple(target for target in state.targets if target[:2] in chosen), last)


def _is_settled(partition: TopicPartition, cluster: Observation) -> bool:
    """Whether a partition that was at its target needs no election, and no other move."""
    described = cluster.partitions.get(partition)
    return described is not None and described.leader in described.replicas[:1] and partition not in cluster.moves


def widened(decision: Decision, window: Window) -> Decision:
    """Extend the decision about a window to the whole plan. It never ends the run."""
    decided = {target.topic_partition for target in window.targets}
    last = window.last
    done = (*(partition for partition in last.done if partition not in decided), *decision.done)
    copies = {copy.topic_partition: copy for copy in decision.waiting}
    waiting = [
        copies.pop(copy.topic_partition, copy)
        for copy in last.waiting
        if copy.topic_partition not in decided or copy.topic_partition in copies
    ]
    return decision._replace(
        state=decision.state._replace(targets=last.state.targets, placed=frozenset(done)),
        done=done,
        waiting=(*copies.values(), *waiting),
        skipped={**{tp: reason for tp, reason in last.skipped.items() if tp not in decided}, **decision.skipped},
        is_finished=False,
    )
