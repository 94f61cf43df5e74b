"""Types for bytes in memory and in files, which are read and written without copies."""

from collections.abc import Callable
from typing import Protocol

Buffer = bytes | bytearray | memoryview


class Socket(Protocol):
    """A non-blocking socket."""

    def fileno(self) -> int: ...


class Stored(Protocol):
    """Bytes in a file that are read when they are sent, as one piece of a message."""

    def __len__(self) -> int: ...

    def read(self, start: int, size: int) -> Buffer:
        """Read bytes [start, start + size). Raises Rejected: the file no longer has them."""
        ...

    def send(self, socket: Socket, start: int, size: int) -> int | None:
        """Send as many bytes as the socket takes at once, without a copy, and return their number.

        None: they cannot be sent like this, and must be read. Raises Rejected, as `read`.
        """
        ...

    def start_loading(self, start: int, size: int, on_loaded: Callable[[], None]) -> bool:
        """Let a thread load bytes for which a read would wait.

        Returns False if there are none. Raises Rejected, as `read`.
        """
        ...


Piece = Buffer | Stored
