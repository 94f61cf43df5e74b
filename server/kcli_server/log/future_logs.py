"""Future logs: copies of partition logs in other directories of this node, which later replace the originals.

A partition has at most one, in another directory than its log. broker/directories/replica_moves.py copies the records;
here the copies are created, found again at a start, discarded, and put in the place of the originals.

A replacement loses nothing, wherever a crash interrupts it: the copy is made durable first; then the original gets its
deleted name, then the copy the original's. In between there is no log and one whole copy, which `adopt` makes the log.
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
from kcli_server.model.log_settings import LogSettings

logger = logging.getLogger(__name__)


class FutureLogs:
    def __init__(self, logs: dict[PartitionName, PartitionLog], times: Callable[[], tuple[int, int]]) -> None:
        """Begin without any log that moves to another directory.

        logs    the logs of all directories; a replacement changes it
        times   (monotonic, wall) milliseconds
        """
        self._logs = logs
        self._times = times
        self._futures: dict[PartitionName, PartitionLog] = {}

    def get(self, topic: str, partition: int) -> PartitionLog | None:
        """The copy in progress of a partition's log; None if there is none, or its directory is offline."""
        log = self._futures.get((topic, partition))
        return None if log is None or log.failed else log

    def has(self, log: PartitionLog) -> bool:
        return self._futures.get((log.topic, log.partition)) is log

    def __iter__(self) -> Iterator[PartitionLog]:
        return iter([log for log in self._futures.values() if not log.failed])

    def register_loaded(self, dirs: Iterable[LogDir]) -> None:
        """Register the copies found in the directories; those that are of no use are removed."""
        for directory in dirs:
            for key in list(directory.futures):
                if key in directory.logs or key in self._futures:
                    with suppress(StorageFailed), _failing_directory(directory, "remove a copy from"):
                        directory.discard_future(key)
                else:
                    self._futures[key] = directory.futures[key]

    def create(
        self, topic: str, partition: int, topic_id: TopicId | None, settings: LogSettings, directory: LogDir
    ) -> PartitionLog:
        """Start an empty copy in this directory. Raises StorageFailed, Rejected."""
        key = topic, partition
        assert self.get(*key) is None, f"{file_names.folder(*key)} is being moved already"
        with _failing_directory(directory, "make a copy in"):
            self._futures[key] = directory.create(key, settings, topic_id, *self._times(), future=True)
        return self._futures[key]

    def discard(self, topic: str, partition: int) -> None:
        """Discard a copy; nothing happens if there is none. Raises StorageFailed."""
        log = self._futures.pop((topic, partition), None)
        if log is not None and not log.failed:
            directory = _dir_of(log)
            with _failing_directory(directory, "remove a copy from"):
                directory.discard_future((topic, partition))

    def replace_original(self, topic: str, partition: int) -> PartitionLog:
        """Put the copy, which is complete, in the place of the original; return the partition's new log.

        Raises StorageFailed, Rejected. If only the copy's directory failed, the partition has its former log then,
        opened anew if it had been closed: callers must get it again.
        """
        key = topic, partition
        current = self._logs[key]
        future = self._futures[key]
        source = _dir_of(current)
        target = _dir_of(future)
        future.close()
        hw = current.hw
        current.close()
        with _failing_directory(source, "delete a log in"):
            source.delete(key, self._times()[0])
            source.sync_names()
        del self._futures[key]
        try:
            with _failing_directory(target, "rename a copy in"):
                self._logs[key] = target.promote(key, *self._times())
        except StorageFailed:
            with _failing_directory(source, "undo the deletion of a log in"):
                self._logs[key] = source.restore(key, current, *self._times())
            raise
        finally:
            self._logs[key].hw = hw
        return self._logs[key]

    def adopt(self, topic: str, partition: int) -> PartitionLog:
        """Make the copy the partition's log: the original was removed, and then the node stopped.

        Raises StorageFailed, Rejected.
        """
        key = topic, partition
        assert key not in self._logs
        future = self._futures.pop(key)
        directory = _dir_of(future)
        logger.info("%s had taken the place of its original", future.path)
        future.close()
        with _failing_directory(directory, "rename a copy in"):
            self._logs[key] = directory.promote(key, *self._times())
        return self._logs[key]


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
