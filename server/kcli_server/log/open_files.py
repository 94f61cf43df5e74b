"""The open segment files of a node: at most a given number; the least recently used one is closed first."""

from typing import Protocol

from kcli_server.ports import Disk, File

# One file for each segment in use. A node with more busy partitions keeps opening and closing files (~10 us each).
MAX_OPEN_FILES = 512


class FileOwner(Protocol):
    """An object, such as a log segment, whose file is kept in the cache of open files."""

    log_path: str

    def on_file_closed(self) -> None:
        """Called when the file is evicted: the owner may drop from memory what it can read again from disk."""
        ...


class OpenFiles:
    def __init__(self, disk: Disk, limit: int = MAX_OPEN_FILES) -> None:
        self.disk = disk
        self._limit = limit
        self._open: dict[FileOwner, File] = {}  # least recently used first

    def file(self, owner: FileOwner) -> File:
        """The owner's file, opened if needed. Raises OSError."""
        file = self._open.pop(owner, None)
        if file is None:
            while len(self._open) >= self._limit:
                oldest = next(iter(self._open))
                self._open.pop(oldest).close()
                oldest.on_file_closed()
            file = self.disk.open(owner.log_path)
        self._open[owner] = file
        return file

    def close(self, owner: FileOwner) -> None:
        file = self._open.pop(owner, None)
        if file is not None:
            file.close()

    def release(self, owner: FileOwner) -> File | None:
        """Remove a segment's file from the cache of open files without closing it; return the file, or None.

        The file is closed when its last reference is dropped.
        """
        return self._open.pop(owner, None)

    def __len__(self) -> int:
        return len(self._open)
