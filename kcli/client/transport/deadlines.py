"""Deadlines for whole exchanges over sockets.

The time-out of a socket restarts with each byte, so a peer that sends a byte a second would never time out.
"""

import socket
import time
from collections.abc import Callable
from typing import Any

PORTION_BYTES = 1 << 20


class Deadline:
    """The time by which an exchange must be complete."""

    def __init__(self, timeout_s: float, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock, self._end_s = clock, clock() + timeout_s

    def left_s(self) -> float:
        """The remaining seconds. Raises TimeoutError: there are none."""
        left_s = self._end_s - self._clock()
        if left_s <= 0:
            raise TimeoutError("the time is over")
        return left_s

    def postpone(self, seconds: float) -> None:
        """Do not count time in which the other side was not waited for."""
        self._end_s += seconds


def in_seconds(seconds: float) -> str:
    """A duration as text, e.g. "30 s" or "2.5 s", rounded for readers."""
    return f"{seconds:.0f} s" if seconds >= 9.95 else f"{seconds:.2g} s"


def send(connected: socket.socket, data: bytes, deadline: Deadline) -> None:
    """Send all of `data`. Raises TimeoutError, OSError."""
    remaining = memoryview(data)
    while remaining:
        connected.settimeout(deadline.left_s())
        remaining = remaining[connected.send(remaining) :]


def receive(connected: socket.socket, size: int, deadline: Deadline) -> bytearray:
    """Read exactly `size` bytes. Memory grows with the data that arrives, not with the announced size.

    Raises TimeoutError, OSError; ConnectionError: the connection ended early.
    """
    received = bytearray()
    while len(received) < size:
        connected.settimeout(deadline.left_s())
        portion = connected.recv(min(size - len(received), PORTION_BYTES))
        if not portion:
            raise ConnectionError("the connection was closed")
        received += portion
    return received


class LimitedSocket(socket.socket):
    """A connection that can only be read until a deadline: for libraries that read it themselves."""

    def __init__(self, opened: socket.socket, deadline: Deadline) -> None:
        """Take over the connection of `opened`, which cannot be used afterwards."""
        super().__init__(opened.family, opened.type, opened.proto, opened.detach())
        self.settimeout(deadline.left_s())
        self._deadline = deadline

    def recv_into(self, *arguments: Any) -> int:
        self.settimeout(self._deadline.left_s())
        return super().recv_into(*arguments)
