"""kcli reassign demote --end, drain --end: let brokers lead, or receive replicas, again."""

from collections.abc import Iterable

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import ALL_LOG_DIRS, Cordons, RecordedReassignment
from kcli.command_line import confirmation, dry_runs, suggestions
from kcli.commands.reassign_partitions.planning import Planner, PlanOptions, show_and_execute
from kcli.errors import Failure, UsageError, few_of
from kcli.reassignments import cordons
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner import demotion
from kcli.reassignments.planner.replica_placement import check_brokers
from kcli.reassignments.plans.broker_health import brokers_text
from kcli.reassignments.runs import journal, live_entry, policy
from kcli.reassignments.runs.plan import maintenance
from kcli.report import Report


def end_demotions(admin: Admin | None, brokers: frozenset[int], plan_options: PlanOptions) -> Report:
    """Restore demoted brokers to their previous position in the replica lists, and elect them where they come first."""
    admin = _connected(admin, plan_options)
    recorded = maintenance.demotion_entries(demotion.with_original_orders(policy.demotions(admin.cluster_id())))
    demotions = {broker: recorded.get(broker, []) for broker in brokers}
    _check_finished(entry for entries in demotions.values() for entry in entries)

    def restrict(layout: ReplicaLayout) -> ReplicaLayout:
        check_brokers(layout, brokers)
        return layout.with_policy(demoted=layout.policy.demoted - brokers)

    def must_lead(layout: ReplicaLayout) -> set[TopicPartition]:
        return {partition for partition, replicas in layout.partitions.items() if not brokers.isdisjoint(replicas[:1])}

    def record_ends() -> None:
        for broker, entries in demotions.items():
            for entry in entries:
                journal.record_end(entry.id, broker)

    planner = Planner(
        action="demote",
        title=f"End the demotion of {brokers_text(brokers)}",
        make_moves=lambda layout: demotion.restore_orders(layout, demotions),
        restrict=restrict,
        only_reorders=True,
        must_lead=must_lead,
        on_success=record_ends,
    )
    return show_and_execute(admin, planner, plan_options)


def end_drains(admin: Admin | None, places: Cordons, plan_options: PlanOptions) -> Report:
    """Remove the cordons from these brokers or log directories, and let plans use them again. No replica moves."""
    admin = _connected(admin, plan_options)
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
    if unknown := sorted(places.keys() - {*brokers}):
        names = few_of(cordons.place_arguments({broker: places[broker] for broker in unknown}))
        raise Failure(f"There is no drain of {names} to end", "It has no cordon, and no drain in this journal.")
    changes = [f"remove the cordon of {change.name}" for change in removals]
    changes.append(f"end the drain of {brokers_text(brokers)}")
    if not plan_options.is_carried_out:
        dry_runs.mark_as_dry_run()
        return dry_runs.report(changes)._replace(advice="Add --execute to end the drain.")
    lines = [f"  {change}" for change in changes]
    confirmation.confirm_plan(lines, "Make these changes?", yes=plan_options.yes, subject=confirmation.Subject(admin))
    failures = cordons.restore_cordons(admin, removals)
    if failures:
        raise Failure(failures[0], "Repeat the command.")
    for broker, entry in drains:
        journal.record_end(entry.id, broker)
    return Report(
        f"The drain of {brokers_text(brokers)} has ended.\n",
        {"action": "end-drain", "brokers": brokers},
        advice=f"To move replicas back: {suggestions.suggest_command('reassign', 'balance')}",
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
