"""The interactive metadata shell: a prompt, with history and completion if the terminal supports them."""

import io
import os
import shutil
import sys
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from kcli.commands.metadata_shell.session import Exit, Session
from kcli.files import line_history
from kcli.printing import print_stream
from kcli.server_files.metadata_node import MetadataDirectory

if TYPE_CHECKING:
    from prompt_toolkit import PromptSession
    from prompt_toolkit.completion import CompleteEvent, Completion
    from prompt_toolkit.document import Document

PROMPT = ">> "
HISTORY = "metadata-shell-history"


def run(root: MetadataDirectory) -> None:
    """Run the lines from a terminal or a pipe, up to the end of the input."""
    print_stream("Starting...\n[ Kafka Metadata Shell ]")
    if _is_terminal():
        session = Session(root, typed=True, width=lambda: shutil.get_terminal_size().columns)
        read_line: Callable[[], str] = _editor(session).prompt
    else:
        session = Session(root, typed=True)
        read_line = _next_line
        if isinstance(sys.stdin, io.TextIOWrapper):
            sys.stdin.reconfigure(errors="surrogateescape")
    while True:
        try:
            print_stream(session.line(read_line()).text, nl=False)
        except KeyboardInterrupt:
            if read_line == _next_line:
                raise
        except EOFError, Exit:
            return


def _is_terminal() -> bool:
    """Whether this is a terminal that can move its cursor."""
    return sys.stdin.isatty() and sys.stdout.isatty() and os.environ.get("TERM", "dumb") not in ("dumb", "unknown", "")  # noqa: TID251


def _next_line() -> str:
    print_stream(PROMPT, nl=False)
    line = sys.stdin.readline()
    if not line:
        raise EOFError
    return line.rstrip("\r\n")


def _editor(session: Session) -> PromptSession[str]:
    from prompt_toolkit import PromptSession  # slow to import
    from prompt_toolkit.completion import Completer, Completion
    from prompt_toolkit.output import create_output
    from prompt_toolkit.shortcuts import CompleteStyle

    class PathCompleter(Completer):
        def get_completions(self, document: Document, event: CompleteEvent) -> Iterable[Completion]:
            prefix, candidates = session.completions(document.text_before_cursor)
            return (Completion(text, start_position=-len(prefix), display=_last_name(text)) for text in candidates)

    terminal_output = create_output()
    terminal_output.enable_cpr = False  # type: ignore[attr-defined]  # not all terminals report the position of their cursor
    return PromptSession(
        PROMPT,
        history=line_history.open_history(HISTORY),
        completer=PathCompleter(),
        complete_while_typing=False,
        complete_style=CompleteStyle.READLINE_LIKE,
        output=terminal_output,
    )


def _last_name(path: str) -> str:
    """Return the last component of a path, which is how a shell lists completion candidates."""
    return path[path.rstrip("/").rfind("/") + 1 :]
