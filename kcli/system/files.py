"""Replacing, removing, syncing and reading files.

Windows cannot replace or remove a file that is open, or rename a directory that contains one. The commands rename no
directory, and close a file before they rename it. Source: Microsoft's documentation of FILE_RENAME_INFORMATION.
"""

import os
import sys
import time
from collections.abc import Callable

IN_USE_TIMEOUT_S = 2.0  # how long another kcli or a virus scanner may keep a file open
RETRY_S = 0.01


def when_not_in_use[Result](operation: Callable[[], Result]) -> Result:
    """Run an operation on a file. On Windows, retry it while another process uses the file. Raises OSError."""
    if sys.platform == "win32":
        deadline_s = time.monotonic() + IN_USE_TIMEOUT_S
        while time.monotonic() < deadline_s:
            try:
                return operation()
            except PermissionError:
                time.sleep(RETRY_S)
    return operation()


def replace(source: str, target: str) -> None:
    when_not_in_use(lambda: os.replace(source, target))


def remove(path: str) -> None:
    when_not_in_use(lambda: os.remove(path))


def sync_directory(directory: str) -> None:
    """Write a directory's entries to disk. Python cannot do that on Windows. Raises OSError."""
    if sys.platform != "win32":
        descriptor = os.open(directory, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


if sys.platform == "win32":
    READ_BYTES = os.O_RDONLY | os.O_BINARY  # the flags of os.open

    def read_at(descriptor: int, size: int, position: int, /) -> bytes:
        """Like os.pread, but only one thread may use the descriptor."""
        os.lseek(descriptor, position, os.SEEK_SET)
        return os.read(descriptor, size)

else:
    READ_BYTES = os.O_RDONLY
    read_at = os.pread
