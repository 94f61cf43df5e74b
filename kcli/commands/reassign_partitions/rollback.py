"""kcli reassign history, rollback, unthrottle: earlier reassignments, their undo, and throttles that they left."""

import click

from kcli.changes import change_history
from kcli.client.admin import Admin
from kcli.client.model.moves import ANY, ReassignmentPlan
from kcli.command_line import options
from kcli.reassignments import batches, render
from kcli.reassignments.batches import ApplyOptions, Task
from kcli.reassignments.journal import JOURNAL
from kcli.reassignments.options import with_apply_options
from kcli.reassignments.output import with_kafka_errors
from kcli.reassignments.throttles import unthrottle_cluster
from kcli.report import Report

history = change_history.history_command(
    JOURNAL,
    "List the reassignments that were started from this machine.",
    render.entry,
    render.entry_data,
    summary_of=render.entry_summary,
    names_action=True,
    field="entries",
    empty_text="The journal is empty.\n",
)


@change_history.undo_command(JOURNAL, more_examples="kcli reassign undo --watch")
@with_apply_options
@options.connection
@options.output
@with_kafka_errors
def rollback(admin: Admin, entry: str | None, apply_options: ApplyOptions, dry_run: bool, yes: bool) -> Report:
    """Move partitions back to where they were before a reassignment, by default the last one, as 'apply' does.

    The moves are shown first. It also ends a demotion, and lifts the cordon of a drain. To resume it after an
    interruption, repeat the command; it never undoes a rollback.
    """
    return _roll_back(admin, entry, apply_options, Task(("rollback",), "rollback", yes=yes, dry_run=dry_run))


def _roll_back(admin: Admin, entry_id: str | None, apply_options: ApplyOptions, task: Task) -> Report:
    cluster_id = admin.cluster_id()
    entry = JOURNAL.find(entry_id, cluster_id)
    former = {target.key: target.replicas for target in entry.former}
    if entry.action == "rollback" and (entry_id is None or entry.outcome != "done"):
        if entry.outcome == "done":
            earlier = change_history.last_in_effect(JOURNAL.newest_first(cluster_id))
            change_history.explain_undone(("reassign", "rollback"), entry, earlier, render.entry)
        plan = ReassignmentPlan(entry.plan, entry.cluster_id, former)
        task = task._replace(undoes=entry.undoes, before=former, title="Resume the rollback")
        return batches.carry_out(admin, plan, apply_options, task)
    targets = entry.former
    if all(path == ANY for target in entry.plan for path in target.log_dirs):
        # The plan named no log directories, so brokers choose them again.
        targets = tuple(target._replace(log_dirs=(ANY,) * len(target.replicas)) for target in targets)
    plan = ReassignmentPlan(targets, entry.cluster_id, {target.key: target.replicas for target in entry.plan})
    title = "Go back to before the last reassignment" if entry_id is None else f"Go back to before {entry_id}"
    task = task._replace(undoes=entry.id, title=title, former_cordons=entry.former_cordons)
    return batches.carry_out(admin, plan, apply_options, task)


@click.command(cls=options.Tool, examples="kcli reassign unthrottle")
@click.option("--force", is_flag=True, help="Also while reassignments are in progress.")
@options.dry_run
@options.connection
@options.output
@with_kafka_errors
def unthrottle(admin: Admin, force: bool, dry_run: bool) -> Report:
    """Clear throttles that an earlier reassignment left on brokers and topics."""
    return unthrottle_cluster(admin, force=force, dry_run=dry_run)
