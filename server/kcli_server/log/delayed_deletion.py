"""Files and directories that were renamed for deletion, and are deleted after a delay.

Deleting a file of a gigabyte takes a while, so that is a job for another thread.
"""

from collections.abc import Callable, Iterable

from kcli_server.ports import Disk


class DelayedDeletions:
    def __init__(self) -> None:
        self._waiting: list[tuple[int | None, str]] = []  # (when, path); None: the delay has not begun
        self._being_deleted: set[str] = set()  # files that are being deleted

    def __bool__(self) -> bool:
        return bool(self._waiting)

    def add(self, path: str) -> None:
        self._waiting.append((None, path))

    def due(self, now_ms: int, delay_ms: int) -> list[str]:
        """Return the paths whose deletion has been pending for `delay_ms`, and take them off the waiting list.

        The wait is counted from the first call after a path was added.
        """
        timed = [(now_ms + delay_ms if when is None else when, path) for when, path in self._waiting]
        self._waiting = [(when, path) for when, path in timed if when > now_ms]
        due = [path for when, path in timed if when <= now_ms]
        self._being_deleted.update(due)
        return due

    def mark_deleted(self, paths: Iterable[str]) -> None:
        """Record that these files were deleted."""
        self._being_deleted.difference_update(paths)

    def __contains__(self, path: object) -> bool:
        """Whether a file with this path is still to be deleted. Until then, the path must not be reused."""
        return path in self._being_deleted or any(path == waiting for _, waiting in self._waiting)


class DeleteFiles:
    """The job that deletes files and directories; missing ones are skipped."""

    def __init__(self, disk: Disk, paths: list[str], on_done: Callable[[OSError | None], None]) -> None:
        self._disk, self._paths, self._done = disk, paths, on_done
        self._error: OSError | None = None

    def run(self) -> None:
        try:
            for path in self._paths:
                if self._disk.is_dir(path):
                    self._disk.remove_tree(path)
                elif self._disk.exists(path):
                    self._disk.remove(path)
        except OSError as error:
            self._error = error

    def finish(self) -> None:
        self._done(self._error)
