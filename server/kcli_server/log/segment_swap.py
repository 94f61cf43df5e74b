"""Replaces segments by a compacted segment. After a crash, the log has either the old segments or the new one.

First the new files get the suffix `.swap`: once that is durable, the replacement is committed, and log_loader.py would
finish it. Then the old files are removed, the indexes get their final names, and last the log file. Each step is a few
renames on the event loop; the sync that the next step waits for runs in a thread. Readers see the old segments, then
the new segment, whatever its files are called.

If the log is truncated or closed meanwhile, all remaining steps are done at once.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from typing import Protocol

from kcli_server.log import file_names
from kcli_server.log.log_owner import StorageFailed
from kcli_server.log.log_segment import LogSegment
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.sync import SyncJob
from kcli_server.ports import ThreadJob


class SwappableLog(Protocol):
    """The interface of a log that a segment swap needs. `swap` is the swap in progress."""

    path: str
    files: OpenFiles
    failed: bool
    swap: SegmentSwap | None

    def fence_on_error(self) -> AbstractContextManager[None]: ...

    def replace_segments(self, old: list[LogSegment], new: LogSegment) -> None: ...


class SegmentSwap:
    def __init__(
        self,
        log: SwappableLog,
        old: list[LogSegment],
        new: LogSegment,
        run: Callable[[ThreadJob], None],
        on_done: Callable[[], None],
    ) -> None:
        """Prepare to replace some segments of a log by one compacted segment.

        old     adjacent segments of the log
        new     synced; its files have the suffix of the compaction that wrote them
        on_done called once everything is durable; not if the log fails or is closed
        """
        self._log = log
        self._old = old
        self._new = new
        self._run = run
        self._done = on_done
        self._steps = [self._decide, self._replace, self._name_indexes, self._name_log]

    def begin(self) -> None:
        """Start replacing the old segments with the compacted segment, and register the swap with the log.

        Raises StorageFailed.
        """
        self._log.swap = self
        self._run_next_step()

    def _run_next_step(self) -> None:
        log, disk = self._log, self._log.files.disk
        with log.fence_on_error():
            self._steps.pop(0)()
        remaining = len(self._steps)

        def synced(error: OSError | None) -> None:
            if log.failed or len(self._steps) != remaining or log.swap is not self:
                return  # the log was closed, or `finish` was faster
            with suppress(StorageFailed):  # reported to the owner
                with log.fence_on_error():
                    if error is not None:
                        raise error
                if self._steps:
                    self._run_next_step()
                else:
                    self._end()

        self._run(SyncJob(disk, [], [log.path], synced))

    def finish(self) -> None:
        """Finish replacing the old segments with the compacted segment synchronously. Raises OSError."""
        disk = self._log.files.disk
        disk.sync_dir(self._log.path)
        while self._steps:
            self._steps.pop(0)()
            disk.sync_dir(self._log.path)
        self._end()

    def _end(self) -> None:
        self._log.swap = None
        self._done()

    def _decide(self) -> None:
        self._new.rename_indexes(file_names.SWAP)
        self._new.rename_log(file_names.SWAP)

    def _replace(self) -> None:
        self._log.replace_segments(self._old, self._new)

    def _name_indexes(self) -> None:
        self._new.rename_indexes("")

    def _name_log(self) -> None:
        self._new.rename_log("")
