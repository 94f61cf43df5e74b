"""The changes in the journals of all tools, for `kcli history` and `kcli undo`.

Commands do not import one another, so the tools are looked up in the table of commands, and only those with entries.
"""

import heapq
import os
from collections import Counter
from collections.abc import Iterator
from typing import Any, NamedTuple

import click

from kcli.changes import change_history, journal
from kcli.changes.change_history import HistoryCommand
from kcli.changes.journal import Entry
from kcli.command_line import conventions
from kcli.errors import Failure


class ToolChange(NamedTuple):
    """An entry of a tool's journal.

    tool     the name of the tool's command
    summary  what was changed, in a line
    """

    tool: str
    entry: Entry
    summary: str

    @property
    def id(self) -> str:
        return self.entry.id

    @property
    def is_step(self) -> bool:
        """Whether it is part of another change: the reassignment in the run of a manifest."""
        return bool(getattr(self.entry, "of_manifest", False))

    @property
    def is_finished_undo(self) -> bool:
        """Only the entries of manifests and reassignments have an outcome, since they may be interrupted."""
        return self.entry.what == journal.UNDO and getattr(self.entry, "outcome", "done") == "done"


def entry_ids() -> list[tuple[str, str]]:
    """The tool and the id of every entry, the newest first. Raises Failure: a journal's folder cannot be read."""
    journals = [[(tool, entry_id) for entry_id in journal.entry_ids(tool)] for tool in conventions.JOURNALED]
    uses = Counter(entry_id for entries in journals for _, entry_id in entries)
    # Earlier releases numbered the changes of one second for each tool separately. Then the files' times decide.
    unclear_seconds = {journal.entry_order(entry_id)[0] for entry_id, count in uses.items() if count > 1}

    def order(named: tuple[str, str]) -> tuple[tuple[str, ...], int, int]:
        second, number = journal.entry_order(named[1])
        return second, _written_ns(*named) if second in unclear_seconds else 0, number

    return list(heapq.merge(*journals, key=order))[::-1]


def _written_ns(tool: str, entry_id: str) -> int:
    return os.stat(journal.entry_path(tool, entry_id)).st_mtime_ns


def read_change(tool: str, entry_id: str) -> ToolChange:
    """Read an entry that exists. Raises Failure: it is damaged."""
    history = subcommand(tool, "history")
    assert isinstance(history, HistoryCommand)
    entry = history.journal.read(entry_id)
    return ToolChange(tool, entry, history.summary_of(entry))


def readable_changes(damaged: list[Failure]) -> Iterator[ToolChange]:
    """All changes, the newest first. The errors of entries that cannot be read are added to `damaged`."""
    for tool, entry_id in entry_ids():
        try:
            change = read_change(tool, entry_id)
        except Failure as failure:
            damaged.append(failure)
            continue
        if not change.is_step:
            yield change


def states(changes: list[ToolChange]) -> dict[tuple[str, str | None], change_history.HistoryState]:
    """Which of these changes, the newest first, are in effect: by tool and cluster."""
    entries: dict[tuple[str, str | None], list[Entry]] = {}
    for change in reversed(changes):
        entries.setdefault((change.tool, change.entry.cluster_id), []).append(change.entry)
    return {key: change_history.history_state(listed) for key, listed in entries.items()}


def subcommand(tool: str, name: str) -> click.Command:
    """A tool's command `history` or `undo`, under whatever name the tool has it."""
    root = click.get_current_context().find_root()
    assert isinstance(root.command, click.Group)
    command: Any = root.command.get_command(root, tool)
    subcommands = command.commands if isinstance(command, click.Group) else command.subcommands
    chosen: click.Command = subcommands[conventions.SUBCOMMAND_ALIASES.get(tool, {}).get(name, name)]
    return chosen
