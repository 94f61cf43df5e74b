"""Deletes a log's oldest segments for retention, each only after the previous deletion is durable.

The order matters: if a crash brought back one segment and not the next, the log would have a gap. A sync takes a while,
so it runs in a thread. Until it finishes, readers still find the segment, whose file is already renamed as deleted: the
log start offset must not move back after a crash.
"""

from contextlib import AbstractContextManager, suppress
from typing import Protocol

from kcli_server.log import file_names, retention
from kcli_server.log.delayed_deletion import DelayedDeletions
from kcli_server.log.log_owner import StorageFailed
from kcli_server.log.log_segment import LogSegment
from kcli_server.log.log_segments import LogSegments
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.sync import SyncJob, UnsyncedFiles
from kcli_server.model.log_configs import LogConfig
from kcli_server.ports import ThreadJob


class DeletableLog(Protocol):
    """The interface of a log that retention needs.

    deletion              the segment deletion in progress
    retention_continues   whether retention continues at the next tick, as some old segments are not synced yet
    """

    path: str
    files: OpenFiles
    failed: bool
    deletion: SegmentDeletion | None
    retention_continues: bool
    segments: LogSegments
    leo: int
    hw: int
    log_start_offset: int
    recovery_point: int
    unsynced: UnsyncedFiles
    deletions: DelayedDeletions

    @property
    def configs(self) -> LogConfig: ...

    def run_in_thread(self, job: ThreadJob) -> None: ...

    def fence_on_error(self) -> AbstractContextManager[None]: ...

    def drop_oldest(self) -> None: ...

    def finish_swap(self) -> bool:
        """Finish a pending swap of compacted segments now; return whether there was one in progress."""
        ...

    def roll(self, timestamp_ms: int) -> None: ...

    def flush(self) -> None: ...

    def sync_job(self) -> SyncJob | None: ...


def delete_old_segments(log: DeletableLog, timestamp_ms: int) -> None:
    """Start deleting the expired segments that lie entirely below the log's recovery point. Raises StorageFailed."""
    while count := _deletable(log, timestamp_ms):
        if not log.finish_swap():
            break
    if not count:
        return
    if count == len(log.segments):
        log.roll(timestamp_ms)
    # The producer state from the deleted segments must be in a durable snapshot.
    while log.recovery_point < log.segments[count].base and (job := log.sync_job()) is not None:
        log.run_in_thread(job)
    if log.recovery_point < log.segments[count].base and not log.unsynced.is_due:
        log.flush()
    durable = sum(log.segments[at + 1].base <= log.recovery_point for at in range(count))
    log.retention_continues = durable < count
    segments = list(log.segments)[:durable]
    if any(segment.stem + file_names.LOG + file_names.DELETED in log.deletions for segment in segments):
        # Files with this name, from before the log was fully truncated, are not deleted yet.
        log.retention_continues = True
    elif segments and log.deletion is None:
        log.deletion = SegmentDeletion(log, segments)
        log.deletion.run_next_step()


def _deletable(log: DeletableLog, timestamp_ms: int) -> int:
    return retention.deletable(
        log.segments,
        log.configs,
        leo=log.leo,
        hw=log.hw,
        log_start=log.log_start_offset,
        timestamp_ms=timestamp_ms,
        modified_ms=lambda segment: log.files.disk.modified_ms(segment.log_path),
    )


class SegmentDeletion:
    def __init__(self, log: DeletableLog, segments: list[LogSegment]) -> None:
        """Prepare to delete `segments`, the oldest segments of `log`. At least one segment must remain."""
        self._log, self._segments = log, segments
        self._is_syncing = self._is_running = False

    def run_next_step(self) -> None:
        """Rename the next segment's file as deleted, and start a sync of the directory. Raises StorageFailed."""
        log, self._is_running = self._log, True
        while self._segments and not self._is_syncing:
            with log.fence_on_error():
                self._segments[0].rename_log(file_names.DELETED)
            self._is_syncing = True
            log.run_in_thread(SyncJob(log.files.disk, [], [log.path], self._on_synced))
        self._is_running = False
        if not self._segments:
            log.deletion = None

    def _on_synced(self, error: OSError | None) -> None:
        log = self._log
        if log.failed or log.deletion is not self:
            return  # its directory may be renamed already; or `finish` was faster
        with suppress(StorageFailed):  # reported to the owner
            with log.fence_on_error():
                if error is not None:
                    raise error
                self._remove_segment()
            if not self._is_running:  # else the sync ran at once, and `run_next_step` continues
                self.run_next_step()

    def _remove_segment(self) -> None:
        """Rename the segment's indexes and snapshot as deleted, and remove the segment from the log.

        The log file is renamed first: without the indexes, its aborted transactions would be read.
        """
        self._is_syncing = False
        segment, disk = self._segments.pop(0), self._log.files.disk
        segment.rename_indexes(file_names.DELETED)
        snapshot = segment.stem + file_names.SNAPSHOT
        if disk.exists(snapshot):
            disk.rename(snapshot, snapshot + file_names.DELETED)
        self._log.drop_oldest()

    def finish(self) -> None:
        """Finish deleting the current segment now, and skip the rest. Raises OSError."""
        if self._is_syncing:
            self._log.files.disk.sync_dir(self._log.path)
            self._remove_segment()
        self._log.deletion = None
