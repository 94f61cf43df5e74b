"""kcli history: list the changes that all tools have made from this machine, the newest first."""

import click

from kcli.changes import all_changes, change_history
from kcli.changes.all_changes import ToolChange
from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.jopt_simple import CONTEXT
from kcli.errors import Failure
from kcli.report import Report
from kcli.text.tables import table_text

EXAMPLES = """
    kcli history
    kcli history --last 5 --context prod
"""
# So many characters tell the clusters of one user apart.
CLUSTER_ID_LENGTH = 8


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.option("--last", type=click.IntRange(0), metavar="N", help="Only the last N changes.")
@options.connection(opened=False)
@options.output
def command(connection: Connection, last: int | None) -> Report:
    """List the changes that were made from this machine, the newest first; kcli undo takes them back.

    It lists those of all clusters and needs no broker, unless the command line names a cluster. An id is the time of
    its change in UTC.
    """
    damaged: list[Failure] = []
    changes = list(all_changes.readable_changes(damaged))
    if _names_cluster(click.get_current_context()):
        with options.open_admin(connection) as admin:
            cluster_id = admin.cluster_id()
        changes = [change for change in changes if change.entry.cluster_id == cluster_id]
    states = all_changes.states(changes)
    rows = [(change, change.id in states[change.tool, change.entry.cluster_id].undone) for change in changes[:last]]
    data = {"changes": [_data(change, is_undone) for change, is_undone in rows]}
    text = _table(rows) if changes else change_history.NO_CHANGES
    return Report(text, data, change_history.unreadable_entries(damaged))


def _names_cluster(context: click.Context) -> bool:
    return CONTEXT in context.meta or any(context.params[name] for name in ("bootstrap_server", "command_config"))


def _table(rows: list[tuple[ToolChange, bool]]) -> str:
    has_clusters = len({change.entry.cluster_id for change, _ in rows}) > 1
    headings = ["ID", *["CLUSTER"] * has_clusters, "TOOL", "CHANGE"]
    cells = [
        [
            change.id,
            *[(change.entry.cluster_id or "unknown")[:CLUSTER_ID_LENGTH]] * has_clusters,
            change.tool,
            f"{change.summary} (undone)" if is_undone else change.summary,
        ]
        for change, is_undone in rows
    ]
    return table_text(headings, cells)


def _data(change: ToolChange, is_undone: bool) -> dict[str, object]:
    return {
        "id": change.id,
        "tool": change.tool,
        "clusterId": change.entry.cluster_id,
        "when": change.entry.when,
        "what": change.entry.what,
        "summary": change.summary,
        "undoes": change.entry.undoes,
        "undone": is_undone,
    }
