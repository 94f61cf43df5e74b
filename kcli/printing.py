"""The two ways to print: `print_result` for standard output, and `print_message` for standard error.

Both may be given names that other people have chosen, such as those of topics, groups and clients. Programs get them
unchanged. On a terminal their control characters are escaped, so that a name cannot forge or hide output.
"""

import errno
import os
import re
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar

import click

from kcli.presentation import Presentation
from kcli.report import printable

# The errors of a write to a pipe without a reader, and to a closed terminal.
READER_GONE = (errno.EPIPE, errno.EIO)
USUAL_COLUMNS = 80
RED = "\x1b[31m{}\x1b[0m"
CLEAR_LINE = "\r\x1b[K"

_is_text_output = ContextVar("is_text_output", default=True)
_output_error: OSError | None = None
_is_script_output = False
_is_progress_shown = False
# Another thread shows what the command waits for.
_progress_lock = threading.RLock()


def print_result(text: str, *, nl: bool = True, alarms: Sequence[str] = ()) -> None:
    """Print a result, or a part of it, on standard output.

    Printing never ends a command: output that cannot be written is discarded, and `finish_output` reports the cause.

    alarms  words that a terminal shows in red, unless the user has turned colors off
    """
    with _discarding_on_error():
        print_stream(text, nl=nl, alarms=alarms)


def print_stream(text: str, *, nl: bool = True, alarms: Sequence[str] = ()) -> None:
    """Print the next part of a long or endless output. Raises OSError, so that the command ends with its reader."""
    if _output_error:
        raise _output_error
    if sys.stdout.isatty():
        text = _escape_control_characters(text)
        if alarms and not os.environ.get("NO_COLOR") and not _is_dumb_terminal():
            words = "|".join(map(re.escape, alarms))
            text = re.sub(rf"(?<!\S)(?:{words})(?![\w-])", lambda match: RED.format(match[0]), text)
        with _progress_lock:
            clear_progress()
            click.echo(text, nl=nl, color=True)  # noqa: TID251
    else:
        # A name may contain what looks like a color code, which click would remove in a pipe.
        click.echo(text, nl=nl, color=True)  # noqa: TID251


def finish_output() -> OSError | None:
    """Flush standard output. Return the error that has cost some of it, unless its reader has simply gone away."""
    global _output_error
    with _discarding_on_error():
        sys.stdout.flush()
    error, _output_error = _output_error, None
    if error is None or error.errno in READER_GONE:
        return None
    # What is still buffered would fail again in the next flush, and be reported twice.
    _discard(sys.stdout.fileno())
    return error


def _discard(descriptor: int) -> None:
    os.dup2(os.open(os.devnull, os.O_WRONLY), descriptor)


@contextmanager
def _discarding_on_error() -> Iterator[None]:
    global _output_error
    try:
        yield
    except OSError as error:
        _output_error = error


def print_message(text: str, *, nl: bool = True, on_stdout: bool = False, required: bool = False) -> None:
    """Print a warning, an error or a note on standard error, after the results so far, in place of a progress line.

    on_stdout  Kafka's tool prints this on standard output. So does kcli, unless that stream carries JSON or YAML
    required   raise OSError if it cannot be written. Otherwise the command continues without its messages
    """
    if on_stdout and is_text_output():
        (print_stream if required else print_result)(text, nl=nl)
        return
    with _discarding_on_error():
        sys.stdout.flush()
    with _progress_lock:
        clear_progress()
        _write_stderr(format_message(text) + ("\n" if nl else ""), required=required)


def format_message(text: str) -> str:
    """The text that `print_message` writes. On a terminal it is escaped, and wrapped between words."""
    columns = terminal_columns(err=True)
    if columns is None:
        return text
    text = _escape_control_characters(text)
    if len(text) <= columns or _is_script_output or _is_dumb_terminal():
        return text
    # Imported late, to keep startup fast for scripts.
    from kcli.text.wrapping import wrap_notice

    return wrap_notice(text, columns)


@contextmanager
def script_output(is_enabled: bool) -> Iterator[None]:
    """Print as Kafka's scripts do within a block: no message is wrapped, and no progress line is drawn.

    A program may read their terminal, as under `docker exec -t`, which merges both streams.
    """
    global _is_script_output
    was_enabled = _is_script_output
    _is_script_output = is_enabled
    try:
        yield
    finally:
        _is_script_output = was_enabled


def can_show_progress() -> bool:
    return sys.stderr.isatty() and not _is_script_output


def show_progress(line: str) -> None:
    """Replace the progress line of the terminal. `kcli.command_line.progress` and `kcli.waits` decide when."""
    global _is_progress_shown
    with _progress_lock:
        _is_progress_shown = True
        _write_stderr(CLEAR_LINE + _escape_line(line[: line_width()]))


def line_width() -> int:
    """Return the maximum length of a line on standard error that can still be overwritten in place."""
    try:
        columns = os.get_terminal_size(sys.stderr.fileno()).columns
    except OSError, ValueError:
        columns = 0
    return (columns or USUAL_COLUMNS) - 1


def clear_progress() -> None:
    global _is_progress_shown
    with _progress_lock:
        if _is_progress_shown and sys.stderr.isatty():
            _write_stderr(CLEAR_LINE)
        _is_progress_shown = False


def is_text_output() -> bool:
    """Whether standard output is text for people. It is data if the running command has --output json or yaml."""
    return _is_text_output.get()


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


@contextmanager
def presenting(presentation: Presentation) -> Iterator[None]:
    """Within this block, text stays out of JSON and YAML output, and kcli's own tables fit the terminal."""
    with ExitStack() as stack:
        stack.callback(_is_text_output.reset, _is_text_output.set(presentation.is_text))
        if presentation.is_terminal:
            # Imported late, to keep startup fast for scripts.
            from kcli.text import tables

            stack.enter_context(tables.on_terminal(terminal_columns() if presentation.is_text else None))
        yield


def _is_dumb_terminal() -> bool:
    """Whether TERM is "dumb": another program, such as an editor or the monitor's page, shows and wraps the output."""
    return os.environ.get("TERM") == "dumb"


def _write_stderr(text: str, *, required: bool = False) -> None:
    try:
        click.echo(text, nl=False, err=True, color=True)  # noqa: TID251
    except OSError:
        if required:
            raise
        _discard(sys.stderr.fileno())


def _escape_control_characters(text: str) -> str:
    return "\n".join(map(_escape_line, text.split("\n")))


def _escape_line(line: str) -> str:
    if line.replace("\t", "").isprintable():
        return line
    return "\t".join(map(printable, line.split("\t")))
