"""Runs the workers of a benchmark in separate processes, and combines their progress."""

import multiprocessing
import signal
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import reduce
from multiprocessing.connection import Connection as Pipe
from multiprocessing.connection import wait
from typing import Any, Generic, TypeVar

from kcli.client.connection import Connection
from kcli.client.pipeline.stop_signals import signals_blocked, stop_on_signals, unblock_signals
from kcli.client.transport import request_trace
from kcli.errors import Failure
from kcli.perf.model import Interval, RunListener, WorkerLost

PROGRESS_MS = 200.0  # how often a process reports its progress
LOST = "A process of the benchmark ended unexpectedly; the result lacks its records"

Result = TypeVar("Result")


def run_in_processes(
    jobs: Sequence[Callable[[RunListener], Result]], connection: Connection, listener: RunListener
) -> tuple[list[Result], BaseException | None]:
    """Return the results of the jobs, and the signal or WorkerLost that ended them, if any.

    Raises Failure if one cannot start.

    The processes cannot prompt, so the caller must have obtained the guard's approval.
    """
    context = multiprocessing.get_context("fork")  # child processes share the payloads
    children = []
    messages = _ProcessMessages[Result](listener)
    try:
        with signals_blocked():
            for job in jobs:
                ours, theirs = context.Pipe(duplex=False)
                messages.pipes.append(ours)
                child = context.Process(target=_run_child, args=(job, theirs, messages.pipes, connection), daemon=True)
                child.start()
                children.append(child)
                theirs.close()
        messages.collect()
    except (KeyboardInterrupt, WorkerLost) as interruption:
        for child in children:
            child.terminate()  # they send their results, and end
        messages.collect(is_stopping=True)
        if not messages.results:
            raise
        return messages.results, interruption
    finally:
        for child in children:
            child.kill()
            child.join()
    return messages.results, None


@contextmanager
def signals_of_a_child() -> Iterator[None]:
    """Set up signals in a forked worker: ignore SIGINT and SIGHUP, and stop on the parent's SIGTERM.

    The process must have been forked with signals blocked.
    """
    with stop_on_signals():
        # A terminal sends these to all processes, but only the parent handles them.
        for number in (signal.SIGINT, signal.SIGHUP):
            signal.signal(number, signal.SIG_IGN)
        unblock_signals()
        yield


class _ParentListener:
    """Forwards a worker's events to the parent process."""

    def __init__(self, pipe: Pipe) -> None:
        self._pipe = pipe
        self._reported_ms = -PROGRESS_MS

    def on_progress(self, records: int, size: int, elapsed_ms: float) -> None:
        if elapsed_ms >= self._reported_ms + PROGRESS_MS:
            self._reported_ms = elapsed_ms
            self._pipe.send(("progress", (records, size, elapsed_ms)))

    def on_interval(self, interval: Interval) -> None:
        self._pipe.send(("interval", interval))

    def warn(self, text: str, error: int | None = None) -> None:
        self._pipe.send(("warning", (text, error)))


def _run_child(
    job: Callable[[RunListener], object], pipe: Pipe, parents_pipes: Sequence[Pipe], connection: Connection
) -> None:
    # With these closed, the child ends at its next message if its parent is killed.
    for parents_pipe in parents_pipes:
        parents_pipe.close()
    # It may be stopped before the run begins, or after its result is sent.
    with pipe, suppress(KeyboardInterrupt, BrokenPipeError), signals_of_a_child():
        try:
            outcome = ("result", job(_ParentListener(pipe)))
        except Failure as failure:
            outcome = ("failure", failure)
        if request_trace.tracer:
            pipe.send(("findings", (connection.configs, request_trace.tracer.findings)))
        pipe.send(outcome)


class _ProcessMessages(Generic[Result]):
    """Collects the messages of the processes. `pipes` are those of the processes that have not ended."""

    def __init__(self, listener: RunListener) -> None:
        self.pipes: list[Pipe] = []
        self.results: list[Result] = []
        self._listener = listener
        self._progress: dict[Pipe, tuple[int, int, float]] = {}
        self._intervals = defaultdict[Pipe, list[Interval]](list)
        self._warnings: set[object] = set()

    def collect(self, *, is_stopping: bool = False) -> None:
        """Receive messages until all processes have ended. Raises Failure if one cannot start or ends early."""
        while self.pipes:
            for pipe in wait(self.pipes):
                assert isinstance(pipe, Pipe), "nothing else is waited for"
                try:
                    message = pipe.recv()
                except (EOFError, OSError) as error:  # the latter in the middle of a message
                    self.pipes.remove(pipe)
                    if not is_stopping:  # a process that is stopped before its start has no result
                        raise WorkerLost(LOST) from error
                else:
                    self._handle(pipe, *message)
            while self.pipes and all(self._intervals[pipe] for pipe in self.pipes):
                oldest = [intervals.pop(0) for intervals in self._intervals.values() if intervals]
                self._listener.on_interval(reduce(Interval.plus, oldest))

    def _handle(self, pipe: Pipe, kind: str, content: Any) -> None:
        if kind == "interval":
            self._intervals[pipe].append(content)
        elif kind == "progress":
            self._progress[pipe] = content
            records, sizes, times = zip(*self._progress.values(), strict=True)
            self._listener.on_progress(sum(records), sum(sizes), max(times))
        elif kind == "warning" and content not in self._warnings:
            self._warnings.add(content)
            self._listener.warn(*content)
        elif kind == "findings" and request_trace.tracer:
            configs, findings = content
            request_trace.tracer.on_authentication(configs)
            request_trace.tracer.findings |= findings
        elif kind == "failure":
            raise content
        elif kind == "result":
            self.results.append(content)
            self.pipes.remove(pipe)
