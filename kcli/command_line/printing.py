"""Printing results: unchanged for programs, and without control sequences in names for terminals."""

import os
import re
import sys
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext, suppress

import click

from kcli.command_line.kafka_scripts import is_script_call
from kcli.report import printable

USUAL_COLUMNS = 80
RED = "\x1b[31m{}\x1b[0m"


def print_safely(text: str, *, nl: bool = True, err: bool = False, alarms: Sequence[str] = ()) -> None:
    """Print a text that may contain names that others have chosen: of topics, groups, clients.

    alarms  words that a terminal shows in red, unless the user has turned colours off
    """
    if (sys.stderr if err else sys.stdout).isatty():
        text = "\n".join(map(_escape_line, text.split("\n")))
        if alarms and not os.environ.get("NO_COLOR") and not _is_dumb_terminal():
            words = "|".join(map(re.escape, alarms))
            text = re.sub(rf"(?<!\S)(?:{words})(?![\w-])", lambda match: RED.format(match[0]), text)
    # A name may contain what looks like a colour code, which click would remove in a pipe.
    click.echo(text, nl=nl, err=err, color=True)


def fit_notice(text: str) -> str:
    """Sentences for standard error. On a terminal they are wrapped between words, except under a script's name."""
    columns = terminal_columns(err=True)
    if columns is None or len(text) <= columns or is_script_call() or _is_dumb_terminal():
        return text
    # Scripts do not wait for this import.
    from kcli.text.wrapping import wrap_notice

    return wrap_notice(text, columns)


def terminal_columns(*, err: bool = False) -> int | None:
    """The width of the terminal that shows standard output, or standard error; None if a program reads it."""
    stream = sys.stderr if err else sys.stdout
    if not stream.isatty():
        return None
    # As shutil.get_terminal_size, which is slow to import.
    with suppress(KeyError, ValueError):
        if (columns := int(os.environ["COLUMNS"])) > 0:
            return columns
    with suppress(OSError):
        return os.get_terminal_size(stream.fileno()).columns or USUAL_COLUMNS
    return USUAL_COLUMNS


def table_layout(output: str) -> AbstractContextManager[None]:
    """Within this, kcli's own tables fit the terminal, if one shows the text of a command with this --output."""
    if not sys.stdout.isatty():
        return nullcontext()
    # A script does not wait for this import.
    from kcli.text import tables

    return tables.on_terminal(terminal_columns() if output == "text" else None)


def _is_dumb_terminal() -> bool:
    """Such output is shown by another program, which wraps it: an editor, or the monitor's page."""
    return os.environ.get("TERM") == "dumb"


def _escape_line(line: str) -> str:
    if line.replace("\t", "").isprintable():
        return line
    return "\t".join(map(printable, line.split("\t")))
