"""Jobs in a thread or in a process, for coroutines that wait for the result."""

import asyncio
import logging
from collections.abc import Callable
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.ports import ProcessJob, WorkerDied, Workers

logger = logging.getLogger(__name__)
MAX_ATTEMPTS = 3  # a job whose process dies this often is probably the cause


async def run_in_thread[T](workers: Workers, queue: str, function: Callable[[], T]) -> T:
    """Wait for the result of a function that is called in a thread. Raises what it raises: OSError or Rejected."""
    call = _Call(function)
    workers.run_in_thread(call, queue)
    return await call.future


class _Call[T]:
    def __init__(self, function: Callable[[], T]) -> None:
        self._function = function
        self._error: OSError | Rejected | None = None
        self.future: asyncio.Future[T] = asyncio.get_running_loop().create_future()

    def run(self) -> None:
        try:
            self._result = self._function()
        except (OSError, Rejected) as error:
            self._error = error

    def finish(self) -> None:
        if self.future.done():
            return  # cancelled meanwhile
        if self._error is None:
            self.future.set_result(self._result)
        else:
            self.future.set_exception(self._error)


class ProcessQueue:
    """Jobs of one kind, run in a process one after another, so that many requests take no more CPU time than one.

    task: completes the sentence "no process could ..." in messages
    """

    def __init__(self, workers: Workers, task: str) -> None:
        self._workers = workers
        self._task = task
        self._lock = asyncio.Lock()

    async def run(self, job: ProcessJob) -> Any:
        """Wait for earlier jobs, run this one, and return its last result.

        Raises what the job raises; Rejected(UNKNOWN_SERVER_ERROR) if its process dies in every attempt.
        """
        async with self._lock:
            for _ in range(MAX_ATTEMPTS):
                try:
                    return await self._run(job)
                except WorkerDied:
                    logger.warning("The worker process died while trying to %s", self._task)
        raise Rejected(
            ErrorCode.UNKNOWN_SERVER_ERROR, f"No worker process could {self._task}: {MAX_ATTEMPTS} died trying."
        )

    async def _run(self, job: ProcessJob) -> Any:
        done: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        results: list[object] = []

        def on_end(error: Exception | None) -> None:
            if done.done():
                return  # cancelled a moment ago
            if error is None:
                done.set_result(results[-1])
            else:
                done.set_exception(error)

        stop = self._workers.start_in_process(job, float("inf"), results.append, on_end)
        try:
            return await done
        except asyncio.CancelledError:
            stop()
            raise
