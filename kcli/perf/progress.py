"""The output during a run: Kafka's lines, warnings, and a progress bar on terminals."""

import time
from collections.abc import Callable
from math import inf

from kcli.command_line.progress import ProgressLine
from kcli.perf import render
from kcli.perf.model import MB, StatsWindow
from kcli.printing import print_message
from kcli.text.units import format_bar

BAR_WIDTH = 30
# The same warning is printed only once in this time.
WARNING_INTERVAL_S = 5.0


class ProgressBar(ProgressLine):
    """A progress bar that is full after `total` records or after `duration_ms`, whichever comes first."""

    def __init__(self, total: int, duration_ms: float = inf, *, clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__(clock)
        self._total = total
        self._duration_ms = duration_ms
        self._last_printed_s: dict[str, float] = {}

    def update(self, records: int, size: int, elapsed_ms: float) -> None:
        """Show how much has been acknowledged by now."""
        if self.is_due():
            rate = 1000 * size / MB / elapsed_ms if elapsed_ms else 0.0
            percent = min(100, max(100 * records // max(self._total, 1), int(100 * elapsed_ms / self._duration_ms)))
            self.show(f"{format_bar(percent, 100, BAR_WIDTH)} {percent:3}%  {rate:,.1f} MB/sec")

    def window(self, window: StatsWindow, steady: bool) -> None:
        """Print the results of an interval. `steady` is true for the first interval after the warm-up."""
        if steady:
            print_message("In steady state.", on_stdout=True)
        print_message(render.window(window), on_stdout=True)

    def warn(self, text: str) -> None:
        """Print a warning, once if several connections have the same problem."""
        now_s = self._clock()
        last_s = self._last_printed_s.get(text, float("-inf"))
        self._last_printed_s[text] = now_s
        if now_s >= last_s + WARNING_INTERVAL_S:
            print_message(text)
