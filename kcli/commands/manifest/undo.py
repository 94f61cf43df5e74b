"""kcli manifest history, undo: list the runs of `apply`, and revert one."""

import os

import click

from kcli.changes import change_history
from kcli.changes.journal import UNDO
from kcli.changes.later_passwords import OTHER_MACHINES, later_password
from kcli.client.admin import Admin
from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.commands.manifest.render import contents
from kcli.errors import few_of
from kcli.manifests import applying, journal, preview, render, replicas
from kcli.manifests.applying import Job, Mode, Target
from kcli.manifests.cluster_state import read_state
from kcli.manifests.journal import DONE, JOURNAL, RUNNING, Run, Task
from kcli.manifests.kinds.topics import moves_in_progress
from kcli.manifests.model import REPLICAS, TOPICS, USERS, Plan, Resource, Step
from kcli.manifests.plan.undo import moved_topics, plan_undo, without_losses
from kcli.printing import print_message
from kcli.reassignments.runs.apply_options import ApplyOptions
from kcli.reassignments.runs.options import with_pace_options
from kcli.report import Report


def _line(run: Run) -> str:
    return f"{run.id}  {run.cluster_id}  {_summary(run)}"


def _summary(run: Run) -> str:
    what = f"undo {run.undoes}" if run.what == UNDO else " ".join((run.what, *map(os.path.basename, run.files)))
    unfinished = "" if run.outcome == DONE else " (not finished)"
    return f"{what}: {contents(run.record)}{unfinished}"


def _data(run: Run) -> dict[str, object]:
    return {
        "id": run.id,
        "clusterId": run.cluster_id,
        "when": run.when,
        "what": run.what,
        "files": [*run.files],
        "undoes": run.undoes,
        "outcome": run.outcome,
        "values": [dict(zip(journal.COLUMNS, row, strict=True)) for row in journal.rows_of(run.record)],
    }


history = change_history.history_command(
    JOURNAL,
    "List the apply and undo runs made from this machine.",
    _line,
    _data,
    summary_of=_summary,
    names_action=True,
)


@change_history.undo_command(JOURNAL, more_examples="kcli manifest undo --prune")
@click.option(
    "--prune", is_flag=True, help="Also delete topics that the run created, even if they now contain records."
)
@with_pace_options
@options.connection(opened=False)
@options.output
def undo(
    connection: Connection, entry: str | None, apply_options: ApplyOptions, dry_run: bool, yes: bool, prune: bool
) -> Report:
    """Revert the most recent run, or the run with the given id, and report what cannot be restored.

    Values that somebody else has changed since are not reverted.
    """
    mode = Mode(dry_run=dry_run, yes=yes, prune=prune, moves=apply_options)
    with options.open_admin(connection) as admin:
        target = applying.target_of(admin, connection)
        run = change_history.change_to_undo(JOURNAL, entry, target.cluster_id, _line)
        if run is None:
            data = render.plan_data(UNDO, target.cluster_id, Plan({}, ())) | render.result_data(DONE)
            return Report(change_history.NOTHING_CHANGED, data)
        print_message(f"To be undone: {_line(run)}", on_stdout=True)
        plan = applying.validated(admin, lambda: _plan(target, run, mode))
        report = applying.apply_manifest(target, Job(Task(UNDO, run.id, undoes=run.id), plan, {}, {}), mode)
        # A run that is still recorded as running was killed, and has left its throttles in place.
        if run.outcome == RUNNING and not (mode.dry_run or report.failures):
            replicas.clear_throttles(admin, moved_topics(run.record))
        return report


def _still_moving(admin: Admin, run: Run) -> list[str]:
    """Return the topics for which a reassignment started by this `manifest apply` run is still in progress.

    These topics look unchanged, so an undo would skip them. Reassignments started by an interrupted undo are not
    included: the next undo takes them over.
    """
    numbers = {name: run.record[Resource(TOPICS, name)][REPLICAS][1] for name in moved_topics(run.record)}
    moves = moves_in_progress(admin).values() if numbers else ()
    return sorted({m.topic for m in moves if numbers.get(m.topic) == str(len(m.replicas) - len(m.removing))})


def _plan(target: Target, run: Run, mode: Mode) -> Plan:
    state, warnings = journal.with_last_run(
        target.cluster_id,
        read_state(target.admin, run.record),
        lambda resource, field: field in run.record.get(resource, {}),
    )
    replaced_passwords = {
        (resource, mechanism)
        for resource, fields in run.record.items()
        for mechanism in fields
        if resource.section == USERS and later_password(run.cluster_id, run.id, resource.name, mechanism)
    }
    plan = plan_undo(run.record, state, replaced_passwords)
    if any(change.step is Step.DELETE_PASSWORDS for change in plan.changes):
        warnings += (OTHER_MACHINES,)
    plan = plan._replace(warnings=warnings, is_undo=True)
    if moving := _still_moving(target.admin, run):
        plan = plan._replace(
            rejections=(f"The replicas of {few_of(moving)} are still being reassigned. Wait for that to finish.",)
        )
    plan = preview.with_effects(target.admin, plan, target.authentication.principal, mode.moves)
    return without_losses(plan, run.id, prune=mode.prune)
