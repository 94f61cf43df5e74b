"""Truncation of a log: readers see the new end at once, then the files are cut step by step.

Each step waits until the previous step is durable, so that a crash leaves a shorter log, never a gap. The syncs run in
a thread, and restoring the producer state lets other work run in between. Nothing may be appended meanwhile. If the log
is needed earlier, all remaining steps are done at once.
"""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, suppress
from typing import NamedTuple, Protocol

from kcli_server.log import file_names, producer_snapshots, producer_state_replay
from kcli_server.log.leader_epoch_checkpoint import LeaderEpochCheckpoint
from kcli_server.log.log_owner import StorageFailed
from kcli_server.log.log_segment import LogSegment
from kcli_server.log.log_segments import LogSegments
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.producer_state_manager import ProducerStateManager
from kcli_server.log.sync import SyncJob, UnsyncedFiles, sync_all
from kcli_server.ports import ThreadJob


class FilesToSync(NamedTuple):
    """The files and directories to sync before the next truncation step.

    If empty, the step only lets other work run.
    """

    paths: list[str]
    directories: list[str]


NOTHING_TO_SYNC = FilesToSync([], [])
COPY_CHUNK_BYTES = 4 << 20


class LogToTruncate(Protocol):
    """The interface of a log that a truncation needs.

    leo          the new log end offset
    truncation   the truncation in progress
    """

    path: str
    files: OpenFiles
    failed: bool
    truncation: Truncation | None
    segments: LogSegments
    leo: int
    recovery_point: int
    producers: ProducerStateManager
    unsynced: UnsyncedFiles
    epochs_file: LeaderEpochCheckpoint

    def run_in_thread(self, job: ThreadJob) -> None: ...

    def fence_on_error(self) -> AbstractContextManager[None]: ...

    def mark_deleted(self, segment: LogSegment) -> None: ...

    def notify_change(self) -> None: ...


class Truncation:
    def __init__(self, log: LogToTruncate, steps: Iterator[FilesToSync]) -> None:
        self._log = log
        self._steps = steps
        self._files_to_sync = NOTHING_TO_SYNC
        self._callbacks: list[Callable[[], None]] = []

    def on_finished(self, do: Callable[[], None]) -> None:
        """Register `do` to be called when the truncation completes.

        It is not called if the log fails or is closed first.
        """
        self._callbacks.append(do)

    def run_next_step(self) -> None:
        """Continue until the truncation ends or has to wait for a sync. Raises StorageFailed."""
        log = self._log
        with log.fence_on_error():
            awaited = next(self._steps, None)
        if awaited is None:
            self._end()
        else:
            self._files_to_sync = awaited
            log.run_in_thread(SyncJob(log.files.disk, *awaited, self._on_synced))

    def _on_synced(self, error: OSError | None) -> None:
        log = self._log
        if log.failed or log.truncation is not self:
            return  # its directory may be renamed already; or `finish` was faster
        with suppress(StorageFailed):  # reported to the owner
            with log.fence_on_error():
                if error is not None:
                    raise error
            self.run_next_step()

    def finish(self) -> None:
        """Finish the log truncation synchronously, including its fsyncs. Raises OSError."""
        sync_all(self._log.files.disk, *self._files_to_sync)
        for awaited in self._steps:
            sync_all(self._log.files.disk, *awaited)
        self._end()

    def _end(self) -> None:
        self._log.truncation = None
        for do in self._callbacks:
            do()


def truncate_in_steps(log: LogToTruncate, removed: list[LogSegment]) -> Iterator[FilesToSync]:
    """Yield the steps that cut the last segment at the new LEO.

    `removed` are the later segments, already out of the log.
    """
    disk = log.files.disk
    active = log.segments.active
    yield from _delete_segments(log, removed)
    if active.written < active.sent_up_to:
        yield from _copy_segment(log, active)
    else:
        active.truncate()
    yield FilesToSync([active.log_path], [])  # else old batches could follow those that are written here next
    producer_snapshots.drop(disk, log.path, log.leo + 1)
    first = log.segments[0].base
    producers = ProducerStateManager()
    producers.loaded_write_ms = disk.modified_ms(active.log_path)
    snapshots = [offset for offset in producer_snapshots.offsets(disk, log.path) if offset >= first]
    start = producer_snapshots.load(disk, log.path, snapshots, log.leo, producers) or 0
    for _ in producer_state_replay.restore_recent_batches(log.segments, producers, start):
        yield NOTHING_TO_SYNC
    for _ in producer_state_replay.replay_in_steps(log.segments, producers, start, log.leo):
        yield NOTHING_TO_SYNC
    log.producers = producers
    log.notify_change()  # of the last stable offset
    yield from _sync_end(log)


def _copy_segment(log: LogToTruncate, segment: LogSegment) -> Iterator[FilesToSync]:
    """Replace a segment's file by a copy that ends with its last batch.

    Sockets hold pages of the old file: if it were cut in place, they would send zeros, and then other batches.
    """
    disk = log.files.disk
    path = segment.log_path + file_names.CLEANED  # removed after a crash
    copy = disk.open(path, create=True)
    try:
        copy.truncate(0)
        for at in range(0, segment.written, COPY_CHUNK_BYTES):
            copy.pwritev([segment.file().pread(min(COPY_CHUNK_BYTES, segment.written - at), at)], at)
            yield NOTHING_TO_SYNC
    finally:
        copy.close()
    yield FilesToSync([path], [log.path])
    segment.close()
    disk.rename(path, segment.log_path)
    segment.sent_up_to = 0
    yield FilesToSync([], [log.path])


def restart_in_steps(log: LogToTruncate, removed: list[LogSegment]) -> Iterator[FilesToSync]:
    """Yield the steps that reset the log to one empty segment."""
    yield from _delete_segments(log, removed)
    log.segments.active.create_files(new=False)
    producer_snapshots.drop(log.files.disk, log.path, 0)
    log.producers = ProducerStateManager()
    yield from _sync_end(log)


def _delete_segments(log: LogToTruncate, removed: list[LogSegment]) -> Iterator[FilesToSync]:
    """Rename the files of segments; they are deleted after file.delete.delay.ms."""
    for segment in reversed(removed):
        log.mark_deleted(segment)
        # From the end: if a crash brought back one segment and not the next, the log would have a gap.
        yield FilesToSync([], [log.path])


def _sync_end(log: LogToTruncate) -> Iterator[FilesToSync]:
    """Sync the remaining files of the truncated log, and move the recovery point to the new LEO."""
    log.unsynced.add(log.segments.active.log_path)
    epochs = log.epochs_file.write_unsynced(log.leo)
    yield FilesToSync([*log.unsynced.paths, *epochs], log.unsynced.directories)
    log.epochs_file.publish(log.leo, log.unsynced)
    yield FilesToSync([], [log.path])
    log.unsynced.mark_synced()
    log.recovery_point = log.leo
