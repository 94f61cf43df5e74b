"""Rewrites suggested command lines into the short forms that the tutorial uses.

Code builds a line in Kafka's syntax, in which every name is safe, and JSON output keeps that syntax.
"""

from collections.abc import Iterable, Sequence
from itertools import pairwise

from kcli.command_line.catalog import find_command
from kcli.command_line.declaration import DeclaredCommand
from kcli.text import shell_commands

# Command line prefixes and their replacements. The first match applies.
BEGINNINGS = {
    "console-consumer": "consume",
    "console-producer": "produce",
    "reassign-partitions": "reassign",
    "consumer-groups --delete": "groups delete",
    "configs --alter --entity-type topics --entity-name": "configs --alter --topic",
    "configs --alter --entity-type brokers --entity-name": "configs --alter --broker",
    "leader-election --election-type preferred --all-topic-partitions": "leader-election preferred",
    "leader-election --election-type": "leader-election",
}
SHORT_SPELLINGS = {"--topic": "-t", "--partition": "-p", "--offset": "-o", "--max-messages": "--max"}


def advice_line(words: Sequence[str], cluster_options: Iterable[str] = ()) -> str:
    """Format a kcli command for the user to paste, with the options that select the cluster."""
    return shell_commands.line(shortened(words), cluster_options)


def shortened(words: Sequence[str]) -> list[str]:
    """Rewrite a kcli command line with positional arguments: `--describe --topic t` becomes `describe t`."""
    name, *rest = _with_short_beginning(words)
    beginning = [name]
    command = find_command(name)
    assert isinstance(command, DeclaredCommand)
    if rest and isinstance(subcommand := command.subcommand(rest[0]), DeclaredCommand):
        command = subcommand
        beginning.append(rest.pop(0))
    actions = [*command.action_words, *command.action_values]
    if rest and rest[0].removeprefix("--") in actions and (command.positional or "list" in actions):
        beginning.append(rest.pop(0).removeprefix("--"))
    has_name = command.positional and rest[1:] and rest[0] == command.positional.option and rest.count(rest[0]) == 1
    if not (has_name and _is_plain_name(rest[1], actions)):
        return [*beginning, *rest]
    # A word after an option may be its value.
    options = [
        word if before.startswith("-") else SHORT_SPELLINGS.get(word, word) for before, word in pairwise(rest[1:])
    ]
    return [*beginning, rest[1], *options]


def _with_short_beginning(words: Sequence[str]) -> list[str]:
    for beginning, replacement in BEGINNINGS.items():
        length = len(beginning.split())
        if [*words[:length]] == beginning.split():
            return [*replacement.split(), *words[length:]]
    return [*words]


def _is_plain_name(name: str, actions: Sequence[str]) -> bool:
    """Return whether a name is safe as a positional argument: not like an option, a key=value pair or an action."""
    return name[:1] not in ("", "-") and "=" not in name and name not in actions
