"""Formats suggested command lines: in the short forms that the tutorial uses, and with the options to repeat.

Code builds a line in Kafka's syntax, in which every name is safe, and JSON output keeps that syntax.
"""

from collections.abc import Sequence
from itertools import pairwise

from kcli.command_line.catalog import find_command
from kcli.command_line.conventions import NESTED_COMMANDS, UNKNOWN_CLUSTER, Hint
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


def advice_line(words: Sequence[str], cluster_options: Sequence[str] = (), *, is_dry_run: bool = False) -> str:
    """Format a kcli command for the user to paste, with the options that select the cluster.

    is_dry_run  whether it takes the place of a dry run
    """
    return shell_commands.line(shortened(words), _repeated_options(words, cluster_options, is_dry_run=is_dry_run))


def filled_hint(hint: Hint, cluster_options: Sequence[str]) -> str:
    """Return a hint's sentence with its command, followed by the options that select the cluster."""
    options = _repeated_options(hint.command.split(), cluster_options, is_dry_run=False)
    return hint.sentence.format(" ".join(["kcli", hint.command, *map(shell_commands.quoted, options)]))


def _repeated_options(words: Sequence[str], cluster_options: Sequence[str], *, is_dry_run: bool) -> list[str]:
    options = [*cluster_options]
    if options[:1] == ["--bootstrap-controller"] and not takes_option(words, options[0]):
        options[:2] = UNKNOWN_CLUSTER
    if is_dry_run and {"--dry-run", "--execute"}.isdisjoint(words) and _has_dry_run(words):
        options.insert(0, "--dry-run")
    return options


def _has_dry_run(words: Sequence[str]) -> bool:
    """Whether a line accepts --dry-run. A command with the option --fix changes nothing without it."""
    return takes_option(words, "--dry-run") and ("--fix" in words or not takes_option(words, "--fix"))


def takes_option(words: Sequence[str], option: str) -> bool:
    """Whether the command, subcommand or action that a line begins with has an option."""
    command = _command_of(words)
    action = "".join(words[1:2]).removeprefix("--")
    if action in command.actions and not command.takes_option(action, option.removeprefix("--")):
        return False
    return command.option(option) is not None


def _command_of(words: Sequence[str]) -> DeclaredCommand:
    """Return the command or subcommand that a line begins with."""
    name = words[0]
    verb = "".join(words[1:2])
    command = find_command(NESTED_COMMANDS.get(name, {}).get(verb, name))
    assert isinstance(command, DeclaredCommand)
    subcommand = command.subcommand(verb)
    return subcommand if isinstance(subcommand, DeclaredCommand) else command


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
