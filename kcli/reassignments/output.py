"""How the tool prints: texts as soon as they are known, failures like Kafka's tool, progress on standard error."""

import functools
import os
import sys
from collections.abc import Callable
from typing import Any

import click

from kcli.client.model.moves import PlanProgress
from kcli.command_line import printing
from kcli.errors import Failure, Refused, exception_class
from kcli.reassignments import render_batches

DEFAULT_WIDTH = 79  # of a terminal whose size is unknown
CLEAR_LINE = "\r\x1b[K"


class PlainFailure(Failure):
    """A failure that Kafka's tool prints on standard output without "Error:" before it."""

    framed = False

    def __init__(self, message: str, advice: str | None = None) -> None:
        super().__init__(message, advice)
        self.stdout = is_text_output()


def is_text_output() -> bool:
    """Whether --output is text, for people; else it is data."""
    return bool(click.get_current_context().params.get("output", "text") == "text")


def print_text(text: str) -> None:
    """Print a part of the result before the rest is known, which may fail or take long. Prints nothing if --output is
    data.
    """
    if is_text_output():
        printing.print_safely(text, nl=False)


def with_kafka_errors(function: Callable[..., Any]) -> Callable[..., Any]:
    """Print failures like Kafka's tool: on standard output, after "Error: "; a broker's with the exception's name."""

    @functools.wraps(function)
    def run(*args: Any, **values: Any) -> Any:
        try:
            return function(*args, **values)
        except Failure as failure:
            if failure.framed:
                name = f"{exception_class(failure.code)}: " if isinstance(failure, Refused) else ""
                failure.message = f"Error: {name}{failure.message}"
                failure.stdout = is_text_output()
                failure.framed = False
            raise

    return run


def terminal_width() -> int:
    """How long a line on standard error may be so that the next one can replace it."""
    try:
        return os.get_terminal_size(sys.stderr.fileno()).columns - 1 or DEFAULT_WIDTH
    except (OSError, ValueError):
        return DEFAULT_WIDTH


class ProgressBar:
    """Progress on standard error: a bar on a terminal, else a line whenever something has changed."""

    def __init__(self) -> None:
        self._is_terminal = sys.stderr.isatty()
        self._last_line = ""

    def show(self, progress: PlanProgress) -> None:
        if self._is_terminal:
            write_stderr(f"{CLEAR_LINE}{render_batches.bar(progress, terminal_width())}")
            return
        line = render_batches.progress(progress)
        if line != self._last_line:
            print_message(line)
        self._last_line = line

    def clear(self) -> None:
        if self._is_terminal:
            write_stderr(CLEAR_LINE)


def print_message(line: str) -> None:
    """Print a line on standard error, in place of the progress bar."""
    write_stderr(f"{CLEAR_LINE}{line}\n" if sys.stderr.isatty() else f"{line}\n")


def write_stderr(text: str) -> None:
    """Write to standard error. If its reader has gone, the command continues without messages."""
    try:
        click.echo(text, nl=False, err=True)
    except OSError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stderr.fileno())
