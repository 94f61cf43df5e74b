"""Reading, writing and waiting for standard input and output, which may be pipes, terminals, files or devices.

On macOS, kqueue rejects devices such as /dev/null, and misses the end of a file or a named pipe. Its poll is built on
kqueue. Only select works for all of them, as long as descriptors are below 1,024.
Source: vn_kqfilter, filt_vnode_common and poll_nocancel in Apple's kernel, XNU.

On Windows, select accepts only sockets, so threads do the waiting.
"""

import os
import select
import selectors
import stat
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from kcli.system.threaded_streams import ThreadedOutput

# The longest line that a terminal accepts without a line editor.
TERMINAL_LINE_BYTES = 1023 if sys.platform == "darwin" else 4095


class SelectableInput(NamedTuple):
    file: int  # for a selector
    request_chunk: Callable[[], None]  # call it before each wait for `file`, and after any prompt
    read_chunk: Callable[[], bytes]


def selector_for_input(selector: selectors.BaseSelector) -> selectors.BaseSelector:
    """Return a selector that can also watch standard input. It takes the place and the registrations of `selector`."""
    if sys.platform == "darwin" and not isinstance(selector, selectors.SelectSelector):
        replacement = selectors.SelectSelector()
        with selector:
            for key in selector.get_map().values():
                replacement.register(key.fileobj, key.events, key.data)
        return replacement
    return selector


if sys.platform == "win32":
    import atexit
    import threading

    from kcli.system import blocking_calls, threaded_streams, windows_api, windows_streams

    PIPE_BUF = threaded_streams.PORTION_BYTES
    is_terminal = windows_streams.is_terminal
    read = windows_streams.read
    write = windows_streams.write

    class OutputPoll:
        def __init__(self, file: int) -> None:
            self._file = file

        @property
        def is_closed(self) -> bool:
            return blocking_calls.in_thread(windows_api.is_closed_pipe)(self._file)

        def is_writable(self, wait_ms: float) -> bool:
            raise OSError("Windows cannot tell whether an output has room: use threaded_output")

    def threaded_output(file: int) -> ThreadedOutput | None:
        poll = OutputPoll(file)
        return threaded_streams.ThreadedOutput(file, windows_streams.write_in_this_thread, lambda: poll.is_closed)

    def selectable_input(file: int, chunk_bytes: int, *, reads_ahead: bool = True) -> SelectableInput:
        # A library that is loaded later may examine standard input, and would wait for the thread's read of a pipe.
        source = os.dup(file)
        is_console = is_terminal(file)
        if not is_console:
            with open(os.devnull, "rb") as nothing:
                os.dup2(nothing.fileno(), file)
        requests = threading.Semaphore(0)

        def read_source() -> bytes:
            # A console edits a line where the cursor is when the read starts, so the prompt must come first.
            if is_console or not reads_ahead:
                requests.acquire()
            return read(source, chunk_bytes)

        copy = threaded_streams.ThreadedInput(read_source)
        atexit.register(copy.close)  # like standard input, it stays open: a selector fails on a closed socket
        return SelectableInput(copy.file, requests.release, lambda: copy.read(chunk_bytes))

else:
    PIPE_BUF = select.PIPE_BUF
    is_terminal = os.isatty  # noqa: TID251
    read = os.read
    write = os.write

    class OutputPoll:
        """Checks whether an output has room, and whether it still has a reader."""

        def __init__(self, file: int) -> None:
            self._file = file
            self._poll = select.poll()
            self._poll.register(file, select.POLLOUT)  # macOS reports no hangup unless an event is requested

        @property
        def is_closed(self) -> bool:
            """Whether the reader has closed its end. For a named pipe on macOS, only the next write shows that."""
            return any(events & (select.POLLERR | select.POLLHUP) for _, events in self._poll.poll(0))

        def is_writable(self, wait_ms: float) -> bool:
            """Return whether a write would not block within `wait_ms`: there is room, or the reader has gone."""
            if sys.platform == "darwin":
                return bool(select.select([], [self._file], [], wait_ms / 1000)[1])
            return bool(self._poll.poll(wait_ms))

    def threaded_output(file: int) -> ThreadedOutput | None:
        """Return an output that writes in a thread; None if `OutputPoll` can tell when a write would block."""
        return None

    def selectable_input(file: int, chunk_bytes: int, *, reads_ahead: bool = True) -> SelectableInput:
        """Take over an input, so that a selector can watch it.

        reads_ahead  whether Windows may read chunks before they are requested
        """
        return SelectableInput(file, lambda: None, lambda: read(file, chunk_bytes))


def is_readable(file: int, wait_ms: float) -> bool:
    """Return whether the `file` of a SelectableInput has data, or has ended, within `wait_ms`."""
    return bool(select.select([file], [], [], wait_ms / 1000)[0])


def is_regular_file(file: int) -> bool:
    try:
        return stat.S_ISREG(os.fstat(file).st_mode)
    except OSError:  # it is closed
        return False


def reopen_terminal(file: int) -> int | None:
    """Reopen a terminal as non-blocking, without affecting the shell. Return None if it is none, or another user's."""
    if sys.platform != "win32" and is_terminal(file):
        with suppress(OSError):
            return os.open(os.ttyname(file), os.O_WRONLY | os.O_NONBLOCK | os.O_NOCTTY)
    return None
