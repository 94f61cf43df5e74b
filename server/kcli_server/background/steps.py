"""Long work as a generator of steps, which yields wherever the event loop may run other tasks.

It yields None to continue in the loop's next turn, or a `Pending` to continue once a thread or process has finished.
`loop_turns.run_in_steps` runs such a generator on the loop, and `run_to_end` runs it where nothing else is served.
"""

from collections.abc import Callable, Generator, Iterator
from typing import Protocol

from kcli_server.ports import Disk, ThreadJob, WorkerDied, Workers


class Pending:
    """The completion state of a job running in a thread or process. A step generator yields it to wait for the job."""

    def __init__(self) -> None:
        self.finished = False
        self.error: Exception | None = None
        self._callbacks: list[Callable[[], None]] = []

    def finish(self, error: Exception | None = None) -> None:
        self.finished, self.error = True, error
        for callback in self._callbacks:
            callback()

    def when_finished(self, callback: Callable[[], None]) -> None:
        """Call `callback` once the job has finished. Do not use it on a job that has finished already."""
        self._callbacks.append(callback)


Step = Pending | None


def run_to_end[T](steps: Generator[object, None, T]) -> T:
    """Run a generator to its end synchronously, ignoring what it yields, and return its return value."""
    while True:
        try:
            next(steps)
        except StopIteration as end:
            result: T = end.value
            return result


def wait_for_thread(workers: Workers, job: ThreadJob) -> Iterator[Step]:
    """Run a job in a thread, and wait for its end."""
    pending = Pending()
    workers.run_in_thread(_Notifying(job, pending.finish))
    while not pending.finished:
        yield pending


class _Notifying:
    """Wraps a thread job so that the callback `finished` is called after the job's own `finish`."""

    def __init__(self, job: ThreadJob, finished: Callable[[], None]) -> None:
        self.run, self._finish, self._finished = job.run, job.finish, finished

    def finish(self) -> None:
        self._finish()
        self._finished()


class ReadingJob[T](Protocol):
    """A job for a worker process that only reads from disk.

    `steps` yields the number of bytes read since its previous yield, and finally the job's result.
    """

    def steps(self, disk: Disk) -> Iterator[int | T]: ...


def wait_for_process[T](workers: Workers, disk: Disk, job: ReadingJob[T]) -> Generator[Step, None, T]:
    """Run a job in a process, and wait for its result. If the process dies, run the job again on the loop, in steps.

    Raises what the job raises.
    """
    pending, results = Pending(), list[object]()
    stop = workers.start_in_process(job, float("inf"), results.append, pending.finish)
    try:
        while not pending.finished:
            yield pending
    finally:
        if not pending.finished:
            stop()
    if isinstance(pending.error, WorkerDied):
        results.clear()
        for step in job.steps(disk):
            if isinstance(step, int):
                yield None
            else:
                results.append(step)
    elif pending.error is not None:
        raise pending.error
    result: T = results[-1]  # type: ignore[assignment]  # what comes over a pipe has no type
    return result
