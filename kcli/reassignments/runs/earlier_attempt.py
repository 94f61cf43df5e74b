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
from kcli.reassignments.rules.entries import plan_of, unreleased_claims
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

    Lists belong to no move if this machine has brought the partition to its replicas from others than they name. A move
    that only added replicas leaves the same lists as a permanent throttle of a partition's leader and followers. So it
    counts only if the run makes the same change to a replication factor in that topic, such as from 2 to 3.
    """
    last_own_moves = {
        target.topic_partition: ({*former[target.topic_partition]}, {*target.replicas})
        for entry in reversed(run.history)
        for former in [plan_of(entry).former]
        for target in entry.plan
        if former.get(target.topic_partition, target.replicas) != target.replicas
    }
    is_repeated = run.earlier is not None and run.earlier.outcome == "done"
    factor_changes = {
        (target.topic, len(run.goal.former.get(target.topic_partition, ())), len(target.replicas))
        for target in run.plan.targets
        if not is_repeated
    }

    def has_happened(move: Reassignment) -> bool:
        source = {*move.replicas} - {*move.adding}
        own_source, own_target = last_own_moves.get(move.topic_partition, (None, None))
        if own_target == {*move.target} and own_source != source:
            return False
        return bool(move.removing) or (move.topic, len(source), len(move.replicas)) in factor_changes

    return [move for move in moves if move.topic_partition in run.first.moves or has_happened(move)]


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
