"""Clear the throttles of an earlier attempt that was killed, perhaps on another machine.

The lists of throttled replicas still describe its moves, even those that have finished since. Those of a move to other
replicas stay if the run cancels it: only the machine that has set them can restore the previous ones.
"""

from collections.abc import Iterable, Set
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import NO_CLAIMS, Claims
from kcli.errors import Failure
from kcli.reassignments import journal, render
from kcli.reassignments.rules.entries import unreleased_claims
from kcli.reassignments.rules.partition_status import partitions_of
from kcli.reassignments.runs.preparation import PreparedRun
from kcli.reassignments.throttles import cluster_throttles
from kcli.reassignments.throttles.cluster_throttles import ClearedThrottles
from kcli.reassignments.throttles.throttle_claims import claims_of_listed_moves, places
from kcli.reassignments.throttles.throttle_configs import finished_moves


class EarlierAttempt(NamedTuple):
    """The throttled moves that serve the goal of a run. `claims` is empty if the journal has their throttles."""

    partitions: frozenset[TopicPartition] = frozenset()
    claims: Claims = NO_CLAIMS


def find_earlier_attempt(admin: Admin, run: PreparedRun) -> EarlierAttempt:
    targets = {target.topic_partition: {*target.replicas} for target in run.plan.targets}

    def is_planned(move: Reassignment) -> bool:
        return {*move.target} == targets.get(move.topic_partition) != {*run.plan.former.get(move.topic_partition, ())}

    partitions = partitions_of(run.observer.surveyed_topics) if run.task.serves_goal else run.first.partitions
    configs, _ = cluster_throttles.read_throttles(admin, run.goal.alive_at_start, {topic for topic, _ in partitions})
    candidates = {**finished_moves(partitions, configs), **run.first.moves}
    moves = [*filter(run.task.serves_goal or is_planned, candidates.values())]
    relocating = {broker for copy in run.preview.moving for broker in copy.relocating}
    listed = claims_of_listed_moves(moves, configs, relocating)
    if any(entry.claims.keys() & listed.keys() for entry in run.history):
        return EarlierAttempt(frozenset(targets).union(move.topic_partition for move in moves))
    moves = _without_permanent_throttles(moves, run)
    if claims := claims_of_listed_moves(moves, configs, relocating):
        return EarlierAttempt(frozenset(targets).union(move.topic_partition for move in moves), claims)
    return EarlierAttempt()


def _without_permanent_throttles(moves: Iterable[Reassignment], run: PreparedRun) -> list[Reassignment]:
    """Drop the finished moves whose lists may be permanent.

    A move that this machine has completed without claims had no throttle. One that only added replicas leaves the same
    lists as a permanent throttle of a partition's leader and followers. So it counts only if the run makes the same
    change to a replication factor in that topic, such as from 2 to 3.
    """
    last_own_targets = {
        TopicPartition(topic, index): {*replicas}
        for entry in reversed(run.history)
        if entry.outcome == "done"
        for topic, index, replicas in {target[:3] for target in entry.plan} - {target[:3] for target in entry.former}
    }
    factor_changes = {
        (target.topic, len(run.goal.former.get(target.topic_partition, ())), len(target.replicas))
        for target in run.plan.targets
    }

    def has_happened_elsewhere(move: Reassignment) -> bool:
        factor_change = move.topic, len(move.replicas) - len(move.adding), len(move.replicas)
        is_own = last_own_targets.get(move.topic_partition) == {*move.target}
        return not is_own and (bool(move.removing) or factor_change in factor_changes)

    return [move for move in moves if move.topic_partition in run.first.moves or has_happened_elsewhere(move)]


def release_throttles(admin: Admin, attempt: EarlierAttempt) -> ClearedThrottles:
    if not attempt.partitions:
        return ClearedThrottles()
    try:
        if attempt.claims:
            return cluster_throttles.release(admin, attempt.claims, attempt.partitions, is_late=True)
        return cluster_throttles.release_entries(admin, journal.recent_entries(admin.cluster_id()))
    except Failure as failure:
        return ClearedThrottles(remaining=(f"The throttle of an earlier attempt may remain: {failure.message}",))


def kept_throttles(run: PreparedRun, attempt: EarlierAttempt, cancelled: Set[TopicPartition]) -> ClearedThrottles:
    """Report the throttled replicas of the cancelled moves that neither the run nor the journal will release."""
    moves = [move for partition, move in run.first.moves.items() if partition in cancelled]
    claimed = {*unreleased_claims(run.history), *run.state.throttle.claims, *attempt.claims}
    listed = claims_of_listed_moves(moves, run.first.configs)
    kept = {key: claim for key, claim in listed.items() if key.kind == "topic" and key not in claimed}
    if not kept:
        return ClearedThrottles()
    note = render.throttle_of_cancelled_moves(places(kept), cluster_throttles.unthrottle_command())
    return ClearedThrottles(notes=(note,), claims=kept)
