"""A pseudo-terminal for tests: type keys, and wait for output."""

import contextlib
import io
import os
import pty

from tests.support.waiting import until

SECONDS = 60


class TerminalText(io.StringIO):
    """A standard stream in memory that a command regards as a terminal."""

    def isatty(self) -> bool:
        return True


class SlowUser(TerminalText):
    """A terminal stream that runs `meanwhile` before the user's reply is read."""

    def __init__(self, answer, meanwhile=lambda: None):
        super().__init__(answer)
        self._meanwhile = meanwhile

    def readline(self, size=-1):
        self._meanwhile()
        return super().readline(size)


class Terminal:
    """A pseudo-terminal whose output accumulates in `shown`."""

    def __init__(self) -> None:
        self.ours, self.theirs = pty.openpty()
        os.set_blocking(self.ours, False)
        self.shown = b""

    def close(self) -> None:
        if self.ours >= 0:
            os.close(self.ours)
        self.ours = -1

    def shows(self, text: bytes) -> None:
        until(lambda: text in self.look(), SECONDS, f"{text!r} on the screen")

    def look(self) -> bytes:
        with contextlib.suppress(BlockingIOError):
            self.shown += os.read(self.ours, 1 << 16)
        return self.shown

    def type(self, keys: bytes) -> None:
        def written() -> bool:
            nonlocal keys
            self.look()
            with contextlib.suppress(BlockingIOError):
                keys = keys[os.write(self.ours, keys[:1000]) :]
            return not keys

        until(written, SECONDS, "what is typed to be taken")
