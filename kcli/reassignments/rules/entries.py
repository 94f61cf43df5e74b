"""How a run relates to the earlier entries of the journal. The entries are those of one cluster, the newest first."""

from collections.abc import Callable, Collection, Mapping, Sequence
from itertools import dropwhile

from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import ANY, Claims, Cordons, ReassignmentPlan, RecordedReassignment, TargetReplicas
from kcli.reassignments.model import Replicas
from kcli.reassignments.rules.checks import changed_partitions

Entries = Sequence[RecordedReassignment]


def plan_of(entry: RecordedReassignment) -> ReassignmentPlan:
    previous = {target.topic_partition: target.replicas for target in entry.former}
    return ReassignmentPlan(
        entry.plan,
        entry.cluster_id,
        previous,
        entry.cordons,
        topic_ids=entry.topic_ids or {},
        max_disk=entry.max_disk,
        demoted=entry.demoted,
    )


def rollback_plan(entry: RecordedReassignment) -> ReassignmentPlan:
    """Return the plan that restores the replica assignments from before a journal entry."""
    targets = entry.former
    if not any(target.directories for target in entry.plan):
        # The plan specified no log directories, so brokers choose them again.
        targets = tuple(target._replace(log_dirs=(ANY,) * len(target.replicas)) for target in targets)
    planned = {target.topic_partition: target.replicas for target in entry.plan}
    return ReassignmentPlan(
        targets, entry.cluster_id, planned, topic_ids=entry.topic_ids or {}, max_disk=entry.max_disk
    )


def undone_by(rollback: RecordedReassignment) -> RecordedReassignment:
    """Rebuild a deleted journal entry from the entry of its rollback, by swapping the old and new assignments."""
    return rollback._replace(
        id=rollback.undoes or "", plan=rollback.former, former=rollback.plan, claims={}, is_taken_over=False
    )


def _last_related_entry(entries: Entries, plan: ReassignmentPlan) -> RecordedReassignment | None:
    """Return the newest journal entry that involves one of the plan's partitions or has the same cordons.

    Return None if there is no such entry, or if it was rolled back or ended.
    """
    partitions = {target.topic_partition for target in plan.targets}
    for entry in entries:
        if any(target.topic_partition in partitions for target in entry.plan) or (
            plan.cordons and entry.cordons == plan.cordons
        ):
            return None if entry.ended or any(later.undoes == entry.id for later in entries) else entry
    return None


def resumed_entry(entries: Entries, plan: ReassignmentPlan, undoes: str | None) -> RecordedReassignment | None:
    """Return the entry of an earlier attempt at this plan, unless a later entry has involved its partitions."""
    entry = _last_related_entry(entries, plan)
    if entry is None or (undoes and entry.undoes != undoes):
        return None
    # A run has not recorded the partitions that it skipped.
    planned = {target.topic_partition: target for target in plan.targets}
    return entry if all(_is_planned(target, planned) for target in entry.plan) else None


def unfinished_attempt(entries: Entries, plan: ReassignmentPlan, undoes: str | None) -> RecordedReassignment | None:
    """Return the last attempt at this plan, even if other plans have followed, unless it has ended or was undone."""
    planned = {target.topic_partition: target for target in plan.targets}
    for entry in entries:
        if entry.plan and all(_is_planned(target, planned) for target in entry.plan):
            is_undone = any(later.undoes == entry.id for later in entries)
            return entry if is_unfinished(entry) and not is_undone and undoes in (None, entry.undoes) else None
    return None


def entries_of_plan(entries: Entries, plan: ReassignmentPlan) -> list[RecordedReassignment]:
    """Return the entries with partitions of the plan, or none unless they have all of its targets.

    An entry without topic IDs is from a version that did not record its throttles.
    """
    planned = {target.topic_partition: target for target in plan.targets}
    related = [entry for entry in entries if any(target.topic_partition in planned for target in entry.plan)]
    recorded = {
        target.topic_partition
        for entry in related
        for target in entry.plan
        if entry.topic_ids is not None and _is_planned(target, planned)
    }
    return related if len(recorded) == len(planned) else []


def is_of_plan(entry: RecordedReassignment, plan: ReassignmentPlan) -> bool:
    """Whether an entry has one of the plan's targets."""
    planned = {target.topic_partition: target for target in plan.targets}
    return any(_is_planned(target, planned) for target in entry.plan)


def own_moves(
    entry: RecordedReassignment, moves: Mapping[TopicPartition, Reassignment], relocating: Collection[TopicPartition]
) -> set[TopicPartition]:
    """Return the partitions that are on their way to the entry's targets. A move to other brokers is not its own.

    relocating  the partitions with a replica that moves between log directories
    """
    own = set()
    for target in entry.plan:
        partition = target.topic_partition
        if partition in moves:
            if {*moves[partition].target} == {*target.replicas}:
                own.add(partition)
        elif partition in relocating and target.directories:
            own.add(partition)
    return own


def _is_planned(recorded: TargetReplicas, planned: Mapping[TopicPartition, TargetReplicas]) -> bool:
    """A run may have specified more log directories than its plan."""
    target = planned.get(recorded.topic_partition)
    return (
        target is not None
        and target.replicas == recorded.replicas
        and target.directories.items() <= recorded.directories.items()
    )


def with_entry(plan: ReassignmentPlan, entry: RecordedReassignment) -> ReassignmentPlan:
    """Return the plan with the assignments, topic IDs and disk limit added from the first attempt's journal entry."""
    recorded = plan_of(entry)
    return plan._replace(
        targets=_merged(plan.targets, recorded.targets),
        former=plan.former or recorded.former,
        topic_ids={**recorded.topic_ids, **plan.topic_ids},
        max_disk=recorded.max_disk or plan.max_disk,
    )


def is_unfinished(entry: RecordedReassignment) -> bool:
    """Whether the job of an entry still waits for its next attempt. A rollback is a newer entry, which hides it."""
    return entry.outcome != "done" and not (entry.stop_requested or entry.ended)


def continued_drain(entries: Entries, plan: ReassignmentPlan) -> RecordedReassignment | None:
    """Return the entry that the plan of a drain continues. Its cordons identify it, even after a `stop`."""
    drain = _last_related_entry(entries, plan)
    return drain if drain and drain.cordons == plan.cordons and drain.outcome != "done" else None


def changed_since_drain(earlier: RecordedReassignment, plan: ReassignmentPlan) -> set[TopicPartition]:
    """Return the partitions of a drain's plan that other jobs have reassigned since its earlier attempt."""
    changes = changed_partitions(plan_of(earlier), plan.former) if plan.cordons else []
    return {partition for partition, _, _ in changes}


def continued_entry(
    entries: Entries,
    plan: ReassignmentPlan,
    present: Mapping[TopicPartition, Replicas],
    *,
    planner: str | None,
    serves_goal: Callable[[Reassignment], bool] | None,
) -> RecordedReassignment | None:
    """Return the unfinished entry of the job that has made this plan again, without the moves that it never began.

    present      the replicas of all partitions, without those that are being added
    planner      None for a plan file. Its entry names no planner, and neither do those of version 0.6
    serves_goal  recognizes the moves of such an entry
    """
    if plan.cordons:
        return continued_drain(entries, plan)
    entry = next(iter(entries), None)
    if entry is None or not is_unfinished(entry) or entry.cordons:
        return None
    previous = plan_of(entry).former
    moves = (_as_move(target, previous.get(target.topic_partition, ())) for target in entry.plan)
    is_same_goal = entry.planner == planner or (entry.planner is None and serves_goal and all(map(serves_goal, moves)))
    is_same_job = is_same_goal and (entry.action, entry.demoted, entry.of_manifest) == ("apply", plan.demoted, False)
    if not is_same_job or plan.topic_ids.items().isdisjoint((entry.topic_ids or {}).items()):
        return None
    outstanding = {
        target.topic_partition
        for target in entry.plan
        if present.get(target.topic_partition, target.replicas) != target.replicas
    }
    if not outstanding and not any(target.directories for target in entry.plan):
        return None  # the cluster has finished the job by itself
    # Metadata does not show whether a move between log directories has ended.
    relocating = _relocating_partitions(entry.plan, previous) & _relocating_partitions(plan.targets, plan.former)
    if planner is None and not {target.topic_partition for target in plan.targets} <= outstanding | relocating:
        return None  # a file does not say which job it is for, so it must be the rest of this one
    unbegun = {partition for partition in outstanding if present[partition] == previous.get(partition)}
    return entry._replace(
        plan=tuple(target for target in entry.plan if target.topic_partition not in unbegun),
        former=tuple(target for target in entry.former if target.topic_partition not in unbegun),
    )


def _relocating_partitions(
    targets: Sequence[TargetReplicas], previous: Mapping[TopicPartition, Replicas]
) -> set[TopicPartition]:
    """Return the partitions that keep their replicas, and only change log directories."""
    return {
        target.topic_partition
        for target in targets
        if target.directories and target.replicas == previous.get(target.topic_partition)
    }


def recorded_targets(entries: Entries) -> set[tuple[TopicPartition, frozenset[int]]]:
    """Return the partitions that this machine has moved with its own throttle, or none, and their new replicas."""
    return {
        (target.topic_partition, frozenset(target.replicas))
        for entry in entries
        if entry.topic_ids is not None
        for target in entry.plan
    }


def _as_move(target: TargetReplicas, previous: Replicas) -> Reassignment:
    adding = tuple({*target.replicas}.difference(previous))
    removing = tuple({*previous}.difference(target.replicas))
    return Reassignment(*target.topic_partition, (*target.replicas, *removing), adding, removing)


def unfinished_predecessor(
    entries: Entries,
    undone: RecordedReassignment,
    present: Mapping[TopicPartition, Replicas],
    topic_ids: Mapping[str, str],
    alive: Collection[int],
) -> RecordedReassignment | None:
    """Return the entry just before `undone` for the same topics, if it may be an earlier attempt at that job.

    It is a run that never finished, has moved something, and can be rolled back after `undone`.
    """
    topics = {target.topic for target in undone.plan}
    older = [*dropwhile(lambda entry: entry.id != undone.id, entries)][1:]
    entry = next((entry for entry in older if any(target.topic in topics for target in entry.plan)), None)
    if entry is None or entry.action != "apply" or entry.outcome == "done" or entry.of_manifest:
        return None
    if any(later.undoes == entry.id for later in entries) or not (entry.topic_ids or {}).items() <= topic_ids.items():
        return None
    replicas = {**present, **plan_of(undone).former}
    rollback = rollback_plan(entry)
    moves = [
        target
        for target in rollback.targets
        if target.directories or replicas.get(target.topic_partition) != target.replicas
    ]
    is_possible = all(broker in alive for target in moves for broker in target.replicas)
    return entry if moves and is_possible and not changed_partitions(rollback, replicas) else None


def is_purpose_recorded(entries: Entries, plan: ReassignmentPlan) -> bool:
    """Whether the journal already records the brokers that the plan drains or demotes; True if it does neither."""
    in_effect = [entry for entry in entries if not entry.ended and all(later.undoes != entry.id for later in entries)]
    is_drained = not plan.cordons or any(entry.cordons == plan.cordons for entry in in_effect)
    return is_drained and {*plan.demoted} <= {broker for entry in in_effect for broker in entry.demoted}


def promoted_brokers(demotions: Entries, end: RecordedReassignment) -> list[int]:
    """Return the brokers of the ended demotions that the entry of a `demote --end` has made preferred leaders."""
    previous = plan_of(end).former
    leaders = {target.replicas[0] for target in end.plan if target.replicas[:1] != previous[target.topic_partition][:1]}
    return sorted(leaders & {broker for entry in demotions for broker in entry.ended})


def continuation(
    earlier: RecordedReassignment, entry: RecordedReassignment, *, is_same_plan: bool
) -> RecordedReassignment:
    """Merge the journal entry of a new attempt into `earlier`, which is reopened and keeps its original assignments."""
    # The rollback of a drain must not revert what other jobs have changed between its attempts.
    changed = () if is_same_plan else changed_since_drain(earlier, plan_of(entry))
    original = [target for target in earlier.former if target.topic_partition not in changed]
    return earlier._replace(
        outcome=None,
        plan=earlier.plan if is_same_plan else _merged(earlier.plan, entry.plan),
        former=tuple(sorted(_merged(entry.former, original))),
        cordons=entry.cordons or earlier.cordons,
        previous_cordons={**entry.previous_cordons, **earlier.previous_cordons},
        topic_ids={**(entry.topic_ids or {}), **(earlier.topic_ids or {})},
        max_disk=entry.max_disk,
        throttle=entry.throttle,
        limits=entry.limits,
        stop_requested=False,
        is_taken_over=earlier.is_taken_over or entry.is_taken_over,
    )


def _merged(targets: Sequence[TargetReplicas], preferred: Sequence[TargetReplicas]) -> tuple[TargetReplicas, ...]:
    """Return the union of two lists of targets; for a partition in both, `preferred` wins."""
    partitions = {target.topic_partition for target in preferred}
    return (*(target for target in targets if target.topic_partition not in partitions), *preferred)


def cordons_to_restore(entries: Entries, undone: RecordedReassignment) -> Cordons:
    """Return the `cordoned.log.dirs` that each broker must get back when the entry `undone` is rolled back.

    A broker that `undone` has cordoned gets its previous value. So does a broker that another drain has cordoned, if
    the rollback moves replicas to it: the controller would otherwise reject those moves.
    """
    planned = {target.topic_partition: target.replicas for target in undone.plan}
    receivers = {
        broker
        for target in undone.former
        for broker in target.replicas
        if broker not in planned.get(target.topic_partition, ())
    }
    rolled_back = {entry.undoes for entry in entries if entry.outcome == "done"}
    cordons = {
        broker: paths
        for entry in reversed(entries)
        if entry.id not in rolled_back
        for broker, paths in entry.previous_cordons.items()
        if broker in receivers
    }
    return {**cordons, **undone.previous_cordons}


def previous_orders(entries: Entries, present: Mapping[TopicPartition, Replicas]) -> dict[TopicPartition, Replicas]:
    """Return the replica lists in `present`, in the original order where a journaled reassignment is unfinished."""
    last = {
        target.topic_partition: (entry, target.replicas)
        for entry in reversed(entries)
        for target in entry.former
        if target.topic_partition in present
    }
    orders = {
        partition: order
        for partition, (entry, order) in last.items()
        if entry.outcome != "done" and {*order} == {*present[partition]}
    }
    return {**present, **orders}


def orders_if_cancelled(entries: Entries) -> dict[tuple[TopicPartition, str | None], Replicas]:
    """Return the replica order that cancelling each unfinished move would leave, where it differs from the original.

    The keys are (partition, topic ID).
    """
    last = {target.topic_partition: (entry, target) for entry in reversed(entries) for target in entry.plan}
    previous = {target.topic_partition: target.replicas for entry in reversed(entries) for target in entry.former}
    orders = {}
    for partition, (entry, target) in last.items():
        before = previous.get(partition, ())
        if entry.outcome in (None, "interrupted") and not entry.is_partly_stopped and {*target.replicas} - {*before}:
            # A moving partition lists its target first, and a cancellation only removes the new replicas.
            order = tuple(broker for broker in dict.fromkeys((*target.replicas, *before)) if broker in before)
            if order != before:
                orders[partition, (entry.topic_ids or {}).get(target.topic)] = order
    return orders


def unreleased_claims(entries: Entries) -> Claims:
    """Return the throttle configs that past reassignments changed and never restored, with their old values.

    If several journal entries changed a config, the newest entry wins.
    """
    return {key: claim for entry in reversed(entries) for key, claim in entry.claims.items()}
