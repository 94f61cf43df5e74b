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
from kcli.reassignments.rules.entries import Entries, recorded_moves, unreleased_claims
from kcli.reassignments.rules.partition_status import partitions_of
from kcli.reassignments.runs.preparation import PreparedRun
from kcli.reassignments.throttles import cluster_throttles
from kcli.reassignments.throttles.cluster_throttles import ClearedThrottles
from kcli.reassignments.throttles.throttle_claims import claims_of_listed_moves, places
from kcli.reassignments.throttles.throttle_configs import (
    ThrottleConfigs,
    finished_moves,
    parse_list,
    replica_lists,
    replication_routes,
)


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
    serves_goal = run.task.serves_goal or is_planned
    moves = [*filter(serves_goal, candidates.values())]
    relocating = {broker for copy in run.preview.moving for broker in copy.relocating}
    listed = claims_of_listed_moves(moves, configs, relocating)
    if any(entry.claims.keys() & listed.keys() for entry in run.history):
        return EarlierAttempt(frozenset(targets).union(move.topic_partition for move in moves))
    moves = _without_permanent_throttles(moves, run)
    if claims := claims_of_listed_moves(moves, configs, relocating):
        return EarlierAttempt(frozenset(targets).union(move.topic_partition for move in moves), claims)
    # Beside permanent throttled replicas, the lists describe no move, and only the journal knows the last run's.
    last_run = [entry for entry in run.history[:1] if entry.action == "apply"]
    own_moves = _own_moves(run, last_run).values()
    if not _are_permanent_lists_unchanged(unreleased_claims(last_run), own_moves, configs):
        return EarlierAttempt()
    return EarlierAttempt(frozenset(move.topic_partition for move in own_moves if serves_goal(move)))


def _are_permanent_lists_unchanged(claims: Claims, moves: Iterable[Reassignment], configs: ThrottleConfigs) -> bool:
    """Return whether a run has found permanent throttled replicas, and its lists are still as it has left them.

    Otherwise, somebody has taken charge of the throttle since, and even an equal rate may be theirs.
    """
    added = replica_lists(replication_routes(moves, (), {}))
    lists = {key: parse_list(claim.value or claim.original) for key, claim in claims.items() if key.kind == "topic"}
    return any(lists.values()) and all(
        items <= parse_list(configs.get(key)) <= items.union(added.get(key, ())) for key, items in lists.items()
    )


def _own_moves(run: PreparedRun, entries: Entries) -> dict[TopicPartition, Reassignment]:
    """Return each partition's last move in these entries, if the partition now has its target replicas."""
    topics = run.observer.surveyed_topics
    topic_ids = {topic.name: topic.id for topic in topics}
    last = {move.topic_partition: move for entry in reversed(entries) for move in recorded_moves(entry, topic_ids)}
    moved_topics = {topic for topic, _ in last}
    return {
        partition: last[partition]
        for partition, state in partitions_of(topic for topic in topics if topic.name in moved_topics).items()
        if partition in last and {*last[partition].target} == {*state.replicas}
    }


def _without_permanent_throttles(moves: Iterable[Reassignment], run: PreparedRun) -> list[Reassignment]:
    """Drop the finished moves whose lists may be permanent.

    Lists belong to no move if this machine has brought the partition to its replicas from others than they name. A move
    that only added replicas leaves the same lists as a permanent throttle of a partition's leader and followers. So it
    counts only if the run makes the same change to a replication factor in that topic, such as from 2 to 3.
    """
    own_moves = _own_moves(run, run.history)
    is_repeated = run.earlier is not None and run.earlier.outcome == "done"
    factor_changes = {
        (target.topic, len(run.goal.former.get(target.topic_partition, ())), len(target.replicas))
        for target in run.plan.targets
        if not is_repeated
    }

    def has_happened(move: Reassignment) -> bool:
        own = own_moves.get(move.topic_partition, move)
        if ({*own.adding}, {*own.removing}) != ({*move.adding}, {*move.removing}):
            return False
        factor_change = move.topic, len(move.replicas) - len(move.adding), len(move.replicas)
        return bool(move.removing) or factor_change in factor_changes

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
