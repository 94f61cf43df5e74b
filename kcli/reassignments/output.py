"""How the tool prints: texts as soon as they are known, failures like Kafka's tool, progress on standard error."""

import functools
from collections.abc import Callable
from typing import ParamSpec, TypeVar

from kcli.client.model.moves import PlanProgress
from kcli.command_line.progress import ProgressLine
from kcli.errors import Failure, Refused, exception_class
from kcli.printing import is_text_output, line_width, print_message
from kcli.reassignments import render_batches

Parameters = ParamSpec("Parameters")
Result = TypeVar("Result")


class PlainFailure(Failure):
    """A failure that Kafka's tool prints on standard output without "Error:" before it."""

    framed = False

    def __init__(self, message: str, advice: str | None = None) -> None:
        super().__init__(message, advice)
        self.stdout = is_text_output()


def with_kafka_errors(function: Callable[Parameters, Result]) -> Callable[Parameters, Result]:
    """Print failures like Kafka's tool: on standard output, after "Error: "; a broker's with the exception's name."""

    @functools.wraps(function)
    def run(*args: Parameters.args, **values: Parameters.kwargs) -> Result:
        try:
            return function(*args, **values)
        except Failure as failure:
            if failure.framed:
                name = f"{exception_class(failure.code)}: " if isinstance(failure, Refused) else ""
                failure.message = f"Error: {name}{failure.message}"
                failure.stdout = is_text_output()
                failure.framed = False
            raise

    return run


class ProgressBar(ProgressLine):
    """The progress of a plan: a bar on a terminal, else a line whenever something has changed."""

    _last_line = ""

    def update(self, progress: PlanProgress) -> None:
        if self.is_terminal:
            self.show(render_batches.bar(progress, line_width()))
            return
        line = render_batches.progress(progress)
        if line != self._last_line:
            print_message(line)
        self._last_line = line
