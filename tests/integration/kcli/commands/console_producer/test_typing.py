"""Typing records at a terminal: the line editor, and restoring the terminal on exit."""

import os
import shlex
import signal
import stat
import subprocess
import sys
import termios
import tty
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from tests.support.fake_brokers.log_broker import STALL
from tests.support.machines.systems import linux_only, need_program
from tests.support.running.consoles import SECONDS, Kcli
from tests.support.running.terminal import IN_TERMINAL_SESSION, Terminal
from tests.support.waiting import until

UP, LEFT = b"\x1b[A", b"\x1b[D"
ENTERED = b"\x1b[?2004l"  # bracketed paste is turned off when no line is being edited
PASTED = b"\x1b[200~%b\x1b[201~"


@pytest.fixture
def terminal(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Terminal]:
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    terminal = Terminal()
    yield terminal
    terminal.close()
    os.close(terminal.theirs)


@pytest.fixture
def arrives(kcli: Kcli, terminal: Terminal) -> Callable[..., None]:
    """A function that types keys, and waits until the expected values have been produced."""

    def typed(keys: bytes, *values: bytes) -> None:
        before = kcli.cluster.values()
        terminal.type(keys)
        until(lambda: kcli.cluster.values() == [*before, *values], SECONDS, str(values)[:100])

    return typed


def test_lines_can_be_edited_before_they_are_sent(
    kcli: Kcli, terminal: Terminal, arrives: Callable[..., None], tmp_path: Path
) -> None:
    ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}
    attributes = terminal.attributes()
    with kcli.running("console-producer --topic t --timeout 0", **ends) as process:
        terminal.shows(b">")
        arrives(b"wrld" + LEFT * 3 + b"o\r", b"world")
        arrives("grün消息\x7f\r".encode(), "grün消".encode())
        arrives(b"x" * 10_000 + b"\r", b"x" * 10_000)
        arrives(PASTED % b"one\r\ntwo" + b"\r", b"one", b"two")
        arrives(b"key\tvalue\r", b"key\tvalue")
        arrives(b"first\rsecond\r", b"first", b"second")
        arrives(UP + UP + b"!\r", b"first!")
        terminal.type(b"\x04")
        assert process.wait(SECONDS) == 0
    assert terminal.attributes() == attributes
    history = tmp_path / "kcli-kafka" / "console-producer-history"
    assert stat.S_IMODE(history.stat().st_mode) == 0o600
    with kcli.running("console-producer --topic t --timeout 0", **ends) as process:
        terminal.shows(b">")
        arrives(UP + b"?\r", b"first!?")


def test_a_long_line_is_complete_after_ctrl_z_and_fg(kcli, terminal, arrives):
    """The shell resets the terminal to line mode, which would truncate the line."""
    need_program("bash")
    produce = f"{shlex.quote(sys.executable)} -m kcli produce t --timeout 0 -b {kcli.cluster.bootstrap}"
    script = produce + "; stty icanon; echo RESUMING; fg" * 3
    ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}

    def is_editing(resumptions):
        has_resumed = terminal.look().count(b"RESUMING") == resumptions
        return has_resumed and not terminal.attributes()[tty.LFLAG] & termios.ICANON

    with subprocess.Popen([*IN_TERMINAL_SESSION, "bash", "-mc", script], **ends) as shell, closing(terminal):
        terminal.shows(b">")
        for count in (1, 2, 3):
            terminal.type(b"\x1a")
            until(partial(is_editing, count), SECONDS, "the editor to resume")
            arrives(b"x" * 6000 + b"\r", b"x" * 6000)
        terminal.type(b"\x04")
        assert shell.wait(SECONDS) == 0


def test_a_long_line_is_complete_after_another_process_has_stopped_the_producer(kcli, terminal, arrives):
    attributes = terminal.attributes()
    ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}
    with kcli.running("console-producer --topic t --timeout 0", **ends) as process:
        terminal.shows(b">")
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        termios.tcsetattr(terminal.theirs, termios.TCSANOW, attributes)  # as a shell does
        process.send_signal(signal.SIGCONT)
        until(lambda: not terminal.attributes()[tty.LFLAG] & termios.ICANON, SECONDS, "the editor to resume")
        arrives(b"x" * 6000 + b"\r", b"x" * 6000)
        terminal.type(b"\x04")
        assert process.wait(SECONDS) == 0
    assert terminal.attributes() == attributes


@pytest.mark.parametrize("signals", ["kill %1", "kill -HUP %1; kill %1"], ids=["kill", "hang-up"])
def test_a_suspended_producer_sends_its_records_and_ends_on_a_signal(kcli, terminal, signals):
    need_program("bash")
    produce = f"{shlex.quote(sys.executable)} -m kcli produce new --timeout 600000 -b {kcli.cluster.bootstrap}"
    script = f"{produce}; {signals}; kill -CONT %1; while kill -0 %1; do sleep 0.05; done; exit 0"
    ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}
    kcli.cluster._auto_create = True
    with subprocess.Popen([*IN_TERMINAL_SESSION, "bash", "-mc", script], **ends) as shell, closing(terminal):
        terminal.shows(b">")
        terminal.type(b"line\r")
        # The notice proves that the line was read, and the next prompt that the editor has the terminal again.
        until(lambda: b">" in terminal.look().partition(b"was created")[2], SECONDS, "a prompt after the notice")
        terminal.type(b"\x1a")
        assert shell.wait(SECONDS) == 0
    assert kcli.cluster.values("new") == [b"line"]


@pytest.mark.parametrize("stop", [b"\x03", signal.SIGTERM, signal.SIGHUP])
def test_the_terminal_is_restored_while_the_last_lines_are_sent(
    kcli: Kcli, terminal: Terminal, stop: bytes | signal.Signals
) -> None:
    """The terminal must be restored so that a second Ctrl-C takes effect."""
    kcli.cluster.troubles = [STALL] * 1000
    attributes = terminal.attributes()
    ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}
    with kcli.running("console-producer --topic t --timeout 0", **ends) as process:
        terminal.shows(b">")
        terminal.type(b"line\r")
        until(lambda: kcli.cluster.produce_requests > 0, SECONDS, "the line to be read")
        if isinstance(stop, bytes):
            terminal.type(stop)
        else:
            process.send_signal(stop)
        terminal.shows(b"1 record is still pending: ")
        assert terminal.attributes() == attributes
        process.send_signal(signal.SIGINT)
        assert process.wait(SECONDS) == 1
        terminal.shows(b"was not confirmed, and may or may not be stored.")


@linux_only("a full terminal on macOS also drops the line feed")
def test_line_truncated_by_the_terminal_is_reported(
    kcli: Kcli, terminal: Terminal, monkeypatch: pytest.MonkeyPatch
) -> None:
    """On a terminal without the line editor."""
    monkeypatch.setenv("TERM", "dumb")
    ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}
    with kcli.running("console-producer --topic t --timeout 0", **ends):
        terminal.shows(b">")
        terminal.type(b"x" * 5000 + b"\r")
        terminal.shows(b"A line has 4095 bytes: the terminal truncates longer lines.")


def test_a_closed_terminal_ends_the_input(kcli: Kcli, terminal: Terminal) -> None:
    """This works under nohup, too."""
    ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}
    with kcli.running("console-producer --topic t", **ends) as process:
        terminal.shows(b">")
        terminal.type(b"line\r")
        terminal.shows(ENTERED)
        terminal.close()
        assert process.wait(SECONDS) == 0
    assert kcli.cluster.values() == [b"line"]


def test_notices_are_printed_above_the_edited_line(kcli: Kcli, terminal: Terminal) -> None:
    kcli.cluster._auto_create = True
    ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}
    with kcli.running("console-producer --topic twoo --timeout 0", **ends):
        terminal.shows(b">")
        terminal.type(b"line\rmore")
        terminal.shows(b"Topic twoo did not exist and was created. Did you mean two?\r\n")
        terminal.shown = terminal.shown.rpartition(b"two?")[2]
        terminal.shows(b"more")


def test_a_closed_terminal_leaves_no_traceback_in_a_log(kcli: Kcli, terminal: Terminal) -> None:
    with kcli.running("console-producer --topic t", stdin=terminal.theirs, stdout=terminal.theirs) as process:
        terminal.shows(b">")
        terminal.close()
        assert process.communicate(timeout=SECONDS)[1] == b""
