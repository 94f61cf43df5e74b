"""kcli share-groups history, undo: list and undo changes."""

from kcli.changes import change_history
from kcli.changes.journal import UNDO
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.command_line import confirmation, dry_runs, options
from kcli.commands.share_groups import describe, render, reset
from kcli.commands.share_groups.journal import JOURNAL
from kcli.errors import Failure, Refused
from kcli.groups.connected import own_connection
from kcli.groups.plan import resets as plan
from kcli.groups.render import resets
from kcli.report import Report

history = change_history.history_command(
    JOURNAL,
    "List the changes of share groups that were made from here.",
    render.change,
    render.change_data,
    names_action=True,
)


@change_history.undo_command(JOURNAL)
@options.output
@own_connection
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Restore the start offsets before a change: by default before the last one, if it is still in effect."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), render.change)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"action": "undo", "id": None, "offsets": []})
    former: dict[str, dict[TopicPartition, int]] = {}
    for row in change.former:
        # A partition that had not been read has no offset to restore.
        if row["startOffset"] is not None:
            former.setdefault(row["group"], {})[row["topic"], row["partition"]] = row["startOffset"]
    if not former:
        raise Failure(f"The groups had read nothing before the change {change.id}")
    existing = {name for name in former if reset.require_inactive(admin, name)}
    current = {name: describe.start_offsets(admin, name, {}) if name in existing else {} for name in former}
    if dry_run:
        return dry_runs.report(
            f"set the start offset of {name} in {topic}-{partition} to {offset}"
            for name, offsets in former.items()
            for (topic, partition), offset in sorted(offsets.items())
        )
    preview = [line for name, offsets in former.items() for line in render.outlook(name, offsets, current[name])]
    subject = confirmation.Subject(
        admin, {topic for keys in former.values() for topic, _ in keys}, share_groups=former.keys()
    )
    confirmation.confirm_plan(preview, "Restore these offsets?", yes=yes, subject=subject)
    answers = {name: _restore(admin, name, offsets, current[name], change.id) for name, offsets in former.items()}
    restored = {
        name: {key: offset for key, offset in offsets.items() if answers[name].get(key) is None}
        for name, offsets in former.items()
    }
    data = [row for name, offsets in restored.items() for row in render.plan_data(name, offsets, current[name])]
    plans = {
        name: plan.offset_resets(offsets, reset.committed_starts(current[name])) for name, offsets in restored.items()
    }
    return Report(resets.table(plans), {"action": "undo", "id": change.id, "offsets": data}, resets.failures(answers))


def _restore(
    admin: Admin, name: str, offsets: dict[TopicPartition, int], current: describe.Starts, undoes: str
) -> dict[TopicPartition, Refused | None]:
    try:
        return dict(reset.set_start_offsets(admin, UNDO, name, offsets, current, undoes))
    except Refused as refused:
        return dict.fromkeys(offsets, refused)


SUBCOMMANDS = {"undo": undo, "history": history}
