"""kcli reassign history: list the reassignments in the journal."""

from kcli.changes import change_history
from kcli.reassignments import render
from kcli.reassignments.journal import JOURNAL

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
