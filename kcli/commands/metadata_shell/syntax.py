"""The syntax of the metadata shell: its commands, how a line is parsed, and the help texts of Apache Kafka 4.4.0."""

import shlex
from collections.abc import Sequence
from typing import NamedTuple

from kcli.command_line.options import INT

ANY_NUMBER = -1
HELP = ("-h", "--help")


class ShellCommand(NamedTuple):
    """The syntax and help text of a metadata shell command, such as `ls`. Its arguments are called targets.

    summary      for the help
    targets      the minimum and maximum number of targets
    usage        the targets in the usage line
    target       the name of a target in the help, and its description
    interactive  whether only the interactive shell has it
    """

    summary: str
    targets: tuple[int, int] = (0, 0)
    usage: str = ""
    target: tuple[str, str] | None = None
    interactive: bool = False


COMMANDS = {
    "cat": ShellCommand(
        "Show the contents of metadata files.",
        (1, ANY_NUMBER),
        " targets [targets ...]",
        ("targets", "The metadata files to display."),
    ),
    "cd": ShellCommand(
        "Set the current working directory.",
        (0, 1),
        " [target]",
        ("target", "The directory to change to."),
        interactive=True,
    ),
    "exit": ShellCommand("Exit the metadata shell.", interactive=True),
    "find": ShellCommand(
        "Search for nodes in the directory hierarchy.",
        (0, ANY_NUMBER),
        " [paths [paths ...]]",
        ("paths", "The paths to start at."),
    ),
    "help": ShellCommand("Display this help message.", interactive=True),
    "history": ShellCommand(
        "Print command history.",
        (0, 1),
        " [numEntriesToShow]",
        ("numEntriesToShow", "The number of entries to show."),
        interactive=True,
    ),
    "ls": ShellCommand(
        "List metadata nodes.",
        (0, ANY_NUMBER),
        " [targets [targets ...]]",
        ("targets", "The metadata node paths to list."),
    ),
    "man": ShellCommand(
        "Show the help text for a specific command.",
        (1, 1),
        " cmd",
        ("cmd", "The command to get help text for."),
        interactive=True,
    ),
    "pwd": ShellCommand("Print the current working directory.", interactive=True),
    "tree": ShellCommand(
        "Show the contents of metadata nodes in a tree structure.",
        (1, ANY_NUMBER),
        " targets [targets ...]",
        ("targets", "The metadata nodes to display."),
    ),
}
# Kafka justifies this line with additional blanks.
_JUSTIFIED = {"tree": "Show the contents  of  metadata  nodes  in  a tree\n                         structure."}


class InvalidCommand(Exception):
    """A line that the shell cannot run, with Kafka's message for it. `is_help` says whether the line requested help."""

    def __init__(self, message: str, *, is_help: bool = False) -> None:
        super().__init__(message)
        self.is_help = is_help


def split(line: str) -> list[str]:
    """The words of a line; an open quote ends at the end of the line."""
    for end in ("", '"', "'"):
        try:
            return shlex.split(line.rstrip("\\") + end)
        except ValueError:
            continue
    return line.split()


def parse(line: Sequence[str], *, typed: bool) -> tuple[str, list[str]]:
    """A command and its targets. Raises InvalidCommand.

    typed  whether the shell is interactive, and has all commands
    """
    names = [name for name, command in COMMANDS.items() if typed or not command.interactive]
    word, *rest = line
    if word.startswith("-"):
        raise InvalidCommand(f"unrecognized arguments: '{word}'")
    matches = [word] if word in names else [name for name in names if name.startswith(word)]
    if not matches:
        choices = ", ".join(f"'{name}'" for name in names)
        raise InvalidCommand(f"invalid choice: '{word}' (choose from {choices})")
    if matches[1:]:
        raise InvalidCommand(f"ambiguous command: {word} could match {', '.join(matches)}")
    targets = _targets(matches[0], rest)
    if matches[0] != word:
        raise InvalidCommand(f"invalid choice: '{word}': did you mean '{matches[0]}'?")
    return word, targets


def _targets(name: str, rest: Sequence[str]) -> list[str]:
    minimum, maximum = COMMANDS[name].targets
    targets, options_ended = list[str](), False
    for word in rest:
        if word == "--" and not options_ended:
            options_ended = True
        elif word.startswith("-") and not options_ended and not word[1:].isdigit() and word != "-":
            if word.startswith("-h") or (len(word) > len("--") and HELP[1].startswith(word)):
                raise InvalidCommand(usage(name, with_help=True), is_help=True)
            raise InvalidCommand(f"unrecognized arguments: '{word}'")
        elif len(targets) == maximum:
            raise InvalidCommand(f"unrecognized arguments: '{word}'")
        else:
            targets.append(word)
    if len(targets) < minimum:
        raise InvalidCommand("too few arguments")
    if name == "history" and targets:
        try:
            INT(targets[0])
        except ValueError as error:
            problem = f"could not convert '{targets[0]}' to Integer (For input string: \"{targets[0]}\")"
            raise InvalidCommand(f"argument numEntriesToShow: {problem}") from error
    return targets


def usage(name: str, *, with_help: bool = False) -> str:
    """The usage of a command, with its targets."""
    command = COMMANDS[name]
    lines = [f"usage:  {name} [-h]{command.usage}" if with_help else f"usage: {name}{command.usage}"]
    if command.target:
        lines += ["", "positional arguments:", "  {:<23}{}".format(*command.target)]
    if with_help:
        lines += ["", "optional arguments:", f"  {', '.join(HELP):<23}show this help message and exit"]
    return "\n".join(lines)


def manual(name: str) -> str:
    if name not in COMMANDS:
        return f"man: unknown command {name}. Type help to get a list of commands."
    return f"{name}: {COMMANDS[name].summary}\n\n{usage(name)}"


def overview() -> str:
    """The output of help."""
    names = "{" + ",".join(COMMANDS) + "}"
    lines = [f"    {name:<21}{_JUSTIFIED.get(name, command.summary)}" for name, command in COMMANDS.items()]
    welcome = "Welcome to the Apache Kafka metadata shell."
    return "\n".join([welcome, "", f"usage:  {names} ...", "", "positional arguments:", f"  {names}", *lines])
