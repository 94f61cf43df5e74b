"""Future logs: copies of partition logs in other directories of this node, which later replace the originals.

A partition has at most one future log, in a different directory from its log. broker/directories/replica_moves.py
copies the records; this module creates the copies, finds them at startup, discards them, and swaps them in.

A replacement loses nothing, wherever a crash interrupts it: the copy is made durable first; then the original is
renamed for deletion; then the copy takes the original's name. In between there is only a complete copy, which `adopt`
promotes.
Source: KIP-113, KIP-858.
"""

import logging
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from kcli_protocol.ids import TopicId
from kcli_server.log import file_names
from kcli_server.log.checkpoint_formats import PartitionName
from kcli_server.log.log_dir import LogDir
from kcli_server.log.log_owner import StorageFailed
from kcli_server.log.partition_log import PartitionLog
from kcli_server.model.log_configs import LogConfig

logger = logging.getLogger(__name__)


class FutureLogs:
    def __init__(self, logs: dict[PartitionName, PartitionLog], times: Callable[[], tuple[int, int]]) -> None:
        """Create an empty set of future logs.

        logs    the node's current logs; updated when a future log replaces its original
        times   returns the monotonic time and the wall clock time, in ms
        """
        self._logs = logs
        self._times = times
        self._futures: dict[PartitionName, PartitionLog] = {}

    def get(self, topic: str, partition: int) -> PartitionLog | None:
        """Return a partition's future log; None if there is none, or its directory is offline."""
        log = self._futures.get((topic, partition))
        return None if log is None or log.failed else log

    def has(self, log: PartitionLog) -> bool:
        return self._futures.get((log.topic, log.partition)) is log

    def is_moving(self, log: PartitionLog) -> bool:
        return self.get(log.topic, log.partition) is not None

    def __iter__(self) -> Iterator[PartitionLog]:
        return iter([log for log in self._futures.values() if not log.failed])

    def register_loaded(self, dirs: Iterable[LogDir]) -> None:
        """Register the future logs found in the directories, and remove those that are redundant."""
        for directory in dirs:
            for partition in list(directory.futures):
                if partition in directory.logs or partition in self._futures:
                    with suppress(StorageFailed), _failing_directory(directory, "remove a copy from"):
                        directory.discard_future(partition)
                else:
                    self._futures[partition] = directory.futures[partition]
                    self._restart_if_overtaken(partition)

    def _restart_if_overtaken(self, partition: PartitionName) -> None:
        """Empty a copy if its original is compacted beyond its end.

        That may have happened while the copy's directory was offline, and removed the tombstones of copied records.
        """
        future = self._futures[partition]
        original = self._logs.get(partition)
        if original is not None and not original.failed and _dir_of(original).cleaned_to(original) > future.leo:
            with suppress(StorageFailed):  # its directory is offline now, which was logged
                future.truncate_fully_and_start_at(original.log_start_offset, self._times()[1])

    def create(
        self, topic: str, partition: int, topic_id: TopicId | None, configs: LogConfig, directory: LogDir
    ) -> PartitionLog:
        """Create an empty future log in this directory. Raises StorageFailed, Rejected."""
        tp = topic, partition
        assert self.get(*tp) is None, f"{file_names.directory(*tp)} is being moved already"
        with _failing_directory(directory, "make a copy in"):
            self._futures[tp] = directory.create(tp, configs, topic_id, *self._times(), future=True)
        if tp in self._logs:
            self._logs[tp].finish_swap()  # compaction must not replace a segment that is partly copied
        return self._futures[tp]

    def discard(self, topic: str, partition: int) -> None:
        """Discard a partition's future log, if it has one. Raises StorageFailed."""
        log = self._futures.pop((topic, partition), None)
        if log is not None and not log.failed:
            directory = _dir_of(log)
            with _failing_directory(directory, "remove a copy from"):
                directory.discard_future((topic, partition))

    def replace_original(self, topic: str, partition: int) -> PartitionLog:
        """Replace a partition's log with its complete future log; return the new log.

        Raises StorageFailed, Rejected. If only the future log's directory failed, the partition keeps its previous log,
        which is reopened if it had been closed: callers must look it up again.
        """
        tp = topic, partition
        current = self._logs[tp]
        future = self._futures[tp]
        source = _dir_of(current)
        target = _dir_of(future)
        future.close()
        hw = current.hw
        current.close()
        with _failing_directory(source, "delete a log in"):
            source.delete(tp, self._times()[0])
            source.sync_names()
        del self._futures[tp]
        try:
            with _failing_directory(target, "rename a copy in"):
                self._logs[tp] = target.promote(tp, *self._times())
        except StorageFailed:
            with _failing_directory(source, "undo the deletion of a log in"):
                self._logs[tp] = source.restore(tp, current, *self._times())
            raise
        finally:
            self._logs[tp].hw = hw
        return self._logs[tp]

    def adopt(self, topic: str, partition: int) -> PartitionLog:
        """Promote a future log whose original was removed just before the node stopped.

        Raises StorageFailed, Rejected.
        """
        tp = topic, partition
        assert tp not in self._logs
        future = self._futures.pop(tp)
        directory = _dir_of(future)
        logger.info("%s had taken the place of its original", future.path)
        future.close()
        with _failing_directory(directory, "rename a copy in"):
            self._logs[tp] = directory.promote(tp, *self._times())
        return self._logs[tp]


def _dir_of(log: PartitionLog) -> LogDir:
    assert isinstance(log.owner, LogDir)
    return log.owner


class _failing_directory:
    """Takes a directory offline when an OSError is raised within. Raises StorageFailed for it."""

    def __init__(self, directory: LogDir, what: str) -> None:
        self._directory = directory
        self._what = what

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if isinstance(error, OSError):
            self._directory.fail(error)
            raise StorageFailed(f"Cannot {self._what} {self._directory.path}: {error.strerror or error}") from error
