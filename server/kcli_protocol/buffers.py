"""Types for bytes in memory and in files, which are read and written without copies."""

from collections.abc import Callable
from typing import Protocol

Buffer = bytes | bytearray | memoryview


class Socket(Protocol):
    """A non-blocking socket."""

    def fileno(self) -> int: ...


class Stored(Protocol):
    """A byte range of a file that is part of an outgoing message, and is read only when it is sent."""

    def __len__(self) -> int: ...

    def read(self, start: int, size: int) -> Buffer:
        """Read bytes [start, start + size). Raises Rejected if the file no longer has that range."""
        ...

    def send(self, socket: Socket, start: int, size: int) -> int | None:
        """Send as many bytes as the socket accepts at once, without copying, and return the count.

        Return None if zero-copy sending is not possible, so that the caller must use `read`. Raises Rejected like
        `read`.
        """
        ...

    def start_loading(self, start: int, size: int, on_loaded: Callable[[], None]) -> bool:
        """Start loading a byte range in a background thread if reading it would block.

        Return False if nothing needs loading. Raises Rejected like `read`.
        """
        ...


Piece = Buffer | Stored
