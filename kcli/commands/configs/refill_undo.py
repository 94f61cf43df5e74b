"""kcli configs undo, for a change of `kcli reassign throttle --broker` or `unthrottle --broker`."""

from kcli.changes.change_history import NOTHING_CHANGED
from kcli.changes.journal import ChangeEntry
from kcli.changes.undo import carry_out_undo, plan_undo
from kcli.client.admin import Admin
from kcli.command_line.confirmation import Prompt
from kcli.commands.configs import render
from kcli.commands.configs.alter import UNDO_QUESTION
from kcli.commands.configs.entities import ConfigsEdit
from kcli.commands.configs.resources import entities_of
from kcli.reassignments.throttles.refill_changes import RefillConfigs, by_name
from kcli.report import Report


def undo_refill_change(admin: Admin, entry: ChangeEntry, *, dry_run: bool, yes: bool) -> Report:
    """A topic that was deleted since has nothing to restore."""
    entities = entities_of(entry)
    resources = RefillConfigs(admin, int(entities.names[0]))
    undo = plan_undo(resources, entry, dry_run=dry_run)
    edit = ConfigsEdit(entities, by_name(undo.change.former), by_name(undo.change.new))
    lines = render.changes(edit)
    if dry_run:
        text = "".join(f"{line}\n" for line in ("This would change:", *lines))
        return Report(text + NOTHING_CHANGED, render.edit_data(edit, changed=False))
    errors = carry_out_undo(undo, Prompt(lines, UNDO_QUESTION, yes))
    failures = tuple(f"{resources.name(key)}: {error.message}" for key, error in errors.items() if error)
    text = "" if failures else "The throttles are as they were before that change.\n"
    return Report(text, render.edit_data(edit, changed=bool(undo.pending)), failures)
