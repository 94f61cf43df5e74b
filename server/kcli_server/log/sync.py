"""Files of a log that were written but not synced yet, and the jobs that sync them.

A sync may take seconds, so it is a job that another thread can run: `run` touches only the disk, `finish` belongs to
the thread of the log. A growing segment is synced in pieces. If all of it were synced at the roll, the disk would be
busy for seconds, and writers and the metadata quorum would wait.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence

from kcli_server.background.steps import Step, wait_for_thread
from kcli_server.ports import Disk, Workers

PIECE_BYTES = 4 << 20
FILES_ONE_BY_ONE = 100  # for more files, the whole volume is synced: that takes a fraction of the time


class SyncJob:
    """A job that fsyncs files and directories. `run` may be called in any thread, `finish` only in the log's thread."""

    def __init__(
        self, disk: Disk, paths: list[str], directories: list[str], on_done: Callable[[OSError | None], None]
    ) -> None:
        self._disk = disk
        self._paths = paths
        self._directories = directories
        self._done = on_done
        self._error: OSError | None = None

    def run(self) -> None:
        try:
            sync_all(self._disk, self._paths, self._directories)
        except OSError as error:
            self._error = error

    def finish(self) -> None:
        self._done(self._error)


def sync_in_thread(workers: Workers, disk: Disk, paths: list[str]) -> Iterator[Step]:
    """Wait until a thread has synced these files. Raises OSError."""
    errors: list[OSError | None] = []
    yield from wait_for_thread(workers, SyncJob(disk, paths, [], errors.append))
    if errors[0] is not None:
        raise errors[0]


class UnsyncedFiles:
    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._parent = directory.rpartition("/")[0]
        # Pairs of an offset and the paths to sync before everything below it is durable.
        self._files_by_offset: list[tuple[int, list[str]]] = []
        self._other_files: list[str] = []
        self.next_sync_size = PIECE_BYTES  # once the active segment has this size, `add_grown_segment` is due
        self._directory_changed = False  # whether the directory's entries changed
        self._is_new_directory = False  # whether the directory itself is new
        self._first_name_at_risk = False  # whether a crash may lose the name of the first segment
        self._running = False
        self._generation = 0

    def new_directory(self, path: str) -> None:
        """Record that the log's new directory and its first file, `path`, have not been synced yet."""
        self._is_new_directory = self._first_name_at_risk = True
        self.add(path)

    def recovered(self, paths: Iterable[str], end_offset: int | None) -> None:
        """Mark the files that crash recovery wrote or accepted as still needing an fsync.

        `end_offset` is the end of the closed segments, or None if there are none.
        """
        self._first_name_at_risk = True  # the log may have been fully truncated
        if end_offset is None:
            self._other_files += paths
            self._directory_changed = True
        else:
            self.add_due(end_offset, paths)

    def add(self, path: str) -> None:
        """Add a file whose directory entry and content may both be unsynced."""
        self._other_files.append(path)
        self._directory_changed = True
        self.next_sync_size = PIECE_BYTES

    def add_grown_segment(self, path: str, size: int, last_offset: int) -> None:
        """Schedule a background fsync of the active segment, which has grown to `size` bytes.

        The recovery point then advances only to `last_offset`, not to the LEO: if the segment rolled at once, its
        indexes would have to be synced before the recovery point could reach the LEO.
        """
        self.add_due(last_offset, [path])
        self.next_sync_size = size + PIECE_BYTES

    def add_due(self, end_offset: int, paths: Iterable[str]) -> None:
        """Schedule `paths` for the next sync job. Once they are synced, the log is durable below `end_offset`."""
        self._files_by_offset.append((end_offset, [*self._other_files, *paths]))
        self._other_files = []
        self._directory_changed = True

    @property
    def paths(self) -> list[str]:
        """Every unsynced file."""
        return [*self._other_files, *(path for _, files in self._files_by_offset for path in files)]

    @property
    def directories(self) -> list[str]:
        """Return the directories to fsync: the log's directory, and its parent if the log's directory is new."""
        return [self._directory, self._parent] if self._is_new_directory else [self._directory]

    def sync_first_segment_name(self, disk: Disk) -> None:
        """Make the directory entry of a log's first segment durable before a second segment is created. Raises OSError.

        A crash that lost the first segment but not the second would leave a log that seems to begin at the second.
        """
        if self._first_name_at_risk:
            disk.sync_dir(self._directory)
            self._first_name_at_risk = False

    @property
    def is_due(self) -> bool:
        """Whether any files are scheduled for a sync job."""
        return bool(self._files_by_offset)

    def __bool__(self) -> bool:
        return bool(self._files_by_offset or self._other_files or self._directory_changed)

    def sync_now(self, disk: Disk, more: Iterable[str]) -> None:
        """Fsync all unsynced files of the log and the paths in `more`, in the calling thread. Raises OSError."""
        sync_all(disk, [*self.paths, *more], self.directories if self._directory_changed else [])
        self.mark_synced()

    def discard_offsets(self) -> None:
        """After a truncation, forget which offsets the pending syncs would make durable.

        The files remain unsynced, and a sync that is already running no longer advances the recovery point.
        """
        self._other_files, self._files_by_offset = self.paths, []
        self._generation += 1

    def mark_synced(self) -> None:
        """Record that everything was synced."""
        self._files_by_offset, self._other_files = [], []
        self._directory_changed = self._is_new_directory = self._first_name_at_risk = False
        self._generation += 1

    def job(self, disk: Disk, on_done: Callable[[int, OSError | None], None]) -> SyncJob | None:
        """Return a job that syncs the files that are due, or None if none are due or a job is running.

        Afterwards, `on_done` is called with the offset below which everything is durable, and the error, if any.
        """
        if self._running or not self._files_by_offset:
            return None
        due, generation, new, insecure = (
            list(self._files_by_offset),
            self._generation,
            self._is_new_directory,
            self._first_name_at_risk,
        )
        paths = [path for _, files in due for path in files]

        def finished(error: OSError | None) -> None:
            self._running = False
            if error is None and generation == self._generation:
                del self._files_by_offset[: len(due)]
                self._is_new_directory = self._is_new_directory and not new
                self._first_name_at_risk = self._first_name_at_risk and not insecure
            # In a later generation all of this was synced, perhaps truncated since: that proves nothing about offsets.
            on_done(max(offset for offset, _ in due) if generation == self._generation else -1, error)

        self._running = True
        return SyncJob(disk, paths, self.directories, finished)


def write_whole(disk: Disk, path: str, data: bytes) -> None:
    """Replace the content of a file, without a sync: a crash may corrupt the file."""
    file = disk.open(path, create=True)
    try:
        file.pwritev([data], 0)
        if file.size() > len(data):  # not first to 0: ext4 writes such a file out when it is closed
            file.truncate(len(data))
    finally:
        file.close()


def sync_all(disk: Disk, paths: Iterable[str], directories: Iterable[str]) -> None:
    """Sync files, then the directories that contain them. Missing files are skipped."""
    for path in dict.fromkeys(paths):
        try:
            file = disk.open(path)
        except FileNotFoundError:
            continue
        try:
            file.sync()
        finally:
            file.close()
    for directory in directories:
        disk.sync_dir(directory)


def sync_files(disk: Disk, paths: Sequence[str]) -> None:
    """Sync files that are on one volume: one by one, or the whole volume if there are many."""
    if len(paths) > FILES_ONE_BY_ONE:
        disk.sync_volume(paths[0].rpartition("/")[0])
    else:
        sync_all(disk, paths, [])
