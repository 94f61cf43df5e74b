"""A progress bar for reading ranges, with the rate and the time that is left."""

import sys
import time
from collections.abc import Callable
from types import TracebackType
from typing import Self

from kcli.command_line.notices import warn
from kcli.records.ranges.offset_range import ReadProgress
from kcli.text.units import count_of, format_duration, format_size

INTERVAL_S = 0.2
BAR_WIDTH = 20  # with the text, the line fits into 80 columns
CLEAR_LINE = "\r\x1b[K"


def progress_line(progress: ReadProgress, elapsed_s: float) -> str:
    amount = f"{count_of(progress.records, 'record')}, {format_size(round(progress.bytes / elapsed_s))}/s"
    if progress.offsets_read >= progress.offsets:
        return amount
    share = progress.offsets_read / progress.offsets
    time_left = f", {format_duration(elapsed_s / share - elapsed_s)} left" if share else ""
    return f"[{'#' * int(BAR_WIDTH * share):.<{BAR_WIDTH}}] {int(100 * share)}%  {amount}{time_left}"


class ReadProgressBar:
    """Shown on standard error if that is a terminal, and removed at the end of a `with` block."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._is_terminal = sys.stderr.isatty()
        self._started_s: float | None = None
        self._shown_s = 0.0
        self._is_shown = False

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.clear()

    def show(self, progress: Callable[[], ReadProgress]) -> None:
        """Call it as often as convenient: `progress` is called only when the bar is drawn."""
        now_s = self._clock()
        if self._started_s is None:
            self._started_s = self._shown_s = now_s
        elif self._is_terminal and now_s >= self._shown_s + INTERVAL_S:
            self._shown_s, self._is_shown = now_s, True
            self._write(CLEAR_LINE + progress_line(progress(), now_s - self._started_s))

    def notice(self, text: str) -> None:
        """Print a line in place of the bar."""
        self.clear()
        warn(text)

    def clear(self) -> None:
        if self._is_shown:
            self._is_shown = False
            self._write(CLEAR_LINE)

    def _write(self, text: str) -> None:
        try:
            sys.stderr.write(text)
            sys.stderr.flush()
        except OSError:  # the terminal was closed: its signal ends the run
            self._is_terminal = False
