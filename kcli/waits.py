"""Shows what a command is waiting for, once it has waited for two seconds on a terminal.

Code that can block states its reason: `with Wait("a connection to broker 1")`. Waits can be nested, and the status line
shows the innermost wait that has lasted long enough. Only the main thread's waits count: other threads work in the
background.
"""

import threading
import time
from contextlib import suppress
from typing import Self

from kcli.printing import can_show_progress, clear_progress, show_progress

PATIENCE_S = 2.0
REFRESH_S = 0.25


class Wait:
    """A context manager that shows "Waiting for ..." on a terminal if its block takes long.

    A loop can instead call `begin` in each round, and `end` whenever it makes progress.

    subject  the words shown after "Waiting for"
    """

    def __init__(self, subject: str = "") -> None:
        self.subject = subject

    def __enter__(self) -> Self:
        self.begin(self.subject)
        return self

    def __exit__(self, *exception: object) -> None:
        self.end()

    def begin(self, subject: str) -> None:
        self.subject = subject
        if can_show_progress() and threading.current_thread() is threading.main_thread():
            _line.add(self)

    def end(self) -> None:
        _line.remove(self)


class _WaitingLine:
    """The "Waiting for ..." status line.

    A thread refreshes it while the main thread is blocked, until all waits end.
    """

    def __init__(self) -> None:
        self._condition = threading.Condition()
        self._start_times_s: dict[Wait, float] = {}  # from the outermost wait to the innermost
        self._shown: Wait | None = None
        self._has_thread = False
        self.is_hidden = False

    def add(self, wait: Wait) -> None:
        with self._condition:
            self._start_times_s.setdefault(wait, time.monotonic())
            if not self._has_thread:
                # If no thread can be started, the command runs without the status line.
                with suppress(RuntimeError):
                    threading.Thread(target=self._refresh, daemon=True).start()
                    self._has_thread = True

    def remove(self, wait: Wait) -> None:
        if wait in self._start_times_s:
            with self._condition:
                del self._start_times_s[wait]
                if wait is self._shown:
                    self._shown = None
                    clear_progress()
                if not self._start_times_s:
                    self._condition.notify()

    def _refresh(self) -> None:
        with self._condition:
            while self._start_times_s:
                if not self.is_hidden:
                    self._show_innermost_wait()
                self._condition.wait(REFRESH_S)
            self._has_thread = False

    def _show_innermost_wait(self) -> None:
        for wait, start_s in reversed(self._start_times_s.items()):
            if (waited_s := time.monotonic() - start_s) >= PATIENCE_S:
                self._shown = wait
                show_progress(f"[{waited_s:.0f} s] Waiting for {wait.subject}")
                return


_line = _WaitingLine()


def hide_status_line(is_hidden: bool) -> None:
    """The line would overwrite the prompt of another program."""
    _line.is_hidden = is_hidden
