"""The run loop shared by the console consumers: read until a stop condition is met, then clean up."""

from abc import ABC, abstractmethod
from typing import Protocol

from kcli.client.pipeline.network import Network
from kcli.client.pipeline.nonblocking_output import CLOSED
from kcli.command_line import suggestions
from kcli.errors import FAILED, SUCCESS, Failure
from kcli.presentation import Presentation
from kcli.records.render import console as render


class UnprintableRecord(Failure):
    """The formatter cannot print a record. This ends the run, after the record count is printed."""


class RecordPrinter(Protocol):
    def close_output(self) -> None: ...


class ConsoleReader(ABC):
    printer: RecordPrinter

    def __init__(self, network: Network, presentation: Presentation) -> None:
        self._presentation = presentation
        self._network = network
        self._has_failed = False

    def run(self) -> int:
        """Read and print; return the exit code. Raises UnprintableRecord, Stopped."""
        code = SUCCESS
        try:
            self._read()
        except UnprintableRecord:
            raise
        except Failure as failure:
            self._has_failed = True
            self._on_failure(failure)
            code = FAILED
        except OSError as error:
            self.printer.close_output()
            if error.errno not in CLOSED:
                raise
        finally:
            code = self._close() or code
        return code

    @abstractmethod
    def _read(self) -> None: ...

    @abstractmethod
    def _close(self) -> int:
        """Flush the output, report the number of records, and return the exit code."""

    def _count_lines(self, count: int, *, is_explained: bool = False) -> list[str]:
        """Return Kafka's final record count line.

        For a short-form command at a terminal, report only if no records were read.

        is_explained  whether another line says why there are no records
        """
        if self._presentation.has_kafka_notices:
            return [render.summary(count)]
        return [] if count or is_explained or self._has_failed else ["No records were read."]

    def _on_failure(self, failure: Failure) -> None:
        self._warn(failure)

    def _report_timeout(self) -> None:
        """Report the expiry of --timeout-ms as an error, as Kafka's tools do.

        Some scripts look for that message.
        """
        if self._presentation.is_script:
            from kcli.command_line import script_failures

            self._network.notice(script_failures.consumer_timed_out())

    def _warn(self, failure: Failure) -> None:
        self._network.notice(suggestions.failure_text(failure))
