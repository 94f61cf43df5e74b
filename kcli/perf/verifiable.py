"""The base of the verifiable consumers: prints events as fast as stdout is read, and leaves the group at the end."""

from abc import ABC, abstractmethod
from collections.abc import Callable

from kcli.client.connection import Connection
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.nonblocking_output import CHECK_MS, CLOSED, open_output, write_rest
from kcli.client.pipeline.stop_signals import DeferredStop, Stopped, stop_on_signals
from kcli.clock import monotonic_ms, wall_clock_ms
from kcli.command_line import suggestions
from kcli.errors import FAILED, SUCCESS, Failure
from kcli.perf import render_verifiable as render
from kcli.printing import print_message

STDOUT = 1


class VerifiableRun(ABC):
    """A run of a verifiable consumer. Events are buffered, because the reader of standard output may be slow."""

    def __init__(self) -> None:
        self._shutdown_requested = False
        self._out = open_output(STDOUT)
        self._pending = bytearray()

    def run(self, connection: Connection) -> int:
        """Read until the limit, or a signal; return the exit code."""
        code = SUCCESS
        with stop_on_signals(), Network(connection, notice=print_message) as network:
            self.add_lines(render.event(wall_clock_ms(), "startup_complete"))
            self.finish()
            try:
                network.start()
                with DeferredStop(network.wake) as stop:
                    code = self.read_and_leave(connection, network, stop)
            except Stopped as stopped:  # it was deferred until the group was left
                code = stopped.exit_code
            except Failure as failure:  # no broker can be reached, or it rejects this client
                code = _report_failure(failure)
                self.add_lines(render.event(wall_clock_ms(), "shutdown_complete"))
            self._report_shutdown_request()
            self.finish()
        return code

    def read_and_leave(self, connection: Connection, network: Network, stop: DeferredStop) -> int:
        """Consume on a started network, and return the exit code. `finish` writes the last events."""
        code = SUCCESS
        try:
            self._read(connection, network, stop)
        except Stopped:  # `stop` raises it again at the end of its block
            self._report_shutdown_request()
        except OSError as error:
            if error.errno not in CLOSED:
                code = _report_failure(Failure(f"Cannot write: {error.strerror}"))
            self._pending.clear()
        except Failure as failure:
            code = _report_failure(failure)
        try:
            self._leave()
        except Failure as failure:
            code = code or _report_failure(failure)
        self.add_lines(render.event(wall_clock_ms(), "shutdown_complete"))
        return code

    @abstractmethod
    def _read(self, connection: Connection, network: Network, stop: DeferredStop) -> None:
        """Consume records until the run ends. Raises Stopped, Failure, OSError."""

    @abstractmethod
    def _leave(self) -> None:
        """Leave the group, if it was joined. Raises Failure."""

    def _report_shutdown_request(self) -> None:
        if not self._shutdown_requested:
            self._shutdown_requested = True
            self.add_lines(render.event(wall_clock_ms(), "shutdown_requested"))

    def add_lines(self, *lines: bytes) -> None:
        self._pending += b"".join(lines)

    def write_lines(self, stop: DeferredStop, keep_membership: Callable[[], None]) -> None:
        """Write all buffered events to stdout, calling `keep_membership` while it is blocked to stay in the group.

        Raises Stopped, Failure, OSError.
        """
        while self._pending:
            with memoryview(bytes(self._pending)) as text:
                written = self._out.write(text, CHECK_MS)
            del self._pending[:written]
            if self._pending:
                stop.check()
                keep_membership()

    def finish(self) -> int:
        """Write the buffered events while standard output is still being read; return the number of unwritten bytes."""
        try:
            del self._pending[: write_rest(self._out, bytes(self._pending), monotonic_ms)]
        except OSError:
            return len(self._pending)
        return len(self._pending)


def _report_failure(failure: Failure) -> int:
    print_message(suggestions.failure_text(failure))
    return FAILED
