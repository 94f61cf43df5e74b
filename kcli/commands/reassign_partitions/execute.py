"""--execute: start to move partitions to other brokers, and replicas to other log directories."""

from collections.abc import Collection, Iterable, Mapping
from operator import itemgetter
from typing import NamedTuple

from kcli import guard
from kcli.changes.outcomes import is_rejection
from kcli.client.admin import Admin
from kcli.client.model import Cluster, Reassignment, TopicPartition
from kcli.client.model.moves import ANY, ConfigKey, ReassignmentPlan, RecordedReassignment, TargetReplicas
from kcli.command_line import dry_runs, suggestions
from kcli.errors import Failure, few_of
from kcli.printing import print_message, print_result
from kcli.reassignments import queries, render
from kcli.reassignments.model import MAX_DISK, Replicas
from kcli.reassignments.plans import checks, disk_order
from kcli.reassignments.plans.partition_status import LogDirs, current_targets, replica_sizes, replicas_if_cancelled
from kcli.reassignments.runs import journal
from kcli.reassignments.runs.journal import JOURNAL
from kcli.reassignments.runs.log_dir_moves import move_log_dirs
from kcli.reassignments.runs.output import PlainFailure
from kcli.reassignments.runs.plan.entries import continuation, resumed_entry, unreleased_claims
from kcli.reassignments.runs.throttles import (
    ClearedThrottles,
    read_throttles,
    release,
    set_throttles,
    warn_of_write_rates,
)
from kcli.reassignments.throttles import throttle_claims, throttle_configs
from kcli.reassignments.throttles.throttle_claims import Claims
from kcli.report import Report


class ExecuteOptions(NamedTuple):
    """The options of --execute.

    throttle, log_dir_throttle  bytes per second; negative: do not change the configs
    timeout_ms                  how long moves between log directories may take to start
    additional                  proceed even while other reassignments are in progress
    allow_factor_change         proceed even if the replication factor changes
    force                       proceed even if the plan is for another cluster, or the cluster has changed since
    dry_run                     only check the plan, and show its moves
    """

    throttle: int = -1
    log_dir_throttle: int = -1
    timeout_ms: int = 10_000
    additional: bool = False
    allow_factor_change: bool = True
    force: bool = False
    dry_run: bool = False


def execute(admin: Admin, plan: ReassignmentPlan, options: ExecuteOptions) -> Report:
    """Execute a plan in the same steps as Kafka's tool. If a step fails, the earlier steps are not undone."""
    checks.check_plan(plan)
    if not options.dry_run:
        guard.approve_change()  # it may wait for the user, so the cluster is read afterwards
    moves = admin.list_partition_reassignments()
    if moves and not options.additional:
        raise PlainFailure(render.EXISTING)
    cluster = admin.describe_cluster()
    alive = {broker.id for broker in cluster.brokers}
    checks.check_brokers(plan, alive)
    topics = queries.describe_topics(admin, (target.topic for target in plan.targets))
    replicas = queries.current_replicas(plan, topics)
    topic_ids = {topic.name: topic.id for topic in topics}
    if not options.force:
        _check_fit(plan, cluster, replicas, moves)
    log_dirs = queries.log_dirs_of_replicas(
        admin, cluster, (replicas[target.topic_partition] for target in plan.targets)
    )
    other_brokers = {broker for target in plan.targets for broker in target.replicas} - {*log_dirs}
    log_dirs = {**log_dirs, **queries.describe_log_dirs(admin, other_brokers)}
    checks.check_log_dirs(plan, log_dirs)
    _warn_of_full_disks(plan, replicas, log_dirs)
    if options.dry_run:
        return dry_runs.report(render.planned_moves(plan.targets, replicas))
    current = current_targets(plan.targets, replicas, log_dirs)
    print_result(render.before(current), nl=False, text_only=True)
    if options.throttle >= 0:
        warn_of_write_rates(admin, throttle_configs.replication_routes(moves, plan.targets, replicas), options.throttle)
    values = _throttle_values(plan, moves, replicas, options)
    claims = _claims(admin, cluster, moves, values)
    recorded = journal.new_entry("execute", cluster.id, plan.targets, _previous_targets(current, moves), topic_ids)
    rate = options.throttle if options.throttle >= 0 else None
    recorded = recorded._replace(throttle=rate, claims=claims)
    earlier = _earlier_attempt(plan, recorded, moves)
    entry = journal.save(recorded if earlier is None else _continued(earlier, recorded))
    is_sent = False
    try:
        _set_throttles(admin, values, options, alive)
        is_sent = True
        responses = admin.alter_partition_reassignments(
            {target.topic_partition: target.replicas for target in plan.targets},
            allow_factor_change=options.allow_factor_change,
        )
    except Failure as failure:
        # After a timeout, the reassignment may have started.
        if earlier is None and (not is_sent or is_rejection(failure)):
            _withdraw(admin, entry, plan, claims)
        raise
    rejected = {partition: rejection for partition, rejection in responses.items() if rejection is not None}
    if earlier is None and len(rejected) == len(responses) and all(map(is_rejection, rejected.values())):
        entry = _withdraw(admin, entry, plan, claims)
    data = {
        "action": "execute",
        "clusterId": cluster.id,
        "journal": entry,
        "current": render.document(current),
        "started": [render.partition_data(partition) for partition in sorted(responses) if partition not in rejected],
        "failed": render.rejections_data(rejected),
        "throttle": rate,
        "logDirThrottle": options.log_dir_throttle if options.log_dir_throttle >= 0 else None,
        "logDirMoves": [] if rejected else render.log_dir_moves_data(plan.directories),
    }
    if rejected:
        advice = None
        if started := responses.keys() - rejected.keys():
            rollback = suggestions.suggest_command("reassign", "rollback", *filter(None, [entry]))
            is_throttled = max(options.throttle, options.log_dir_throttle) >= 0
            advice = render.partly_started(started, throttled=is_throttled, rollback_command=rollback)
        return Report(f"{render.not_started(rejected)}\n", data, failed=True, advice=advice)
    print_result(render.started([*responses]), nl=False, text_only=True)
    if plan.directories:
        move_log_dirs(admin, plan.directories, options.timeout_ms)
    return Report("", data)


def _earlier_attempt(
    plan: ReassignmentPlan, entry: RecordedReassignment, moves: Iterable[Reassignment]
) -> RecordedReassignment | None:
    """Return the journal entry of an earlier --execute of this plan whose moves have begun, or None.

    Only that entry has the original replica assignment.
    """
    earlier = resumed_entry(journal.recent_entries(entry.cluster_id), plan, None)
    if earlier is None or earlier.action != "execute" or len(earlier.plan) != len(plan.targets):
        return None
    moving = {move.topic_partition for move in moves}
    present = {target[:3] for target in entry.former}
    has_begun = all(target.topic_partition in moving or target[:3] in present for target in plan.targets)
    return earlier if has_begun and earlier.topic_ids == entry.topic_ids else None


def _continued(earlier: RecordedReassignment, entry: RecordedReassignment) -> RecordedReassignment:
    throttle = earlier.throttle if entry.throttle is None else entry.throttle
    claims = {**earlier.claims, **entry.claims}
    return continuation(earlier, entry, is_same_plan=True)._replace(throttle=throttle, claims=claims)


def _check_fit(
    plan: ReassignmentPlan, cluster: Cluster, replicas: Mapping[TopicPartition, Replicas], moves: Iterable[Reassignment]
) -> None:
    """Raise Failure if the plan is for another cluster, or if its partitions have changed since it was made."""
    checks.check_cluster(plan, cluster.id)
    without_moves = {move.topic_partition: replicas_if_cancelled(move) for move in moves}
    changed = checks.changed_partitions(plan, {**replicas, **without_moves})
    if changed:
        raise checks.stale_plan(changed)


def _warn_of_full_disks(plan: ReassignmentPlan, replicas: Mapping[TopicPartition, Replicas], log_dirs: LogDirs) -> None:
    """Warn if starting all moves at once could overfill a disk. Like Kafka's tool, --execute starts them regardless."""
    spaces = disk_order.disk_spaces(log_dirs)
    max_disk = plan.max_disk or MAX_DISK
    sizes = {
        replica.topic_partition: size for replica, size in sorted(replica_sizes(log_dirs).items(), key=itemgetter(1))
    }
    total = sum(sizes.get(target.topic_partition, 0) for target in plan.targets)
    if all(total <= space.room(max_disk) for space in spaces.values()):
        return
    uses = disk_order.disk_uses(plan.targets, replicas, sizes, log_dirs)
    if full_disks := disk_order.overfilled_at_once(uses, spaces, max_disk):
        described = few_of([disk.describe(max_disk) for disk in full_disks], "; ")
        print_message(f"Warning: with all reassignments running at once, {described}.")
        print_message("'kcli reassign apply' starts each reassignment only when there is enough disk space.")


def _previous_targets(current: Iterable[TargetReplicas], moves: Iterable[Reassignment]) -> tuple[TargetReplicas, ...]:
    """Return the assignment to roll back to: the current replicas, except those that a reassignment is still adding."""
    before = {move.topic_partition: replicas_if_cancelled(move) for move in moves}
    return tuple(
        TargetReplicas(
            *target.topic_partition, before[target.topic_partition], (ANY,) * len(before[target.topic_partition])
        )
        if target.topic_partition in before
        else target
        for target in current
    )


def _throttle_values(
    plan: ReassignmentPlan,
    moves: Iterable[Reassignment],
    replicas: Mapping[TopicPartition, Replicas],
    options: ExecuteOptions,
) -> dict[ConfigKey, str]:
    """Return the replication throttle configs that kafka-reassign-partitions.sh --execute would set.

    They cover all reassignments in progress, and overwrite the topics' lists of throttled replicas.
    """
    values = dict[ConfigKey, str]()
    if options.throttle >= 0:
        routes = throttle_configs.replication_routes(moves, plan.targets, replicas)
        values |= throttle_configs.extended_lists(routes, {})
        values |= dict.fromkeys(
            sorted(throttle_configs.rate_keys(throttle_configs.brokers_on(routes))), str(options.throttle)
        )
    if options.log_dir_throttle >= 0:
        keys = throttle_configs.rate_keys(
            {broker for _, _, broker in plan.directories}, [throttle_configs.DIRECTORY_RATE]
        )
        values |= dict.fromkeys(sorted(keys), str(options.log_dir_throttle))
    return values


def _claims(admin: Admin, cluster: Cluster, moves: Iterable[Reassignment], values: Mapping[ConfigKey, str]) -> Claims:
    if not values:
        return {}
    brokers, topics = throttle_claims.places(values)
    configs, _ = read_throttles(admin, {broker.id for broker in cluster.brokers}.intersection(brokers), topics)
    earlier = unreleased_claims(journal.recent_entries(cluster.id))
    return throttle_claims.claim_values(values, configs, earlier, throttle_claims.other_throttles(moves, configs))


def _set_throttles(
    admin: Admin, values: Mapping[ConfigKey, str], options: ExecuteOptions, alive: Collection[int]
) -> None:
    if options.throttle >= 0 or options.log_dir_throttle >= 0:
        print_result(render.KEEP_VERIFYING, nl=False, text_only=True)
    set_throttles(admin, values, alive)
    if options.throttle >= 0:
        print_result(render.throttled("inter-broker", options.throttle), nl=False, text_only=True)
    if options.log_dir_throttle >= 0:
        print_result(render.throttled("replica-alter-dir", options.log_dir_throttle), nl=False, text_only=True)


def _withdraw(admin: Admin, entry: str | None, plan: ReassignmentPlan, claims: Claims) -> str | None:
    """Restore the throttles after a reassignment failed to start.

    Return its journal entry if some remain set, else None.
    """
    if claims:
        try:
            cleared = release(admin, claims, {target.topic_partition for target in plan.targets})
        except Failure as failure:
            cleared = ClearedThrottles(remaining=(f"The throttles may still be set: {failure.message}",), claims=claims)
        for line in (*cleared.remaining, *cleared.notes):
            print_message(line)
        if cleared.claims and entry:
            journal.record_claims(entry, cleared.claims)
            JOURNAL.complete(entry, outcome="failed")
            return entry
    JOURNAL.forget(entry)
    return None
