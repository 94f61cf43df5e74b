"""A pseudo-terminal for tests: type keys, and wait for output."""

import contextlib
import errno
import io
import os
import pty
import sys
import termios
import threading
import tty

from tests.support.waiting import until

SECONDS = 60
READ_INTERVAL_S = 0.01
# Runs the command that follows in a new session, whose controlling terminal is its standard input.
IN_TERMINAL_SESSION = (
    sys.executable,
    "-Sc",
    "import fcntl, os, sys, termios; os.setsid(); fcntl.ioctl(0, termios.TIOCSCTTY); "
    "os.execvp(sys.argv[1], sys.argv[1:])",
)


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
    """A pseudo-terminal whose output accumulates in `shown`.

    A thread keeps reading it. On macOS a terminal holds little output, and a session cannot end while some is unread.
    """

    def __init__(self) -> None:
        self.ours, self.theirs = pty.openpty()
        os.set_blocking(self.ours, False)
        self.shown = self._unseen = b""
        self._lock, self._is_closed = threading.RLock(), threading.Event()
        self._reader = threading.Thread(target=self._keep_reading, daemon=True)
        self._reader.start()

    def close(self) -> None:
        self._is_closed.set()
        self._reader.join()
        if self.ours >= 0:
            os.close(self.ours)
        self.ours = -1

    def shows(self, text: bytes) -> None:
        until(lambda: text in self.look(), SECONDS, f"{text!r} on the screen")

    def look(self) -> bytes:
        with self._lock:
            self._read()
            self.shown += self._unseen
            self._unseen = b""
        return self.shown

    def attributes(self) -> list:
        """Return the terminal's modes, without the flag that macOS sets by itself on a return to line mode."""
        attributes = termios.tcgetattr(self.theirs)
        attributes[tty.LFLAG] &= ~termios.PENDIN
        return attributes

    def type(self, keys: bytes) -> None:
        def written() -> bool:
            nonlocal keys
            self.look()
            with contextlib.suppress(BlockingIOError):
                keys = keys[os.write(self.ours, keys[:1000]) :]
            return not keys

        until(written, SECONDS, "what is typed to be taken")

    def _keep_reading(self) -> None:
        while not self._is_closed.wait(READ_INTERVAL_S):
            self._read()

    def _read(self) -> None:
        with self._lock:
            try:
                self._unseen += os.read(self.ours, 1 << 16)
            except OSError as error:
                if error.errno not in (errno.EAGAIN, errno.EIO):  # Linux gives EIO if the other end is closed
                    raise


class Keyboard(TerminalText):
    """A terminal that replaces standard input, and on which the user has typed `reply`."""

    def __init__(self, reply, monkeypatch):
        super().__init__(reply)
        monkeypatch.setattr("sys.stdin", self)
