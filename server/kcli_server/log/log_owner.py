"""The owner of a log, to which the log reports that its disk failed."""

from collections.abc import Callable
from typing import Protocol

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class
from kcli_server.log.open_files import OpenFiles
from kcli_server.ports import SYNCS, ThreadJob


class StorageFailed(Rejected):
    """The disk failed; the log is fenced."""

    def __init__(self, message: str | None = None) -> None:
        super().__init__(ErrorCode.KAFKA_STORAGE_ERROR, message)


class LogOwner[L](Protocol):
    """The services that a log needs from its log directory: checkpoints, scheduling, threads and failure handling."""

    def log_failed(self, log: L, error: OSError) -> None: ...

    def checkpoint_now(self, log: L) -> None:
        """Write the recovery point and log start offset checkpoints durably.

        A log calls this method before a change that makes the stored values invalid.
        """
        ...

    def schedule_tick(self, log: L) -> None:
        """Schedule regular calls of the log's `tick`, beyond retention checks.

        Most of a node's logs do not need them.
        """
        ...

    def schedule_save(self, log: L, *, only_appended: bool) -> None:
        """Schedule a save of the log's index and leader epoch files.

        The save has lower priority if the indexes have only grown.
        """
        ...

    def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
        """Run a blocking disk job in the worker thread of `queue`, off the event loop."""
        ...

    def measure(self, sync: Callable[[], None]) -> None:
        """Run a sync that the caller waits for, and measure how long it takes."""
        ...


@value_class
class LogContext[K]:
    """What the logs of a directory share.

    `jitter(n)` returns a random number in [0, n), for segment.jitter.ms.
    """

    files: OpenFiles
    owner: LogOwner[K]
    jitter: Callable[[int], int] = lambda stop: 0
