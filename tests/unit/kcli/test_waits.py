"""The status line that shows what a command is waiting for."""

import contextlib
import io
import threading

import pytest

from kcli import waits
from kcli.command_line import kafka_scripts
from kcli.command_line.progress import ProgressLine
from kcli.printing import CLEAR_LINE
from kcli.waits import Wait
from tests.support.running.terminal import SECONDS, TerminalText
from tests.support.waiting import until


@pytest.fixture
def no_patience(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(waits, "PATIENCE_S", 0.0)
    monkeypatch.setattr(waits, "REFRESH_S", 0.01)


def wait_until_shown(screen: io.StringIO, subject: str) -> None:
    until(lambda: screen.getvalue().endswith(f" s] Waiting for {subject}"), SECONDS, subject)


def test_status_line_shows_the_innermost_of_nested_waits_and_is_cleared_afterwards(no_patience: None) -> None:
    with contextlib.redirect_stderr(TerminalText()) as screen, Wait("a leader"):
        with Wait("broker 1"):
            wait_until_shown(screen, "broker 1")
        wait_until_shown(screen, "a leader")
    assert screen.getvalue().endswith(f"a leader{CLEAR_LINE}")


def test_nothing_is_drawn_on_the_terminal_of_a_kafka_script() -> None:
    """Under `docker exec -t`, the line would precede a row of the result."""
    with contextlib.redirect_stderr(TerminalText()) as screen, kafka_scripts.running(["kafka-consumer-perf-test.sh"]):
        ProgressLine().show("50%")
    assert screen.getvalue() == ""


def test_a_short_wait_prints_nothing() -> None:
    with contextlib.redirect_stderr(TerminalText()) as screen, Wait("broker 1"):
        pass
    assert screen.getvalue() == ""


def test_waits_of_other_threads_are_not_shown(no_patience: None) -> None:
    with contextlib.redirect_stderr(TerminalText()) as screen, Wait("a leader"):
        background = threading.Thread(target=Wait().begin, args=("a poll in the background",))
        background.start()
        background.join()
        wait_until_shown(screen, "a leader")
