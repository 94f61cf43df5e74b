"""The progress messages of a run."""

import io
import sys

import pytest

from kcli.perf.model import Interval, StatsWindow
from kcli.perf.progress import ProgressBar, print_produced
from kcli.presentation import Presentation
from tests.support.running.terminal import TerminalText


def test_progress_bar_is_drawn_on_a_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = TerminalText()
    monkeypatch.setattr(sys, "stderr", terminal)
    bar = ProgressBar(Presentation(), 200)
    bar.on_progress(100, 1 << 20, 500.0)
    bar.on_progress(101, 1 << 20, 500.0)  # an immediate update is skipped, to avoid flicker
    bar.clear()
    assert terminal.getvalue() == "\r\x1b[K[######......]  50%  100 records, 200 records/s, 2.1 MB/s\r\x1b[K"


def test_progress_bar_is_not_written_to_a_file(monkeypatch: pytest.MonkeyPatch) -> None:
    file = io.StringIO()
    monkeypatch.setattr(sys, "stderr", file)
    bar = ProgressBar(Presentation(), 200)
    bar.on_progress(100, 1 << 20, 500.0)
    bar.clear()
    assert file.getvalue() == ""


def test_warning_repeated_within_a_few_seconds_is_printed_once(capsys: pytest.CaptureFixture[str]) -> None:
    now = [100.0]
    bar = ProgressBar(Presentation(), 200, clock=lambda: now[0])
    for later, text in ((0, "gone"), (0, "late"), (1, "gone"), (7, "gone")):
        now[0] += later
        bar.warn(text)
    assert capsys.readouterr().err == "gone\nlate\ngone\n"


def test_perf_statistics_of_each_reporting_interval_are_printed_on_standard_output(capsys) -> None:
    print_produced(Presentation(), Interval(StatsWindow(0, 1000, 10, 100, 20.0, 3.5), begins_steady_state=True))
    assert capsys.readouterr().out.splitlines() == [
        "In steady state.",
        "10 records sent, 10.0 records/sec (0.00 MB/sec), 2.0 ms avg latency, 3.5 ms max latency.",
    ]
