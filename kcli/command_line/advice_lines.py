"""Formats suggested command lines: in the short forms that the tutorial uses, and with the options to repeat.

Code builds a line in Kafka's syntax, in which every name is safe, and JSON output keeps that syntax.
"""

import re
from collections.abc import Sequence
from itertools import pairwise, zip_longest

from kcli.command_line import invocation, old_names, rejected_lines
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
# With one of these words, a hint has its own place for the value of the option.
SCOPE_WORDS = {"--topic": {"TOPIC", "[TOPIC]", "NAME", "--all-topics"}, "--partition": {"-p", "--partitions"}}
# The positions that hints have as examples, with the options that replace them if they were typed.
EXAMPLE_POSITIONS = {
    "--before latest": ("--before", "--before-offset", "--offset-json-file"),
    "--to -1h": ("--to", "--to-offset", "--shift-by"),
}
# With one of these words, a command produces records or commits offsets, although it has no dry run.
WRITING_WORDS = {"produce", "perf", "e2e-latency", "--group"}


def advice_line(words: Sequence[str], cluster_options: Sequence[str] = (), *, is_dry_run: bool = False) -> str:
    """Format a kcli command for the user to paste, with the options that select the cluster.

    is_dry_run  whether it takes the place of a dry run
    """
    return shell_commands.line(shortened(words), _repeated_options(words, cluster_options, is_dry_run=is_dry_run))


def filled_hint(hint: Hint, value: str, cluster_options: Sequence[str], rejected_words: Sequence[str]) -> str:
    """Return a hint's sentence with its commands, which change no more than the rejected line asks for."""
    hint = hint.with_value if value and hint.with_value else hint
    argument = shell_commands.quoted(value) if value else hint.default
    scope = rejected_lines.scope_options(rejected_words)
    is_dry_run = rejected_lines.is_dry_run(rejected_words)
    if _changes_cluster(hint) and rejected_lines.has_unexplained_word(rejected_words, _known_options(hint)):
        is_dry_run = True
        if not rejected_lines.has_selector(cluster_options):
            cluster_options = (*UNKNOWN_CLUSTER, *cluster_options)
    lines = []
    has_options = False
    for command in hint.commands:
        words = command.split()
        options = _limiting_options(words, scope)
        if options != ["--help"]:
            options += _repeated_options(words, cluster_options, is_dry_run=is_dry_run)
        has_options = has_options or bool(options)
        text = _with_typed_position(command, rejected_words).replace("{}", argument).rstrip()
        lines.append(" ".join(["kcli", text, *map(shell_commands.quoted, options)]))
    if lines[1:] and all(line.endswith(" --help") for line in lines):
        return f"This cannot be limited with {' and '.join(dict(scope))}. See: {lines[0]}"
    texts = hint.sentence.split("{}")
    if not has_options or all(text[:2] in ("", " |") or text[0] == "\n" for text in texts[1:]):
        return hint.sentence.format(*lines)
    # Within a sentence, punctuation would stick to the last option, and wrapping could cut the options off.
    if re.fullmatch("[a-z ]+", texts[-1]):  # "or {} for all"
        texts[-2:] = [f"{texts[-2].rstrip()}{texts[-1]}:"]
    pairs = zip_longest((text.lstrip("',. ").rstrip("' ") for text in texts), (f"  {line}" for line in lines))
    return "\n".join(part for pair in pairs for part in pair if part)


def _changes_cluster(hint: Hint) -> bool:
    return any(WRITING_WORDS & {*words} or takes_option(words, "--dry-run") for words in map(str.split, hint.commands))


def _known_options(hint: Hint) -> list[str]:
    """Return the options of a hint's commands and of the rejected command, and those that the hint is about."""
    commands = [_command_of(command.split()) for command in hint.commands]
    names = [name for command in commands for name in command.spellings.guessed]
    names += [f"--{name}" for name, advice in old_names.REMOVED.items() if advice is hint]
    context = invocation.click_context()
    if context and isinstance(context.command, DeclaredCommand):
        commands.append(context.command)
        names += context.command.spellings.hints
    return [*names, *(name for command in commands for param in command.params for name in param.opts)]


def _with_typed_position(command: str, rejected_words: Sequence[str]) -> str:
    for example, names in EXAMPLE_POSITIONS.items():
        for name in names:
            if (value := rejected_lines.value_of(rejected_words, name)) is not None:
                command = command.replace(example, f"{name} {shell_commands.quoted(value)}")
    return command


def _repeated_options(words: Sequence[str], cluster_options: Sequence[str], *, is_dry_run: bool) -> list[str]:
    options = [*cluster_options]
    if options[:1] == ["--bootstrap-controller"] and not takes_option(words, options[0]):
        options[:2] = UNKNOWN_CLUSTER
    if is_dry_run and {"--dry-run", "--execute"}.isdisjoint(words) and takes_option(words, "--dry-run"):
        options.insert(0, "--dry-run")
    return options


def _limiting_options(words: Sequence[str], scope: Sequence[tuple[str, str]]) -> list[str]:
    """Return the options that keep a command within `scope`; --help if it would change more than that."""
    open_scope = [(name, value) for name, value in scope if SCOPE_WORDS.get(name, set()).isdisjoint(words)]
    accepted = [(name, value) for name, value in open_scope if takes_option(words, name)]
    if accepted != open_scope and "--dry-run" not in words and takes_option(words, "--dry-run"):
        return ["--help"]
    return [word for option in accepted for word in option]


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
