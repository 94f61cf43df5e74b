"""kcli reassign demote --end, drain --end: let brokers lead, or receive replicas, again."""

from collections.abc import Iterable, Set

from kcli import guard
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import ALL_LOG_DIRS, Cordons, RecordedReassignment
from kcli.command_line import confirmation, dry_runs, suggestions
from kcli.commands.reassign_partitions.planning import Planner, PlanOptions, show_and_execute
from kcli.errors import Failure, UsageError, few_of
from kcli.polling import Polling
from kcli.printing import print_message
from kcli.reassignments import cordons, journal, live_entry
from kcli.reassignments.model import Moves, ReplicaLayout
from kcli.reassignments.planner import demotion
from kcli.reassignments.planner.comparison import Comparison
from kcli.reassignments.planner.replica_placement import check_brokers
from kcli.reassignments.rules.partition_status import partitions_of
from kcli.reassignments.runs import policy
from kcli.reassignments.runs.apply_options import ApplyOptions
from kcli.reassignments.runs.decisions import maintenance
from kcli.report import Report
from kcli.text.units import brokers_text, format_duration


def end_demotions(admin: Admin | None, brokers: frozenset[int], plan_options: PlanOptions) -> Report:
    """Let demoted brokers lead again: the partitions that the journal remembers, or else their fair share."""
    admin = _connected(admin, plan_options)
    recorded = policy.demotions(admin.cluster_id())
    history = demotion.with_original_orders(recorded)
    demotions = {
        broker: entries for broker, entries in maintenance.demotion_entries(history).items() if broker in brokers
    }
    _check_finished(entry for entries in demotions.values() for entry in entries)
    if plan_options.is_carried_out:
        _wait_until_in_sync(admin, brokers, plan_options.apply_options)

    def make_moves(layout: ReplicaLayout) -> Moves:
        check_brokers(layout, brokers)
        moves = demotion.return_leaderships(layout, demotion.displaced_leaders(layout, brokers, recorded))
        moves |= demotion.end_demotions(layout.after(moves), brokers, history)
        return {
            partition: replicas for partition, replicas in moves.items() if replicas != layout.partitions[partition]
        }

    def explain(comparison: Comparison) -> Iterable[str]:
        return demotion.unreturned_leaderships(demotion.displaced_leaders(comparison.before.layout, brokers, recorded))

    def must_lead(layout: ReplicaLayout) -> set[TopicPartition]:
        return {partition for partition, replicas in layout.partitions.items() if not brokers.isdisjoint(replicas[:1])}

    def record_ends() -> None:
        guard.approve_change()
        for broker, entries in demotions.items():
            for entry in entries:
                journal.record_end(entry.id, broker)

    planner = Planner(
        action="demote",
        title=f"End the demotion of {brokers_text(brokers)}",
        make_moves=make_moves,
        explain=explain,
        promoted=brokers,
        only_reorders=True,
        must_lead=must_lead,
        on_success=record_ends,
    )
    return show_and_execute(admin, planner, plan_options)


def _wait_until_in_sync(admin: Admin, brokers: Set[int], apply_options: ApplyOptions) -> None:
    """Wait for brokers that are starting or catching up. Raises Failure after the broker timeout."""
    timeout_s = apply_options.pace.broker_timeout_ms / 1000
    polling = Polling(timeout_s, apply_options.interval_ms / 1000)

    def are_in_sync() -> bool:
        alive = {broker.id for broker in admin.describe_cluster().brokers}
        partitions = partitions_of(admin.describe_topics()).values()
        return all(brokers & {*partition.replicas} <= alive & {*partition.isr} for partition in partitions)

    if not are_in_sync():
        print_message(
            f"Waiting for {brokers_text(brokers)} to be in sync. The timeout is {format_duration(timeout_s)}."
        )
        if not polling.until(are_in_sync):
            raise Failure(f"Still not in sync: {brokers_text(brokers)}", "To see why:", command=("reassign", "status"))


def end_drains(admin: Admin | None, places: Cordons, plan_options: PlanOptions) -> Report:
    """Remove the cordons from these brokers or log directories, and let plans use them again. No replica moves.

    It fails afterward if one of the directories has replicas, because the next step is to remove its disk.
    """
    admin = _connected(admin, plan_options)
    report = _end_drains(admin, places, plan_options)
    occupied = _occupied_directories(admin, places)
    if not occupied:
        return report
    failures = [
        f"{path} on broker {broker} is not empty: it has {few_of([str(partition) for partition in partitions])}."
        for (broker, path), partitions in occupied.items()
    ]
    arguments = [f"{broker}:{path}" for broker, path in occupied]
    command = suggestions.suggest_command("reassign", "drain", *arguments, "--execute")
    advice = f"If you want to remove the disk, first repeat the drain, and then --end: {command}"
    return report._replace(failures=tuple(failures), advice=advice)


def _occupied_directories(admin: Admin, places: Cordons) -> dict[tuple[int, str], list[TopicPartition]]:
    """Return the partitions in each of these log directories that has any. Whole brokers are not checked."""
    brokers = {broker for broker, paths in places.items() if ALL_LOG_DIRS not in paths}
    responses = admin.describe_log_dirs(brokers) if brokers else {}
    occupied = {}
    for broker, directories in sorted(responses.items()):
        if isinstance(directories, Failure):
            print_message(
                f"Warning: cannot check whether the directory on broker {broker} is empty: {directories.message}"
            )
            continue
        paths = [directory.path for directory in directories]
        if missing := sorted({*places[broker]}.difference(paths)):
            print_message(f"Broker {broker} has no log directory {few_of(missing)}. It has {few_of(sorted(paths))}.")
        for directory in directories:
            if directory.path in places[broker] and directory.replicas:
                occupied[broker, directory.path] = sorted(stored.topic_partition for stored in directory.replicas)
    return occupied


def _end_drains(admin: Admin, places: Cordons, plan_options: PlanOptions) -> Report:
    recorded = policy.drain_entries(admin.cluster_id())
    drains = [
        (broker, entry)
        for broker, paths in sorted(places.items())
        for entry in recorded.get(broker, ())
        if ALL_LOG_DIRS in paths or {*entry.cordons[broker]} <= {*paths}
    ]
    _check_finished(entry for _, entry in drains)
    # The oldest entry knows the cordons that a broker had before all of its drains.
    previous = {
        broker: entry.previous_cordons[broker] for broker, entry in drains[::-1] if broker in entry.previous_cordons
    }
    removals = cordons.removals(admin, places, previous)
    brokers = sorted({broker for broker, _ in drains} | {change.broker for change in removals})
    if unknown := places.keys() - {*brokers} - {broker.id for broker in admin.describe_cluster().brokers}:
        raise Failure(
            f"Broker {min(unknown)} is not in the cluster, or not alive", "To list them:", command=("brokers",)
        )
    if not brokers:
        names = few_of(cordons.place_arguments(places))
        return Report(f"There is no drain of {names} to end.\n", {"action": "end-drain", "brokers": []})
    changes = [f"remove the cordon of {change.name}" for change in removals]
    changes.append(f"end the drain of {brokers_text(brokers)}")
    if not plan_options.is_carried_out:
        dry_runs.mark_as_dry_run()
        return dry_runs.report(changes)._replace(advice="Add --execute to end the drain.")
    lines = [f"  {change}" for change in changes]
    confirmation.confirm(
        confirmation.Prompt(lines, "Make these changes?", plan_options.yes, needs_yes=True), confirmation.Subject(admin)
    )
    failures = cordons.restore_cordons(admin, removals)
    if failures:
        raise Failure(failures[0], "Repeat the command.")
    guard.approve_change()
    disks = () if any(ALL_LOG_DIRS in paths for paths in places.values()) else ("--disks",)
    balance = suggestions.suggest_command("reassign", "balance", *disks, *plan_options.apply_options.limit_arguments)
    for broker, entry in drains:
        journal.record_end(entry.id, broker)
    return Report(
        f"The drain of {brokers_text(brokers)} has ended.\n",
        {"action": "end-drain", "brokers": brokers},
        advice=f"To move replicas back: {balance}",
    )


def _connected(admin: Admin | None, plan_options: PlanOptions) -> Admin:
    if admin is None or plan_options.add_brokers or plan_options.plan_file:
        raise UsageError("--end cannot be used with --snapshot, --add-brokers or --plan-file")
    return admin


def _check_finished(entries: Iterable[RecordedReassignment]) -> None:
    for entry in entries:
        if live_entry.is_running(entry.id):
            message = f"The run {entry.id} is still in progress"
            raise Failure(message, "Wait for it, or stop it:", command=("reassign", "stop"))
