"""The output during a run: Kafka's lines, warnings, and a progress bar on terminals."""

import sys
import time
from collections.abc import Callable

import click

from kcli.perf import render
from kcli.perf.model import MB, StatsWindow

EVERY_S = 0.2
WIDTH = 30
ONE_TROUBLE_S = 5.0  # the same warning is printed once in this time


class ProgressBar:
    """A bar on standard error, if that is a terminal; `total` records fill it. `say` prints normal messages."""

    def __init__(self, total: int, say: Callable[[str], None], *, clock: Callable[[], float] = time.monotonic) -> None:
        self._total = total
        self._say = say
        self._clock = clock
        self._is_shown = False
        self._next_update_s = 0.0
        self._is_terminal = sys.stderr.isatty()
        self._last_printed_s: dict[str, float] = {}  # when each warning was last printed

    def update(self, records: int, size: int, elapsed_ms: float) -> None:
        """Show how much has been acknowledged by now."""
        if not self._is_terminal or self._clock() < self._next_update_s:
            return
        self._next_update_s = self._clock() + EVERY_S
        filled = WIDTH * records // max(self._total, 1)
        rate = 1000 * size / MB / elapsed_ms if elapsed_ms else 0.0
        bar = f"{'#' * filled:.<{WIDTH}}"
        sys.stderr.write(f"\r[{bar}] {100 * records // max(self._total, 1):3}%  {rate:,.1f} MB/sec\x1b[K")
        sys.stderr.flush()
        self._is_shown = True

    def clear(self) -> None:
        if self._is_shown:
            sys.stderr.write("\r\x1b[K")
            sys.stderr.flush()
            self._is_shown = False

    def window(self, window: StatsWindow, steady: bool) -> None:
        """Print the results of an interval; `steady`: it is the first one of the steady state."""
        self.clear()
        if steady:
            self._say("In steady state.")
        self._say(render.window(window))

    def warn(self, text: str) -> None:
        """Print a warning, once if several connections have the same problem."""
        now_s = self._clock()
        last_s, self._last_printed_s[text] = self._last_printed_s.get(text, float("-inf")), now_s
        if now_s < last_s + ONE_TROUBLE_S:
            return
        self.clear()
        sys.stdout.flush()
        click.echo(text, err=True)
