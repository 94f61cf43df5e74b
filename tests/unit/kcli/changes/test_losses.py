"""Whatever loses records for good says how many and who consumes them, and asks the person who has typed it."""

import os
import subprocess
import sys

import pytest

from tests.support.terminal import Terminal, TerminalText
from tests.support.world import Script, run

WORLD = """broker 1
now 1700000000000
properties 1 log.retention.hours=168 log.cleanup.policy=delete
topic rides 1:1:1
log rides 0 0 1200 1000 1
set rides retention.ms=-1 cleanup.policy=delete
topic trips 1:1:1
log trips 0 0 30 1000 1
default retention.ms=604800000
topic empty 1:1:1
group billing Classic consumer Empty
commit billing rides 0 5
commit billing trips 0 5"""
LOSSES = {
    "topics delete rides": "This permanently deletes 1200 records.",
    "configs alter rides --add-config cleanup.policy=compact": (
        "for each key, and delete records without a key: there are 1200"
    ),
    "configs alter rides --delete-config retention.ms": "Brokers will delete records older than 7d 0h: 1200 now.",
    "configs alter --broker-defaults --add-config log.retention.ms=1h": "1h 0m: 30 now.\nThat affects trips.",
}


class Keyboard(TerminalText):
    """A terminal whose foreground process group has this leader."""

    def __init__(self, answer, leader, monkeypatch):
        super().__init__(answer)
        monkeypatch.setattr("os.tcgetpgrp", lambda descriptor: leader)
        monkeypatch.setattr("sys.stdin", self)

    def fileno(self):
        return -1


@pytest.fixture
def world(tmp_path):
    script = Script(tmp_path)
    script(WORLD)
    return script.world


@pytest.mark.parametrize("line", LOSSES)
def test_a_person_is_shown_the_loss_and_asked(line, world, tmp_path, monkeypatch):
    Keyboard("n\n", os.getpid(), monkeypatch)
    _, err, code = run(line.split(), world, tmp_path)
    assert LOSSES[line] in err
    assert ("Consumed by group billing." in err, "[y/N]" in err, code) == (True, True, 1)


@pytest.mark.parametrize("line", LOSSES)
def test_a_script_on_the_same_terminal_is_not_asked(line, world, tmp_path, monkeypatch):
    Keyboard("", os.getppid(), monkeypatch)
    assert run(line.split(), world, tmp_path)[1:] == ("", 0)


@pytest.mark.parametrize("line", ["topics delete empty", "configs alter empty --add-config cleanup.policy=compact"])
def test_nobody_is_asked_about_an_empty_topic(line, world, tmp_path, monkeypatch):
    Keyboard("", os.getpid(), monkeypatch)
    assert run(line.split(), world, tmp_path)[1:] == ("", 0)


def test_an_interactive_shell_is_told_from_a_script(tmp_path):
    (tmp_path / "check.py").write_text("from kcli.command_line import prompts\nprint('typed:', prompts.is_typed())\n")
    (tmp_path / "script.sh").write_text(f"{sys.executable} check.py\necho finished\n")
    terminal = Terminal()
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal.theirs)
    with subprocess.Popen(["setsid", "--ctty", "bash", "--norc", "+o", "history", "-i"], cwd=tmp_path, **streams):
        try:
            terminal.type(f"{sys.executable} check.py; sh script.sh; exit\n".encode())
            terminal.shows(b"typed: True\r\ntyped: False\r\nfinished")
        finally:
            terminal.close()
            os.close(terminal.theirs)
