"""On a terminal, a command that has waited for two seconds says what it waits for.

Code that can block names its reason: `with Wait("a connection to broker 1")`. Waits can be nested, and the line shows
the innermost one that has lasted long enough. Only the main thread's waits count: other threads work in the background.
"""

import sys
import threading
import time
from contextlib import suppress
from typing import Self

from kcli.printing import clear_progress, show_progress

PATIENCE_S = 2.0
REFRESH_S = 0.25


class Wait:
    """A wait as a `with` block. A loop can instead call `begin` in each round, and `end` whenever it makes progress.

    subject  completes "Waiting for"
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
        if sys.stderr.isatty() and threading.current_thread() is threading.main_thread():
            _line.add(self)

    def end(self) -> None:
        _line.remove(self)


class _WaitingLine:
    """A thread keeps the line current while the main thread is blocked, and ends when nothing is waited for."""

    def __init__(self) -> None:
        self._condition = threading.Condition()
        self._start_times_s: dict[Wait, float] = {}  # from the outermost wait to the innermost
        self._shown: Wait | None = None
        self._has_thread = False

    def add(self, wait: Wait) -> None:
        with self._condition:
            self._start_times_s.setdefault(wait, time.monotonic())
            if not self._has_thread:
                # If the system allows no further thread, the command only lacks this line.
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
