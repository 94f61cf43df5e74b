"""The lowest layer of a log: it writes staged batches to the active segment, rolls segments and syncs them.

`write` writes everything staged with one vectored write. A roll writes the indexes, the producer snapshot and the
leader epochs of the old segment; `sync_job` makes them durable, and only then does the recovery point move. A compacted
log is synced before the next segment begins: gaps are allowed there, so a lost tail would not be noticed.

After a failed write or sync the log is fenced: memory and disk may differ, so every request gets KAFKA_STORAGE_ERROR
until the log is opened again.
Source: KAFKA-10778 (fencing).
"""

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from typing import NoReturn
from uuid import UUID

from kcli_protocol.buffers import Buffer
from kcli_protocol.ids import METADATA_TOPIC
from kcli_server.log import file_names, log_loader, producer_snapshots
from kcli_server.log import partition_metadata_file as topic_id_file
from kcli_server.log.batch_scan import MAX_RELATIVE_OFFSET
from kcli_server.log.delayed_deletion import DelayedDeletions
from kcli_server.log.leader_epoch_checkpoint import LeaderEpochCheckpoint
from kcli_server.log.log_owner import LogContext, StorageFailed
from kcli_server.log.log_reader import LogReader
from kcli_server.log.log_segment import LogSegment, SegmentLimits
from kcli_server.log.sync import SyncJob, UnsyncedFiles
from kcli_server.log.uncached_reads import LoadIntoCache, UncachedPart
from kcli_server.model.log_configs import LogConfig
from kcli_server.ports import QUORUM, READS, SYNCS, ThreadJob

log = logging.getLogger(f"{__package__}.partition_log")  # one logger for all layers of a log


class SegmentedLog:
    __slots__ = (
        "_active",
        "_changed",
        "_configs",
        "_disk",
        "_flushed_ms",
        "_is_save_scheduled",
        "_jitter",
        "_pending",
        "_reader",
        "_room",
        "_written",
        "deletions",
        "epochs",
        "epochs_file",
        "failed",
        "files",
        "has_directory",
        "hw",
        "leo",
        "log_start_offset",
        "on_change",
        "owner",
        "partition",
        "path",
        "producers",
        "recovery_point",
        "segments",
        "topic",
        "topic_id",
        "unsynced",
    )

    def __init__(
        self,
        context: LogContext[SegmentedLog],
        path: str,
        config: LogConfig,
        loaded: log_loader.LoadedLog,
        now_ms: int,
        topic_id: UUID | None,
        *,
        has_directory: bool = True,
    ) -> None:
        """Set up a log from its loaded state.

        `has_directory` is false if its directory does not exist yet, as for an empty log.
        """
        self.path = path
        self.owner = context.owner
        self.topic, self.partition = file_names.partition_of(path)
        self.topic_id = topic_id
        self.has_directory = has_directory
        self.epochs = loaded.epochs
        self.producers = loaded.producers
        self.log_start_offset = loaded.log_start
        self.leo = loaded.leo
        self.recovery_point = loaded.recovery_point
        self.hw = loaded.log_start  # as last reported; LogManager keeps it in a checkpoint
        self.failed = False
        # Called when read results change for a reason other than an append: a new start or end offset, or a failure.
        self.on_change: Callable[[], None] | None = None
        self.files = context.files
        self.segments = loaded.segments
        self._disk = self.files.disk
        self._jitter = context.jitter
        self.epochs_file = LeaderEpochCheckpoint(self._disk, path, loaded.epochs)
        self._reader = LogReader(self.segments)
        self._active = self.segments.active
        self._pending: list[Buffer] = []
        self._written = loaded.leo  # offsets below this can be read
        self.unsynced = UnsyncedFiles(path)
        self._changed = bool(loaded.unsynced)  # since it was opened
        if loaded.unsynced:
            end = self._active.base if self._active.base > self.recovery_point else None
            epochs = [] if end is None else self.epochs_file.write_unsynced(end)  # they may come from the batches
            self.unsynced.recovered([*loaded.unsynced, *epochs], end)
        self._flushed_ms = now_ms
        self._is_save_scheduled = False
        self.deletions = DelayedDeletions()
        self._apply_configs(config)

    def _apply_configs(self, config: LogConfig) -> None:
        self._configs = config
        self.owner.schedule_tick(self)
        self._active.interval = config.index_interval_bytes
        self._room = SegmentLimits.of(config, self._jitter)

    @property
    def configs(self) -> LogConfig:
        return self._configs

    @configs.setter
    def configs(self, config: LogConfig) -> None:
        if config is not self._configs:
            self._apply_configs(config)

    def assign_topic_id(self, topic_id: UUID) -> None:
        """Write partition.metadata. Raises StorageFailed."""
        with self.fence_on_error():
            self.unsynced.add(topic_id_file.write(self._disk, self.path, topic_id))
        self.topic_id = topic_id
        self._changed = True

    @property
    def size(self) -> int:
        """The bytes of all segments' batches."""
        return self.segments.size

    def run_in_thread(self, job: ThreadJob) -> None:
        """Run a job in a thread. The metadata log has a dedicated queue, and does not wait for other logs."""
        self.owner.run_in_thread(job, QUORUM if self.topic == METADATA_TOPIC else SYNCS)

    def load_into_cache(self, part: UncachedPart, on_loaded: Callable[[], None]) -> None:
        self.owner.run_in_thread(LoadIntoCache(self._disk, [part], on_loaded), READS)

    def notify_change(self) -> None:
        if self.on_change is not None:
            self.on_change()

    # -- failing

    def _raise_if_failed(self) -> None:
        if self.failed:
            raise StorageFailed(f"The log in {self.path} is closed: it was deleted or moved, or its disk failed.")

    def _fail(self, error: OSError) -> NoReturn:
        """Mark the log as failed after an I/O error, notify its owner, and raise StorageFailed."""
        if not self.failed:
            self.failed = True
            log.error("The log in %s failed: %s", self.path, error)
            self._pending.clear()
            self.notify_change()
            self.owner.log_failed(self, error)
        raise StorageFailed(f"The log in {self.path} failed: {error.strerror or error}") from error

    @contextmanager
    def fence_on_error(self) -> Iterator[None]:
        self._raise_if_failed()
        try:
            yield
        except OSError as error:
            self._fail(error)

    # -- writing

    def create_files(self) -> None:
        """Create the directory and the first file. Raises OSError."""
        self._disk.make_dirs(self.path)
        self._active.create_files(new=True)
        self.unsynced.new_directory(self._active.log_path)
        self.has_directory = self._changed = True
        self.schedule_save()
        if self.topic_id:
            self.unsynced.add(topic_id_file.write(self._disk, self.path, self.topic_id))

    def write(self) -> None:
        """Write the buffered batches to the active segment's file.

        On an I/O error, mark the log failed and raise StorageFailed.
        """
        if not self._pending:
            return
        active = self._active
        try:
            self.files.file(active).pwritev(self._pending, active.written)
        except OSError as error:
            self._fail(error)
        active.written = active.size
        self._written = self.leo
        self._changed = True
        self._pending = []
        if not self._is_save_scheduled:
            self.schedule_save(only_appended=True)
        if active.written >= self.unsynced.next_sync_size:
            self.unsynced.add_grown_segment(active.log_path, active.written, self.leo - 1)
            self.owner.schedule_tick(self)
        if self.leo - self.recovery_point >= self._configs.flush_messages:
            self.flush()

    def _roll_if_needed(self, size: int, last: int, max_timestamp: int, timestamp_ms: int) -> None:
        """Begin a new segment if the active one cannot or should not take this batch."""
        active = self._active
        if active.size == 0:
            if not self.has_directory:
                with self.fence_on_error():
                    self.create_files()
            if active.fits(last):
                return
        try:  # the first access after a start reads from disk
            first = active.first_timestamp
            entries = len(active.offsets)
        except OSError as error:
            self._fail(error)
        waited = max_timestamp - first if first >= 0 else timestamp_ms - active.created_ms
        if (
            active.size + size > self._configs.segment_bytes
            or waited > self._room.roll_ms
            or entries >= self._room.entries
            or not active.fits(last)
        ):
            self.roll(timestamp_ms, max(self.leo, last - MAX_RELATIVE_OFFSET))

    def roll(self, timestamp_ms: int, base: int | None = None) -> None:
        """Begin a new segment at `base`, default the LEO, unless the active one begins there. Raises StorageFailed."""
        self.write()
        base = self.leo if base is None else base
        if base == self._active.base:
            return
        with self.fence_on_error():
            old = self._active
            old.complete_time_index()
            paths = [old.log_path, *old.save_indexes()]
            paths.append(producer_snapshots.write(self._disk, self.path, self.leo, self.producers))
            paths += self.epochs_file.write_unsynced(self.leo)
            self.unsynced.sync_first_segment_name(self._disk)
            self.unsynced.add_due(self.leo, paths)
            self.owner.schedule_tick(self)
        # Once the recovery point has passed the old segment, its indexes and snapshot are trusted: sync them first.
        if "compact" in self._configs.cleanup_policy or self.recovery_point >= self.leo:
            self.flush()
        with self.fence_on_error():
            self._start_segment(base, timestamp_ms)

    def roll_needs_sync(self, size: int) -> bool:
        """Return whether a batch of this size causes a roll that waits for a sync.

        If so, call `sync_before_roll` first.
        """
        configs = self._configs
        return 0 < self._active.size > configs.segment_bytes - size and "compact" in configs.cleanup_policy

    def sync_before_roll(self, on_done: Callable[[], None]) -> SyncJob:
        """Return a job that syncs the files that the next roll needs, so that the roll itself waits only briefly."""
        paths = [*self.unsynced.paths, self._active.log_path]
        return SyncJob(self._disk, paths, [], partial(self._on_synced_before_roll, on_done))

    def _on_synced_before_roll(self, on_done: Callable[[], None], error: OSError | None) -> None:
        with suppress(StorageFailed), self.fence_on_error():  # reported to the owner
            if error is not None:
                raise error
        on_done()

    def _start_segment(self, base: int, timestamp_ms: int) -> None:
        interval = self._configs.index_interval_bytes
        self._active = LogSegment.create(self.files, self.path, base, interval=interval, created_ms=timestamp_ms)
        self.segments.add(self._active)
        self.unsynced.add(self._active.log_path)
        self._room = SegmentLimits.of(self._configs, self._jitter)
        self._changed = True
        self.schedule_save()

    def schedule_save(self, *, only_appended: bool = False) -> None:
        """Schedule a save of the active segment's indexes and the leader epoch checkpoint, which may have changed."""
        self._is_save_scheduled = True
        self.owner.schedule_save(self, only_appended=only_appended)

    # -- syncing

    def flush(self) -> None:
        """Sync everything in the log to disk, and move the recovery point to the LEO."""
        self.write()
        if self.recovery_point >= self.leo and not self.unsynced:
            return
        with self.fence_on_error():
            self.epochs_file.save()
            self.owner.measure(lambda: self.unsynced.sync_now(self._disk, [self._active.log_path]))
        self.recovery_point = self.leo

    def sync_job(self) -> SyncJob | None:
        """Return a job that fsyncs the files scheduled for syncing, or None if there is nothing to do.

        The job can run in any thread.

        The job's `finish` moves the recovery point.
        """
        return None if self.failed else self.unsynced.job(self._disk, self._on_synced)

    def _on_synced(self, offset: int, error: OSError | None) -> None:
        with suppress(StorageFailed), self.fence_on_error():  # reported to the owner
            if error is not None:
                raise error
            if self.epochs_file.publish(offset, self.unsynced):
                self.recovery_point = max(self.recovery_point, offset)
