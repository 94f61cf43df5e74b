"""kcli undo: revert the last change to a cluster by running the `undo` of the tool that made the change."""

from collections.abc import Iterator

import click

from kcli.changes import all_changes, change_history
from kcli.changes.all_changes import ToolChange
from kcli.changes.journal import UNDO
from kcli.client.connection import Connection
from kcli.command_line import options, suggestions
from kcli.command_line.conventions import Hint
from kcli.errors import Failure
from kcli.printing import print_message
from kcli.report import Report
from kcli.text.tables import wrapped_text

EXAMPLES = """
    kcli undo --dry-run
    kcli undo
    kcli undo 20261222-101500
"""
SEE_HISTORY = Hint("See: {}", "history")


@click.command(cls=options.Tool, examples=EXAMPLES)
@change_history.undo_parameters(lambda: [entry_id for _, entry_id in all_changes.entry_ids() if entry_id])
@options.connection(opened=False)
@options.output
def command(connection: Connection, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Undo the most recent change on this cluster, or the change with the given id.

    Only the changes in kcli history can be undone. Produced or deleted records and schema changes cannot.
    """
    with options.open_admin(connection) as admin:
        cluster_id = admin.cluster_id()
    change = _last_change(cluster_id) if entry is None else _change_with_id(entry, cluster_id)
    if entry is None and change_history.is_finished_undo(change.entry) and _explain_undone(change):
        return Report(change_history.NOTHING_CHANGED, {"tool": None, "id": None, "result": None})
    print_message(f"Change {change.id}, by kcli {change.tool}: {change.summary}")
    # Without an id, a tool also resumes an interrupted undo.
    report = options.report_of(all_changes.subcommand(change.tool, UNDO), entry=entry, dry_run=dry_run, yes=yes)
    text = report.text and wrapped_text([report.text.removesuffix("\n")])
    return report._replace(text=text, data={"tool": change.tool, "id": change.id, "result": report.data})


def _last_change(cluster_id: str | None) -> ToolChange:
    """Return the cluster's most recent change. Raises Failure if there is none, or a newer entry is unreadable."""
    for tool, entry_id in all_changes.entry_ids():
        try:
            change = all_changes.read_change(tool, entry_id)
        except Failure as failure:
            history = suggestions.hint_text(SEE_HISTORY)
            failure.advice = f"It may be the most recent change. To undo an earlier one, specify its id. {history}"
            raise
        if change.entry.cluster_id == cluster_id and not change.is_step:
            return change
    raise Failure(f"The journal has no change for cluster {cluster_id}", suggestions.hint_text(SEE_HISTORY))


def _change_with_id(entry_id: str, cluster_id: str | None) -> ToolChange:
    """Return the journal entry `entry_id`, preferring an entry recorded for `cluster_id`. Raises Failure.

    The command that undoes the entry rejects an entry of another cluster.
    """
    changes = [all_changes.read_change(*named) for named in all_changes.entry_ids() if named[1] == entry_id]
    changes = [change for change in changes if change.entry.cluster_id == cluster_id] or changes[:1]
    if not changes:
        raise Failure(f"The journal has no change {entry_id}", suggestions.hint_text(SEE_HISTORY))
    # In earlier releases, changes that different tools made in the same second could have the same id.
    if changes[1:]:
        tools = " or ".join(f"'{change.tool}'" for change in changes)
        raise Failure(f"Several commands have a change with id {entry_id}", f"Write {tools} before '{UNDO}'.")
    return changes[0]


def _explain_undone(last: ToolChange) -> bool:
    """If the last change has already been undone, tell the user and return True; otherwise return False."""

    def changes() -> Iterator[ToolChange]:
        every_change = all_changes.readable_changes([])
        return (change for change in every_change if change.entry.cluster_id == last.entry.cluster_id)

    if not change_history.last_is_undone(change.entry for change in changes() if change.tool == last.tool):
        return False
    earlier = next((change for change in changes() if change.entry.what != UNDO and not change.is_undone), None)
    change_history.explain_undone(
        (UNDO,),
        last,
        earlier,
        lambda change: f"{change.id}  {change.tool}  {change.summary}",
        lambda change: change.can_undo,
    )
    return True
