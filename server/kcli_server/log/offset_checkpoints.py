"""The offset checkpoints of a log directory. They are written synchronously only where later changes rely on them.

Usually no change does: the old offsets are still valid, and only make the next start take longer. Then another thread
syncs the files, because a sync may take long on a disk that is busy with records, and the event loop must not wait. If
a file is written synchronously meanwhile, the thread's version is dropped.
"""

import logging
from collections.abc import Callable, Mapping
from typing import NamedTuple

from kcli_server.log import checkpoint_formats
from kcli_server.log.checkpoint_formats import PartitionName
from kcli_server.log.file_names import NEW
from kcli_server.log.sync import SyncJob, write_whole
from kcli_server.ports import Disk

log = logging.getLogger(__name__)


class CheckpointedOffsets(NamedTuple):
    """The offsets in a directory's checkpoints, by topic and partition."""

    recovery_points: dict[PartitionName, int]
    log_starts: dict[PartitionName, int]
    hws: dict[PartitionName, int]


class OffsetCheckpoints:
    def __init__(self, disk: Disk, directory: str) -> None:
        self._disk, self._directory = disk, directory
        self._last_written: dict[str, bytes] = {}
        self._writes = 0
        self._job: SyncJob | None = None
        self._after_job: list[Callable[[], None]] = []

    def read(self, name: str) -> dict[PartitionName, int]:
        """Read a checkpoint file. Return {} if it is missing or corrupt; `has` tells that from an empty file."""
        path = f"{self._directory}/{name}"
        try:
            data = self._disk.read(path)
            offsets = checkpoint_formats.parse_offsets(data)
        except FileNotFoundError:
            return {}
        except ValueError as error:
            log.warning("Ignoring %s: %s", path, error)
            return {}
        self._last_written[name] = data
        return offsets

    def has(self, name: str) -> bool:
        """Return whether this object has successfully read or written the checkpoint file `name`."""
        return name in self._last_written

    def read_all(self) -> CheckpointedOffsets:
        return CheckpointedOffsets(
            *map(
                self.read,
                (checkpoint_formats.RECOVERY_POINTS, checkpoint_formats.LOG_STARTS, checkpoint_formats.HIGH_WATERMARKS),
            )
        )

    def write(self, files: Mapping[str, bytes]) -> None:
        """Durably write the checkpoint files (name -> contents) that have changed. Raises OSError."""
        self._writes += 1
        for name, data in self._changed(files).items():
            self._disk.replace(f"{self._directory}/{name}", data)
            self._last_written[name] = data

    def write_later(self, files: Mapping[str, bytes], on_done: Callable[[OSError | None], None]) -> SyncJob | None:
        """Write the changed checkpoint files under temporary names, and return a job that syncs and renames them.

        The job then calls `on_done`. Returns None if nothing changed, or if a job is already running.

        Raises OSError.
        """
        changed, before = self._changed(files), self._writes
        if not changed or self._job is not None:
            return None
        paths = {name: f"{self._directory}/{name}" for name in changed}
        for name, data in changed.items():
            write_whole(self._disk, paths[name] + NEW, data)

        def finished(error: OSError | None) -> None:
            self._job = None
            try:
                if error is None and before == self._writes:
                    for name, data in changed.items():
                        self._disk.rename(paths[name] + NEW, paths[name])
                        self._last_written[name] = data
            except OSError as failed:
                error = failed
            on_done(error)
            while self._after_job and self._job is None:
                self._after_job.pop(0)()

        self._job = SyncJob(self._disk, [path + NEW for path in paths.values()], [], finished)
        return self._job

    def when_written(self, on_written: Callable[[], None]) -> None:
        """Call `on_written` as soon as no job of `write_later` is unfinished."""
        if self._job is None:
            on_written()
        else:
            self._after_job.append(on_written)

    def _changed(self, files: Mapping[str, bytes]) -> dict[str, bytes]:
        return {name: data for name, data in files.items() if self._last_written.get(name) != data}
