"""docs/reference.md: all commands with their options and examples, taken from the commands themselves."""

import re
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

import click

from kcli.cli import SECTIONS, cli
from kcli.command_line.jopt_simple import ToolWithSubcommands

HEAD = """# All commands and their options

This page is generated from `--help` by `pytest tests/test_reference.py --rewrite`. Commands are named like Kafka's
scripts, without `kafka-` and `.sh`, and have the same options.
[reference/overview.md](reference/overview.md) says what kcli adds.
"""

# An option of so many commands is described once.
SHARED = 20

# What click appends to the help of an option, such as `[1<=x<=5; required]`.
CLICKS_NOTES = re.compile(r"  \[[^]]*\]$")


class Entry(NamedTuple):
    """A command or sub-command, with its options as (names and value, description)."""

    path: str
    command: click.Command
    arguments: list[str]
    options: list[tuple[str, str]]


def reference() -> str:
    """The text of the page."""
    root = click.Context(cli, info_name="kcli")
    sections = {
        title: [list(_entries(cli.get_command(root, name), f"kcli {name}", root)) for name in names]
        for title, names in SECTIONS.items()
    }
    counts = Counter(option for tools in sections.values() for tool in tools for option in set(tool[0].options))
    shared = [option for option, count in counts.items() if count >= SHARED]
    lines = [HEAD, "## Options of most commands", "", *_table(sorted(shared)), ""]
    for title, tools in sections.items():
        lines += [f"## {title}", ""]
        for tool in tools:
            for entry in tool:
                lines += _described(entry, shared)
    return "\n".join(lines).rstrip() + "\n"


def _entries(command: click.Command | None, path: str, parent: click.Context) -> Iterator[Entry]:
    assert command is not None, path
    context = click.Context(command, info_name=path.split()[-1], parent=parent)
    parameters = (parameter for parameter in command.get_params(context) if "--help" not in parameter.opts)
    options = [option for parameter in parameters if (option := _option(parameter, context))]
    arguments = [
        parameter.make_metavar(context) for parameter in command.params if isinstance(parameter, click.Argument)
    ]
    yield Entry(path, command, arguments, options)
    if isinstance(command, click.Group):
        for subcommand in command.list_commands(context):
            yield from _entries(command.get_command(context, subcommand), f"{path} {subcommand}", context)
    elif isinstance(command, ToolWithSubcommands):
        for subcommand in command.subcommands:
            yield from _entries(command.subcommands[subcommand], f"{path} {subcommand}", context)


def _option(parameter: click.Parameter, context: click.Context) -> tuple[str, str] | None:
    """The names and the description of an option, with click's notes in words. An argument counts if it has a help."""
    record = parameter.get_help_record(context)
    if record is None or not (record[1] or isinstance(parameter, click.Option)):
        return None
    names, text = record
    sentences = [*CLICKS_NOTES.sub("", text).split(), *_limits(parameter.type)]
    if parameter.required and isinstance(parameter, click.Option):
        sentences.append("Required.")
    return re.sub("(INTEGER|FLOAT)( RANGE)?$", "N", names), " ".join(sentences)


def _limits(kind: click.ParamType) -> list[str]:
    if not isinstance(kind, click.IntRange | click.FloatRange):
        return []
    lower = [] if kind.min is None else [f"{'Above' if kind.min_open else 'At least'} {kind.min}."]
    upper = [] if kind.max is None else [f"{'Below' if kind.max_open else 'At most'} {kind.max}."]
    return lower + upper


def _described(entry: Entry, shared: list[tuple[str, str]]) -> list[str]:
    level = "###" if entry.path.count(" ") == 1 else "####"
    own = [option for option in entry.options if option not in shared]
    text = " ".join((entry.command.help or "").split())
    lines = [f"{level} {entry.path}", ""]
    if entry.arguments:
        lines += [f"`{entry.path} {' '.join(entry.arguments)}`", ""]
    lines += [_escaped(text), ""]
    if own:
        lines += [*_table(own), ""]
    if common := [f"`{option[0].split()[0].rstrip(',')}`" for option in entry.options if option in shared]:
        lines += [f"[Common options](#options-of-most-commands): {', '.join(common)}.", ""]
    if examples := getattr(entry.command, "examples", ""):
        lines += ["```shell", *(line.strip() for line in examples.strip().splitlines()), "```", ""]
    return lines


def _escaped(text: str) -> str:
    """A text of the help in which Markdown finds no tags and no emphasis. What stands in backquotes stays as it is."""
    return re.sub(r"`[^`]*`|([<*\\]|(?<!\w)_)", lambda match: f"\\{match[1]}" if match[1] else match[0], text)


def _table(options: list[tuple[str, str]]) -> list[str]:
    rows = [[cell.replace("|", "\\|") for cell in (names, _escaped(text))] for names, text in options]
    return ["| option | meaning |", "|---|---|", *(f"| `{names}` | {text} |" for names, text in rows)]
