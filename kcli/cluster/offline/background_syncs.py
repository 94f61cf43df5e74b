"""Syncs logs in a thread while they are written, as a broker does, so that little is left to sync at the end."""

from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor

from kcli_server.log.partition_log import PartitionLog
from kcli_server.log.sync import SyncJob


class BackgroundSyncs:
    """Syncs logs in a background thread. A failed sync fences its log: the next use of the log raises the error."""

    def __init__(self) -> None:
        self._thread = ThreadPoolExecutor(1)
        self._jobs: deque[tuple[Future[None], SyncJob]] = deque()

    def after_append(self, log: PartitionLog) -> None:
        while self._jobs and self._jobs[0][0].done():
            self._jobs.popleft()[1].finish()
        if (job := log.sync_job()) is not None:
            self._jobs.append((self._thread.submit(job.run), job))

    def wait(self) -> None:
        """Wait for all syncs, and end the thread."""
        self._thread.shutdown()
        while self._jobs:
            self._jobs.popleft()[1].finish()
