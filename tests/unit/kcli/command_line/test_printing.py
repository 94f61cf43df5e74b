import os
from contextlib import closing, redirect_stdout
from io import StringIO

import pytest

from kcli.command_line.printing import print_safely
from tests.support.terminal import Terminal, TerminalText

TEXT = "GROUP\tSTATE\nevil\x1b]0;x\x07\tgn\u202eorder\n"


def test_control_characters_in_names_are_escaped_on_a_terminal() -> None:
    with closing(Terminal()) as terminal, os.fdopen(terminal.theirs, "w") as stream:
        with redirect_stdout(stream):
            print_safely(TEXT, nl=False)
        terminal.shows(b"GROUP\tSTATE\r\nevil\\x1b]0;x\\x07\tgn\\u202eorder\r\n")


def test_names_in_a_pipe_are_unchanged() -> None:
    with redirect_stdout(StringIO()) as read:
        print_safely(TEXT, nl=False)
    assert read.getvalue() == TEXT


@pytest.mark.parametrize(
    ("no_color", "printed"), [("", "x-stuck  \x1b[31mstuck\x1b[0m: 2"), ("1", "x-stuck  stuck: 2")]
)
def test_alarms_are_red_on_a_terminal_unless_colours_are_off(monkeypatch, no_color: str, printed: str) -> None:
    monkeypatch.setenv("NO_COLOR", no_color)
    monkeypatch.setenv("TERM", "xterm")
    with redirect_stdout(TerminalText()) as terminal:
        print_safely("x-stuck  stuck: 2", nl=False, alarms=["stuck"])
    assert terminal.getvalue() == printed
