"""The output during a run: Kafka's lines, warnings, and a progress bar on terminals."""

import time
from collections.abc import Callable
from math import inf

from kcli.command_line.progress import ProgressLine
from kcli.errors import exception_class
from kcli.perf import render, render_summary
from kcli.perf.model import Interval
from kcli.presentation import Presentation
from kcli.printing import print_message, print_result
from kcli.text.units import format_bar

BAR_WIDTH = 12
# The same warning is printed only once in this time.
WARNING_INTERVAL_S = 5.0


class ProgressBar(ProgressLine):
    """A RunListener whose bar is full after `total` records or after `duration_ms`, whichever comes first.

    print_interval  prints the line of a reporting interval
    """

    def __init__(
        self,
        presentation: Presentation,
        total: int = 0,
        duration_ms: float = inf,
        print_interval: Callable[[Interval], None] | None = None,
        *,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        super().__init__(clock)
        self._presentation = presentation
        self._print_interval = print_interval
        self._total = total
        self._duration_ms = duration_ms
        self._last_printed_s: dict[str, float] = {}

    def on_progress(self, records: int, size: int, elapsed_ms: float) -> None:
        if self.is_due():
            percent = min(100, max(100 * records // max(self._total, 1), int(100 * elapsed_ms / self._duration_ms)))
            throughput = render_summary.throughput(records, size, elapsed_ms)
            self.show(f"{format_bar(percent, 100, BAR_WIDTH)} {percent:3}%  {records:,} records, {throughput}")

    def on_interval(self, interval: Interval) -> None:
        if self._print_interval:
            self._print_interval(interval)

    def warn(self, text: str, error: int | None = None) -> None:
        """Print a warning, once if several connections have the same problem."""
        if error is not None and self._presentation.is_script:
            text = f"{exception_class(error)}: {text}"
        now_s = self._clock()
        last_s = self._last_printed_s.get(text, float("-inf"))
        self._last_printed_s[text] = now_s
        if now_s >= last_s + WARNING_INTERVAL_S:
            print_message(text)


def print_kafka_notice(presentation: Presentation, text: str) -> None:
    """Print a line of Kafka's tool: on standard output, or on standard error if that has data; not in the view."""
    if not presentation.is_text:
        print_message(text)
    elif not presentation.is_terminal_view:
        print_result(text)


def print_produced(presentation: Presentation, interval: Interval) -> None:
    if interval.begins_steady_state:
        print_kafka_notice(presentation, "In steady state.")
    print_kafka_notice(presentation, render.window(interval.window))


def print_mark(mark: str, presentation: Presentation) -> None:
    """Show `perf merge` that a worker has started or ended, so that it notices one that leaves no result."""
    if presentation.output == "json" and not presentation.is_terminal:
        print_result(mark)
