"""Deadlines for whole exchanges over sockets.

The timeout of a socket restarts with each byte, so a peer that sends a byte a second would never time out. Here,
bytes that arrive extend a deadline only by the time that they would take on the slowest usable link.
"""

import math
import socket
import time
from collections.abc import Callable
from typing import Any

from kcli.system.blocking_calls import LONGEST_WAIT_S

PORTION_BYTES = 1 << 20
# The shortest wait for a response after which a job may fail, or a change may do less. A slow peer is not a dead one.
SILENCE_LIMIT_MS = 10_000
SLOWEST_BYTES_PER_S = 1000  # of one connection; a hundred may share a narrow link


class Deadline:
    """The time by which a network operation, such as a request and its response, must make progress.

    limit_s  the time after which it ends even if bytes still arrive
    """

    def __init__(
        self, timeout_s: float, clock: Callable[[], float] = time.monotonic, limit_s: float = math.inf
    ) -> None:
        self._clock = clock
        self._timeout_s = timeout_s
        self._end_s = clock() + timeout_s
        self._latest_end_s = clock() + limit_s

    def left_s(self) -> float:
        """Return the remaining seconds. Raises TimeoutError if the deadline has passed."""
        left_s = min(self._end_s, self._latest_end_s) - self._clock()
        if left_s <= 0:
            raise TimeoutError("the time is over")
        return left_s

    def has_passed(self) -> bool:
        return self._clock() >= min(self._end_s, self._latest_end_s)

    def postpone(self, seconds: float) -> None:
        """Extend the deadline by time that was not spent waiting for the peer."""
        self._end_s += seconds

    def renew(self, received_bytes: float = math.inf) -> None:
        """Extend the deadline for bytes that have arrived, at most to the whole timeout."""
        self._end_s = min(self._end_s + received_bytes / SLOWEST_BYTES_PER_S, self._clock() + self._timeout_s)


def in_seconds(seconds: float) -> str:
    """Format a duration for a message, rounded, e.g. "30 s" or "2.5 s"."""
    return f"{seconds:.0f} s" if seconds >= 9.95 else f"{seconds:.2g} s"


def send(connected: socket.socket, data: bytes, deadline: Deadline) -> None:
    """Send all of `data`. Raises TimeoutError, OSError."""
    remaining = memoryview(data)
    while remaining:
        remaining = remaining[call_until(deadline, connected, connected.send, remaining) :]


def receive(connected: socket.socket, size: int, deadline: Deadline) -> bytearray:
    """Read exactly `size` bytes. Memory grows with the data that arrives, not with the announced size.

    Raises TimeoutError, OSError; ConnectionError: the connection ended early.
    """
    received = bytearray()
    while len(received) < size:
        chunk = call_until(deadline, connected, connected.recv, min(size - len(received), PORTION_BYTES))
        if not chunk:
            raise ConnectionError("the connection was closed")
        received += chunk
        deadline.renew(len(chunk))
    return received


def call_until[Result](
    deadline: Deadline, connected: socket.socket, method: Callable[..., Result], *arguments: object
) -> Result:
    """Call a blocking method of a socket, so that both the deadline and Ctrl-C end it."""
    while True:
        connected.settimeout(min(deadline.left_s(), LONGEST_WAIT_S))
        try:
            return method(*arguments)
        except TimeoutError as error:
            if error.errno or deadline.has_passed():  # with an errno, the system has closed the connection
                raise


class LimitedSocket(socket.socket):
    """A socket whose reads fail after a deadline, for libraries that read from the socket themselves."""

    def __init__(self, opened: socket.socket, deadline: Deadline) -> None:
        """Take over the file descriptor of the socket `opened`, which cannot be used afterwards."""
        super().__init__(opened.family, opened.type, opened.proto, opened.detach())
        self.settimeout(deadline.left_s())
        self._deadline = deadline

    def recv_into(self, *arguments: Any) -> int:
        self.settimeout(self._deadline.left_s())
        return super().recv_into(*arguments)
