"""The layer of a log that removes data: truncation, a later log start, replacement by compacted segments.

Readers see each change at once; the files follow step by step, each after the previous step is durable.
"""

from collections.abc import Iterator

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.log import file_names, truncation
from kcli_server.log.log_segment import LogSegment, SegmentLimits
from kcli_server.log.segment_deletion import SegmentDeletion
from kcli_server.log.segment_swap import SegmentSwap
from kcli_server.log.segmented_log import SegmentedLog, log
from kcli_server.log.truncation import FilesToSync, Truncation


class TruncatableLog(SegmentedLog):
    truncation_count = 0  # how often batches were removed at the end
    truncation: Truncation | None = None  # the work in progress, as are `deletion` and `swap`
    deletion: SegmentDeletion | None = None
    swap: SegmentSwap | None = None  # the replacement by a compacted segment
    retention_continues = False  # at the next tick: some old segments were not synced yet

    # -- the end

    def truncate_to(self, offset: int, *, in_background: bool = False) -> None:
        """Drop every batch that holds `offset` or follows it, durably. The LEO may be lower than `offset` afterwards.

        in_background: on return the dropped batches are unreadable, and `truncation` finishes the work on disk; nothing
        may be appended until it is finished
        """
        self.write()
        if offset >= self.leo:
            return
        self._begin_truncation()
        with self.fence_on_error():
            last = self.segments[self.segments.floor(offset)]
            first_dropped = last.locate(offset)
            end = offset if first_dropped is None else min(offset, first_dropped[1].base_offset)
            if end < self.log_start_offset or offset <= self.log_start_offset:
                self.truncate_fully_and_start_at(min(offset, self.log_start_offset), in_background=in_background)
                return
            self._lower_recovery_point(end)
            removed = list(self.segments)[self.segments.floor(offset) + 1 :]
            self._remove_segments(removed)
            self._active = last
            if first_dropped is not None:
                last.shorten(first_dropped[0], end)
            self._set_end(end)
        self._run_truncation(truncation.truncate_in_steps(self, removed), in_background=in_background)

    def truncate_fully_and_start_at(self, offset: int, timestamp_ms: int = 0, *, in_background: bool = False) -> None:
        """Drop all batches, so that the log is empty and begins at `offset`. For `in_background`, see `truncate_to`."""
        self.write()
        self._begin_truncation()
        with self.fence_on_error():
            if not self.has_directory:
                self.create_files()
            lower = offset < self.log_start_offset
            self.log_start_offset = offset
            self._lower_recovery_point(offset, always=lower)
            removed = list(self.segments)
            interval = self._configs.index_interval_bytes
            self._active = LogSegment(self.files, self.path, offset, 0, interval=interval, created_ms=timestamp_ms)
            self._active.reset_indexes()
            self._active.reset_txns()
            self.segments.add(self._active)
            self._remove_segments(removed)
            self._room = SegmentLimits.of(self._configs, self._jitter)
            self.epochs.clear()
            self._set_end(offset)
        self._run_truncation(truncation.restart_in_steps(self, removed), in_background=in_background)

    def _remove_segments(self, segments: list[LogSegment]) -> None:
        self._reader.forget()
        for segment in segments:
            segment.detach()
            self.segments.remove(segment)

    def _set_end(self, offset: int) -> None:
        """Set the LEO to `offset`, so that later records can no longer be read."""
        self.leo = self._written = offset
        self.hw = min(self.hw, offset)
        self.epochs.truncate_end(offset)
        self._changed = True
        self.unsynced.discard_offsets()
        self.schedule_save()
        self.notify_change()

    def _run_truncation(self, steps: Iterator[FilesToSync], *, in_background: bool) -> None:
        self.truncation = Truncation(self, steps)
        if in_background:
            self.truncation.run_next_step()
        else:
            with self.fence_on_error():
                self.truncation.finish()

    def _lower_recovery_point(self, offset: int, *, always: bool = False) -> None:
        if self.recovery_point > offset or always:
            self.recovery_point = min(offset, self.recovery_point)
            self.owner.checkpoint_now(self)

    # -- the start

    def advance_log_start(self, offset: int) -> None:
        """Move the log start offset forward, durably. Raises Rejected(OFFSET_OUT_OF_RANGE): beyond the LEO."""
        self._raise_if_failed()
        if offset > self.leo:
            raise Rejected(ErrorCode.OFFSET_OUT_OF_RANGE, f"The log ends at {self.leo}, before {offset}.")
        if offset > self.log_start_offset:
            self._set_start(offset)
            with self.fence_on_error():
                self.owner.checkpoint_now(self)

    def _set_start(self, offset: int) -> None:
        self.log_start_offset = offset
        self.hw = max(self.hw, offset)
        self.epochs.truncate_start(offset)
        self.schedule_save()
        self._changed = True
        self.notify_change()

    def drop_oldest(self) -> None:
        """Remove the log's first segment, after its files were durably renamed as deleted.

        That segment is not the log's only segment.
        """
        segment = self.segments[0]
        log.info("Deleting segment %d of %s", segment.base, self.path)
        self._reader.forget()
        segment.detach()
        self.segments.remove(segment)
        self._changed = True
        if self.segments[0].base > self.log_start_offset:
            self._set_start(self.segments[0].base)
        for suffix in (*file_names.SEGMENT_SUFFIXES, file_names.SNAPSHOT):
            self.deletions.add(segment.stem + suffix + file_names.DELETED)
        self.owner.schedule_tick(self)

    # -- segments

    def replace_segments(self, old: list[LogSegment], new: LogSegment) -> None:
        """Replace adjacent segments by the segment `new`, whose files exist. Raises OSError."""
        for segment in old:
            # The snapshot at the beginning stays valid: nothing before it has changed.
            self.mark_deleted(segment, snapshot=segment is not old[0])
        self.segments.replace(old, new)
        self._reader.forget()

    def mark_deleted(self, segment: LogSegment, *, snapshot: bool = True) -> None:
        """Rename a segment's files, and the snapshot at its beginning, for a later deletion."""
        segment.detach()
        self.owner.schedule_tick(self)
        for suffix in (*file_names.SEGMENT_SUFFIXES, file_names.SNAPSHOT) if snapshot else file_names.SEGMENT_SUFFIXES:
            path = segment.stem + suffix
            if self._disk.exists(path):
                self._disk.rename(path, path + file_names.DELETED)
                self.deletions.add(path + file_names.DELETED)

    # -- work in progress

    def finish_truncation(self) -> None:
        """Finish a truncation in progress, because the log is to be appended to. Raises StorageFailed."""
        if self.truncation is not None:
            self._finish_pending_work()

    def finish_swap(self) -> bool:
        """Finish a pending swap of compacted segments now; return whether there was one in progress."""
        is_swapping = self.swap is not None
        if is_swapping:
            self._finish_pending_work()
        return is_swapping

    def _begin_truncation(self) -> None:
        """Prepare for a truncation: count it, so that compaction notices, and finish pending file operations."""
        self.truncation_count += 1
        self._finish_pending_work()

    def _finish_pending_work(self) -> None:
        """Synchronously complete any truncation, segment deletion or compaction swap that is in progress."""
        if self.truncation is not None:
            with self.fence_on_error():
                self.truncation.finish()
        if self.deletion is not None:
            with self.fence_on_error():
                self.deletion.finish()
        while self.swap is not None:  # the next swap may be waiting for this one
            with self.fence_on_error():
                self.swap.finish()
