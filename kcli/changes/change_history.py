"""The journals of changes: listing them, and choosing the change that `undo` reverts.

Without an id `undo` reverts the last change, once. Repeating it does nothing: to revert an earlier change, or to
restore a reverted one, the user names its entry.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple, Protocol, TypeVar

import click

from kcli.changes.journal import UNDO, Entry, EntryType, Journal, entry_data
from kcli.command_line import conventions, options, suggestions
from kcli.command_line.printing import print_safely
from kcli.errors import Failure
from kcli.report import Report

NOTHING_CHANGED = f"{conventions.NOTHING_CHANGED}\n"
NO_CHANGES = "Nothing was changed from here.\n"


class Identified(Protocol):
    @property
    def id(self) -> str: ...


Change = TypeVar("Change", bound=Identified)


def unreadable_entries(damaged: Sequence[Failure]) -> tuple[str, ...]:
    """The lines of `history` about entries that cannot be read."""
    return tuple(line for failure in damaged for line in failure.lines)


def undo_parameters(list_ids: Callable[[], Iterable[str]]) -> options.Decorator:
    """The body gets `entry`, `dry_run` and `yes`. A shell completes the ids of `list_ids`, in their order."""

    def complete(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
        try:
            return [entry for entry in dict.fromkeys(list_ids()) if entry.startswith(incomplete)]
        except Failure:
            # A message would garble the prompt, and the command itself reports a journal that cannot be read.
            return []

    entry_argument = click.argument("entry", metavar="[ID]", required=False, shell_complete=complete)
    return options.together(entry_argument, options.dry_run, options.yes)


def undo_command(
    journal: Journal[EntryType], *, more_examples: str = "", cls: type[options.Tool] = options.Tool
) -> Callable[[options.Body], click.Command]:
    """Make a function the command that undoes a change of the journal's tool, with `undo_parameters`."""

    def declare(undo: options.Body) -> click.Command:
        line = f"kcli {journal.command} {undo.__name__}"
        examples = f"{line}\n{line} 20261222-101500 --dry-run\n{more_examples}"
        return click.command(cls=cls, examples=examples)(undo_parameters(lambda: reversed(journal.ids()))(undo))

    return declare


class HistoryCommand(options.Tool):
    """A tool's command `history`. `kcli history` reads the journal through it.

    summary_of  what an entry has changed, without its id and its cluster
    """

    def __init__(self, *args: Any, journal: Journal[Any], summary_of: Callable[[Any], str], **rest: Any) -> None:
        super().__init__(*args, **rest)
        self.journal, self.summary_of = journal, summary_of


def history_command(
    journal: Journal[EntryType],
    help_text: str,
    line_of: Callable[[EntryType], str],
    data_of: Callable[[EntryType], dict[str, object]] = entry_data,
    *,
    summary_of: Callable[[EntryType], str] | None = None,
    names_action: bool = False,
    field: str = "changes",
    empty_text: str = NO_CHANGES,
    abbreviations: bool = False,
) -> click.Command:
    """The command `history` of the journal's tool, which prints a line for each change.

    summary_of    see HistoryCommand. Default: the line after its id
    names_action  whether the data begin with the field `action`, like the other data of the tool
    field         the field of the data that has the entries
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
        changes, damaged = journal.entries()
        text = "".join(f"{line}\n" for change in changes for line in _fitted_lines(line_of(change)))
        action = {"action": "history"} if names_action else {}
        data = {**action, field: [data_of(change) for change in changes]}
        return Report(text or empty_text, data, unreadable_entries(damaged))

    return history


def _fitted_lines(line: str) -> list[str]:
    """On a terminal, the line of an entry continues below the text after its id."""
    # Every call of a tool with a journal imports this module.
    from kcli.text.tables import labelled_lines

    entry_id, gap, text = line.partition("  ")
    return labelled_lines(entry_id + gap, text)


class HistoryState(NamedTuple):
    """Which changes are still in effect.

    last_is_undone  whether the last change has already been undone
    in_effect       the newest change that is in effect, if any
    undone          the entries, also undos, that have been undone and not restored
    """

    last_is_undone: bool
    in_effect: str | None
    undone: frozenset[str]


def change_to_undo(
    journal: Journal[EntryType], entry: str | None, cluster_id: str | None, line_of: Callable[[EntryType], str]
) -> EntryType | None:
    """The change `entry`, or the last one; None if that has already been undone, which is reported.

    line_of  an entry as `history` shows it
    raises   Failure: there is no such entry, or it cannot be read
    """
    change = journal.find(entry, cluster_id)
    if entry is None and change.what == UNDO:
        entries = {other.id: other for other in journal.entries()[0] if other.cluster_id == cluster_id}
        state = history_state([*entries.values()])
        if state.last_is_undone:
            explain_undone((journal.command, UNDO), change, entries.get(state.in_effect or ""), line_of)
            return None
    return change


def explain_undone(
    command: Sequence[str], undo: Change, earlier: Change | None, line_of: Callable[[Change], str]
) -> None:
    """Say that the last change has already been undone, and how to restore it or undo the one before.

    command  the words that undo an entry, without its id
    """
    print_safely(f"The last change was undone already:\n  {line_of(undo)}", err=True)
    print_safely(f"To restore it: {suggestions.suggest_command(*command, undo.id)}", err=True)
    if earlier is not None:
        print_safely(f"The change before it:\n  {line_of(earlier)}", err=True)
        print_safely(f"To undo that, too: {suggestions.suggest_command(*command, earlier.id)}", err=True)


def history_state(entries: Sequence[Entry]) -> HistoryState:
    """Which changes of one cluster are in effect. The entries are in the order in which they were made.

    Undoing an undo restores the change. Entries of older versions lack the change that they undo: it is the one before.
    """
    targets = {
        entry.id: entry.undoes or (entries[index - 1].id if index else "")
        for index, entry in enumerate(entries)
        if entry.what == UNDO
    }
    undos, taken_back = set[str](), set[str]()
    for undo, target in targets.items():
        if target not in undos:
            undos.add(undo)
            taken_back.add(target)
    # An undo that restores a change stands for that change from then on.
    in_effect = [entry.id for entry in entries if entry.id not in undos and entry.id not in taken_back]
    undone = set[str]()
    for undo, target in reversed(targets.items()):
        if undo not in undone:
            undone.add(target)
    return HistoryState(
        bool(entries) and entries[-1].id in undos, in_effect[-1] if in_effect else None, frozenset(undone)
    )
