"""kcli share-groups history, undo: list and undo changes."""

from kcli.changes import change_history
from kcli.changes.undo import carry_out_undo, plan_undo
from kcli.client.admin import Admin
from kcli.command_line import dry_runs, options
from kcli.command_line.confirmation import Prompt
from kcli.commands.share_groups import describe, render, reset
from kcli.commands.share_groups.resources import JOURNAL, StartOffsets
from kcli.errors import Failure
from kcli.groups.changes import by_group
from kcli.groups.connected import own_connection
from kcli.groups.plan import resets as plan
from kcli.groups.render import resets
from kcli.report import Report

history = change_history.history_command(
    JOURNAL,
    "List the share group changes made from this machine.",
    render.change,
    resets.change_data,
    names_action=True,
)


@change_history.undo_command(JOURNAL)
@options.output
@own_connection
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Revert a change of start offsets. Default: the last one, if it is still in effect."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), render.change)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"action": "undo", "id": None, "offsets": []})
    resources = StartOffsets(admin)
    groups = by_group(resources.from_entry(change)[0])
    if not groups:
        raise Failure(f"The groups had no start offsets before change {change.id}")
    existing = {name for name in groups if reset.require_inactive(admin, name)}
    undo_plan = plan_undo(resources, change, dry_run=dry_run)
    reverse = undo_plan.change
    previous = by_group({key: offset for key, offset in reverse.new.items() if offset is not None})
    failures = resets.failures(by_group(undo_plan.skipped))
    if dry_run:
        changes = [
            f"set the start offset of {name} in {topic}-{partition} to {offset}"
            for name, offsets in previous.items()
            for (topic, partition), offset in sorted(offsets.items())
        ]
        return dry_runs.report(changes, failures)
    starts = describe.start_offsets(admin, sorted(existing), {})
    current = {name: starts.get(name, {}) for name in previous}
    preview = [
        line for name, offsets in previous.items() for line in render.reset_preview(name, offsets, current[name])
    ]
    prompt = Prompt([*failures, *preview], "Restore these offsets?", yes)
    errors = by_group(carry_out_undo(undo_plan, prompt))
    restored = {
        name: {partition: offset for partition, offset in offsets.items() if errors[name].get(partition) is None}
        for name, offsets in previous.items()
    }
    data = [entry for name, offsets in restored.items() for entry in render.plan_data(name, offsets, current[name])]
    plans = {
        name: plan.offset_resets(offsets, reset.committed_starts(current[name])) for name, offsets in restored.items()
    }
    return Report(
        resets.table(plans),
        {"action": "undo", "id": change.id, "offsets": data},
        (*failures, *resets.failures(errors)),
    )


SUBCOMMANDS = {"undo": undo, "history": history}
