"""The journals of changes: listing them, and choosing the change that `undo` reverts.

Without an id, `undo` reverts the last change, once. Repeating it then does nothing: to revert an earlier change, or to
restore a reverted change, the user specifies its entry.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Protocol

import click

from kcli.changes.journal import UNDO, ChangeEntry, Entry, Journal, entry_data
from kcli.changes.outcomes import DONE, REJECTED, UNKNOWN
from kcli.command_line import conventions, options, suggestions
from kcli.errors import Failure
from kcli.printing import print_message
from kcli.report import Report

NOTHING_CHANGED = f"{conventions.NOTHING_CHANGED}\n"
NO_CHANGES = "Nothing was changed from here.\n"
OUTCOME_NOTES = {REJECTED: " (partly rejected)", UNKNOWN: " (outcome unknown)"}


class Identified(Protocol):
    @property
    def id(self) -> str: ...


def unreadable_entries(corrupt: Sequence[Failure]) -> tuple[str, ...]:
    """Return the error lines that `history` prints for unreadable journal entries."""
    return tuple(line for failure in corrupt for line in failure.lines)


def undo_parameters(list_ids: Callable[[], Iterable[str]]) -> options.Decorator:
    """Return a decorator that adds the `entry`, `dry_run` and `yes` parameters of an undo command.

    Shell completion offers the ids from `list_ids`, in their order.
    """

    def complete(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
        try:
            return [entry for entry in dict.fromkeys(list_ids()) if entry.startswith(incomplete)]
        except Failure:
            # A message would garble the prompt, and the command itself reports a journal that cannot be read.
            return []

    entry_argument = click.argument("entry", metavar="[ID]", required=False, shell_complete=complete)
    return options.together(entry_argument, options.dry_run, options.yes)


def undo_command[EntryType: Entry](
    journal: Journal[EntryType], *, more_examples: str = "", cls: type[options.Tool] = options.Tool
) -> Callable[[options.Body], click.Command]:
    """Return a decorator that makes a function the `undo` command of the journal's tool, with `undo_parameters`."""

    def declare(undo: options.Body) -> click.Command:
        line = f"kcli {journal.command} {undo.__name__}"
        examples = f"{line}\n{line} 20261222-101500 --dry-run\n{more_examples}"
        return click.command(cls=cls, examples=examples)(undo_parameters(lambda: reversed(journal.ids()))(undo))

    return declare


class HistoryCommand(options.Tool):
    """The `history` subcommand of one tool. It exposes the tool's journal to the top-level `kcli history`.

    summary_of  returns what an entry has changed, without its id and its cluster
    """

    def __init__(self, *args: Any, journal: Journal[Any], summary_of: Callable[[Any], str], **rest: Any) -> None:
        super().__init__(*args, **rest)
        self.journal = journal
        self.summary_of = summary_of


def history_command[EntryType: Entry](
    journal: Journal[EntryType],
    help_text: str,
    line_of: Callable[[EntryType], str],
    data_of: Callable[[Any], dict[str, object]] = entry_data,
    *,
    summary_of: Callable[[EntryType], str] | None = None,
    names_action: bool = False,
    field: str = "changes",
    empty_text: str = NO_CHANGES,
    abbreviations: bool = False,
) -> click.Command:
    """Build a tool's `history` subcommand, which prints one line for each change in the journal.

    summary_of    see HistoryCommand. Default: the entry's line without its id
    names_action  whether the JSON output begins with an `action` field, like the tool's other JSON output
    field         the field of the JSON output that lists the entries
    """

    @click.command(
        cls=HistoryCommand,
        journal=journal,
        summary_of=summary_of or (lambda change: line_of(change).removeprefix(change.id).lstrip()),
        abbreviations=abbreviations,
        help=help_text,
        examples=f"kcli {journal.command} history",
    )
    @options.output
    def history() -> Report:
        changes, corrupt = journal.entries()
        text = "".join(
            f"{line}\n" for change in changes for line in _fitted_lines(line_of(change) + outcome_note(change))
        )
        action = {"action": "history"} if names_action else {}
        data = {**action, field: [data_of(change) for change in changes]}
        return Report(text or empty_text, data, unreadable_entries(corrupt))

    return history


def _fitted_lines(line: str, indent: str = "") -> list[str]:
    """Wrap an entry's line on a terminal, indenting continuation lines past the id."""
    # Every call of a tool with a journal imports this module.
    from kcli.text.tables import labelled_lines

    entry_id, gap, text = line.replace("\n", "\\n").partition("  ")
    return labelled_lines(indent + entry_id + gap, text)


def outcome_note(entry: Entry) -> str:
    """Return the note that `history` appends to a journal entry whose change did not finish, or "".

    Manifests and reassignments add their own notes.
    """
    return OUTCOME_NOTES.get(entry.outcome, "") if isinstance(entry, ChangeEntry) else ""


def is_finished_undo(entry: Entry) -> bool:
    return entry.what == UNDO and entry.outcome == DONE


class UndoneEntries:
    """Tracks which journal entries of one tool and cluster are undone. It must be given all entries, newest first.

    Undoing an undo restores the change. An undo from an early release does not record its target, which is then the
    entry before it.
    """

    def __init__(self) -> None:
        self._undos = dict[str, Entry]()
        self._undo_of_next: Entry | None = None

    def undo_of(self, entry: Entry) -> Entry | None:
        """Return the undo that has reverted `entry` and is still in effect, or None. Pass entries newest first."""
        undo = self._undo_of_next or self._undos.get(entry.id)
        is_in_effect = is_finished_undo(entry) and undo is None
        self._undo_of_next = entry if is_in_effect and entry.undoes is None else None
        if is_in_effect and entry.undoes is not None:
            self._undos.setdefault(entry.undoes, entry)
        return undo


def last_is_undone(newest_first: Iterable[Entry]) -> bool:
    """Return whether the newest journal entry is an undo that reverted a change. Undoing an undo does not count."""
    undos = 0
    target = None
    for entry in newest_first:
        if target not in (None, entry.id):
            continue
        if entry.what != UNDO or (undos == 0 and entry.outcome != DONE):
            break
        undos += 1
        target = entry.undoes
    return undos % 2 == 1


def last_in_effect[EntryType: Entry](newest_first: Iterable[EntryType]) -> EntryType | None:
    """Return the newest journal entry that is not an undo and has not been undone, or None."""
    undone = UndoneEntries()
    return next((entry for entry in newest_first if undone.undo_of(entry) is None and entry.what != UNDO), None)


def change_to_undo[EntryType: Entry](
    journal: Journal[EntryType], entry: str | None, cluster_id: str | None, line_of: Callable[[EntryType], str]
) -> EntryType | None:
    """Return the change with the id `entry`, or else the last change; None, with a message, if that is already undone.

    If the last entry is an unfinished undo, return the change that it was reverting.

    line_of  formats an entry as `history` shows it
    raises   Failure: there is no such entry, or it cannot be read
    """
    change = journal.find(entry, cluster_id)
    if entry is not None or change.what != UNDO:
        return change
    if change.outcome != DONE and change.undoes is not None:
        return journal.find(change.undoes, cluster_id)
    if last_is_undone(journal.newest_first(cluster_id)):
        earlier = last_in_effect(journal.newest_first(cluster_id))
        explain_undone((journal.command, UNDO), change, earlier, line_of, journal.can_undo)
        return None
    return change


def settle_undo[EntryType: Entry](journal: Journal[EntryType], entry: EntryType) -> None:
    """Mark an interrupted undo of the journal entry `entry` as done.

    Call this when the cluster turns out to have the values that the undo was restoring.
    """
    unfinished = journal.last_unfinished(entry.cluster_id)
    if unfinished is not None and unfinished.undoes == entry.id:
        journal.complete(unfinished.id, outcome=DONE)


def explain_undone[Change: Identified](
    command: Sequence[str],
    undo: Change,
    earlier: Change | None,
    line_of: Callable[[Change], str],
    can_undo: Callable[[Change], bool],
) -> None:
    """Print that the last change is already undone, and how to restore it or undo the previous change.

    command  the command that undoes an entry, without the entry's id
    """
    print_message("\n".join(["The last change was undone already:", *_fitted_lines(line_of(undo), "  ")]))
    if can_undo(undo):
        print_message(f"To restore it: {suggestions.suggest_command(*command, undo.id)}")
    if earlier is not None:
        print_message("\n".join(["The change before it:", *_fitted_lines(line_of(earlier), "  ")]))
        if can_undo(earlier):
            print_message(f"To undo that as well: {suggestions.suggest_command(*command, earlier.id)}")
