"""What the console consumers share: reading until there is a reason to stop, and cleaning up."""

from abc import ABC, abstractmethod
from typing import Protocol

from kcli.client.pipeline.network import Network
from kcli.client.pipeline.nonblocking_output import CLOSED
from kcli.command_line import suggestions
from kcli.errors import FAILED, SUCCESS, Failure


class UnprintableRecord(Failure):
    """A record that the formatter cannot print: it ends the run, after the number of records was printed."""


class RecordPrinter(Protocol):
    def close_output(self) -> None: ...


class ConsoleReader(ABC):
    printer: RecordPrinter

    def __init__(self, network: Network) -> None:
        self._network = network

    def run(self) -> int:
        """Read and print; return the exit code. Raises UnprintableRecord, Stopped."""
        code = SUCCESS
        try:
            self._read()
        except UnprintableRecord:
            raise
        except Failure as failure:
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
        """Write what has been printed, and report the number of records; return the exit code."""

    def _on_failure(self, failure: Failure) -> None:
        self._warn(failure)

    def _warn(self, failure: Failure) -> None:
        self._network.notice(suggestions.failure_text(failure))
