"""Parse a command line as kcli does, without running its command."""

import contextlib
import io
import shlex
from typing import Any, NamedTuple
from unittest import mock

import click

from kcli import cli
from kcli.command_line import invocation, options
from kcli.presentation import Syntax


class Parsed(NamedTuple):
    """The command that would run, and the values that it would get. `command` is None if the line is rejected."""

    command: click.Command | None
    values: dict[str, Any]
    err: str


def parse(line: str) -> Parsed:
    """Parse the words after `kcli`."""
    context, err = _context(line)
    return Parsed(context.command, context.params, err) if context else Parsed(None, {}, err)


def parse_request(line: str) -> Any:
    """Return the `request` that the command's function would get for the words after `kcli`."""
    context, err = _context(line)
    assert context, err
    gather = options.gathered(**getattr(context.command.callback, options.GATHERED))
    with context:
        return gather(lambda request, **_: request)(**context.params)


def parse_given(line: str) -> options.GivenOptions:
    """Return the options of a line that must be accepted."""
    context, err = _context(line)
    assert context, f"{line}\n{err}"
    return invocation.of(context).given


def is_own_syntax(line: str) -> bool | None:
    """Return whether the line is in kcli's own syntax; None if it is rejected."""
    context, _ = _context(line)
    return invocation.of(context).given.syntax is Syntax.KCLI if context else None


def _context(line: str) -> tuple[click.Context | None, str]:
    contexts: list[click.Context] = []
    err = io.StringIO()
    with (
        mock.patch.object(click.Command, "invoke", lambda _command, context: contexts.append(context)),
        contextlib.redirect_stdout(err),
        contextlib.redirect_stderr(err),
    ):
        code = cli.run(shlex.split(line))
    if code:
        return None, err.getvalue()
    # --help and --version end before a command is chosen.
    return contexts[-1] if contexts else click.Context(cli.cli), err.getvalue()
