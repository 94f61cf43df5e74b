"""The output of reassignment commands: failures as in Kafka's tool, progress on stderr."""

import functools
from collections.abc import Callable

from kcli.client.model.moves import PlanProgress
from kcli.clock import wall_clock_ms
from kcli.command_line import options
from kcli.command_line.progress import ProgressLine
from kcli.errors import BrokerError, Failure, exception_class
from kcli.presentation import Presentation
from kcli.printing import line_width, print_message, print_result
from kcli.reassignments.runs import render_runs
from kcli.report import Report
from kcli.text.format_timestamps import format_utc

LOG_INTERVAL_MS = 30_000


class PlainFailure(Failure):
    """A failure that Kafka's tool prints on standard output without "Error:" before it."""


def with_kafka_errors(body: Callable[..., Report]) -> Callable[..., Report]:
    """Print failures like Kafka's tool: on stdout, after "Error: ", with the exception's name for a broker's error."""

    @options.presented
    @functools.wraps(body)
    def run(presentation: Presentation, **arguments: object) -> Report:
        try:
            return body(**arguments)
        except Failure as failure:
            if failure.framed and presentation.has_kafka_notices:
                name = f"{exception_class(failure.code)}: " if isinstance(failure, BrokerError) else ""
                prefix = "" if isinstance(failure, PlainFailure) else f"Error: {name}"
                failure.message = prefix + failure.message
                failure.stdout = presentation.is_text
                failure.framed = False
            raise

    return run


def report_or_raise(report: Report, failure: Failure | None, presentation: Presentation) -> Report:
    """Return the report of a change. If `failure` has ended the change early, print what was done, and raise it."""
    if failure is None:
        return report
    if presentation.is_text:
        print_result(report.text, nl=False)
    if report.advice:
        print_message(report.advice)
    raise failure


class ProgressBar(ProgressLine):
    """The progress of reassignments: a bar on a terminal, and otherwise a line with a timestamp now and then.

    is_requested  whether the first line is printed at once without a terminal; otherwise a short wait prints nothing
    """

    def __init__(self, *, is_requested: bool = False) -> None:
        super().__init__()
        self._is_requested = is_requested
        self._line_due_ms: int | None = None

    def is_line_due(self, now_ms: int) -> bool:
        """Whether an update would be shown. `now_ms` comes from a monotonic clock."""
        if self._line_due_ms is None:
            self._line_due_ms = now_ms if self._is_requested else now_ms + LOG_INTERVAL_MS
        return self.is_terminal or now_ms >= self._line_due_ms

    def update(self, progress: PlanProgress, now_ms: int) -> None:
        text = render_runs.bar(progress, line_width()) if self.is_terminal else render_runs.progress(progress)
        self.update_text(text, now_ms)

    def update_text(self, text: str, now_ms: int) -> None:
        if self.is_terminal:
            self.show(text)
        elif self.is_line_due(now_ms):
            self._line_due_ms = now_ms + LOG_INTERVAL_MS
            print_message(f"[{format_utc(wall_clock_ms(), 'seconds')}] {text}")
