"""Parse a command line as kcli does, without running its command."""

import contextlib
import io
import shlex
from typing import Any, NamedTuple
from unittest import mock

import click

from kcli import cli


class Parsed(NamedTuple):
    """The command that would run, and the values that it would get. `command` is None if the line is rejected."""

    command: click.Command | None
    values: dict[str, Any]
    err: str


def parse(line: str) -> Parsed:
    """Parse the words after `kcli`."""
    contexts: list[click.Context] = []
    err = io.StringIO()
    with (
        mock.patch.object(click.Command, "invoke", lambda _command, context: contexts.append(context)),
        contextlib.redirect_stdout(err),
        contextlib.redirect_stderr(err),
    ):
        code = cli.run(shlex.split(line))
    if code:
        return Parsed(None, {}, err.getvalue())
    # --help and --version end before a command is chosen.
    last = contexts[-1] if contexts else click.Context(cli.cli)
    return Parsed(last.command, last.params, err.getvalue())
