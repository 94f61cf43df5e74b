"""Notices on standard error, while records are written to standard output."""

import sys
from errno import EIO, EPIPE

import click

from kcli.client.pipeline.nonblocking_output import NonblockingOutput
from kcli.command_line.printing import fit_notice

STDERR = 2


def warn(text: str) -> None:
    try:
        sys.stdout.flush()
        click.echo(fit_notice(text), err=True)
    except OSError as error:
        # These errors mean that the terminal was closed.
        if error.errno not in (EIO, EPIPE):
            raise


class PendingNotices:
    """Notices that never block: what a stopped terminal does not accept is kept for later."""

    def __init__(self) -> None:
        self._out = NonblockingOutput(STDERR)
        self._pending = b""

    def warn(self, text: str) -> None:
        self._pending += f"{fit_notice(text)}\n".encode()
        self.write_pending(0)

    def write_pending(self, wait_ms: float) -> bool:
        """Returns whether a part is still pending."""
        try:
            self._pending = self._pending[self._out.write(memoryview(self._pending), wait_ms) :]
        except OSError:
            # Standard error is closed.
            self._pending = b""
        return bool(self._pending)
