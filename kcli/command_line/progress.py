"""The terminal line that shows a command's progress. For waits without progress, see `kcli.waits`."""

import time
from collections.abc import Callable
from typing import Self

from kcli.printing import can_show_progress, clear_progress, show_progress

INTERVAL_S = 0.2


class ProgressLine:
    """A line on standard error that is updated in place, only on a terminal and not under a Kafka script's name.

    A command that measures its progress calls `show`, in a loop only if `is_due`. A command that can only wait calls
    `describe` once, and then `tick`. The end of a `with` block removes the line.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self.is_terminal = can_show_progress()
        self._clock = clock
        self._due_s = 0.0
        self._waiting_text = ""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.clear()

    def is_due(self) -> bool:
        """Whether stderr is a terminal and enough time has passed to update the line without flicker."""
        return self.is_terminal and self._clock() >= self._due_s

    def show(self, text: str) -> None:
        """Replace the progress line with as much of `text` as fits."""
        if self.is_terminal:
            self._due_s = self._clock() + INTERVAL_S
            show_progress(text)

    def describe(self, text: str) -> None:
        """Set the waiting message of the progress line. The next `tick` displays it."""
        self._waiting_text = text
        self._due_s = 0.0

    def tick(self) -> None:
        """Redraw the waiting message with one more trailing dot, if the progress line is due for an update."""
        if self.is_due():
            self._waiting_text += "."
            self.show(self._waiting_text)

    def clear(self) -> None:
        clear_progress()
