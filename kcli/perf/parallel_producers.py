"""Runs several producers, each in a separate process since a producer uses a whole core, and merges their results."""

import multiprocessing
import signal
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from multiprocessing.connection import Connection as Pipe
from multiprocessing.connection import wait
from typing import Any, Protocol

from kcli import guard
from kcli.client.connection import Connection
from kcli.client.pipeline.meter import Series
from kcli.client.pipeline.stop_signals import signals_blocked, stop_on_signals, unblock_signals
from kcli.client.transport import request_trace
from kcli.errors import Failure
from kcli.perf.model import RunStats, StatsWindow
from kcli.perf.producer_run import ProducerLoad, ProducerResult

OnWindow = Callable[[StatsWindow, bool], None]
OnProgress = Callable[[int, int, float], None]
PROGRESS_MS = 200.0  # how often a process reports its progress


class Run(Protocol):
    def run(self) -> ProducerResult: ...


class RunFactory(Protocol):
    """A callable that creates a runnable producer benchmark for a workload, using one client library."""

    def __call__(
        self, load: ProducerLoad, *, on_window: OnWindow, notice: Callable[[str], None], on_progress: OnProgress
    ) -> Run: ...


def run_producers(
    loads: Sequence[ProducerLoad],
    connection: Connection,
    new_run: RunFactory,
    *,
    on_window: OnWindow,
    notice: Callable[[str], None],
    on_progress: OnProgress,
) -> ProducerResult:
    """Run all loads in parallel processes. Raises Failure if any load cannot start."""
    # Child processes cannot prompt the user; they inherit the approval.
    guard.approve_change(connection)
    context = multiprocessing.get_context("fork")  # child processes share the payloads
    children = []
    pipes = list[Pipe]()
    messages = _ProcessMessages(pipes, on_window, notice, on_progress)
    stopped: KeyboardInterrupt | None = None
    try:
        try:
            with signals_blocked():
                for load in loads:
                    ours, theirs = context.Pipe(duplex=False)
                    arguments = theirs, load, connection, new_run
                    child = context.Process(target=_child, args=arguments, daemon=True)
                    child.start()
                    children.append(child)
                    theirs.close()
                    pipes.append(ours)
            messages.collect()
        except KeyboardInterrupt as interruption:
            stopped = interruption
            for child in children:
                child.terminate()  # they send their results, and end
            messages.stopping = True
            messages.collect()
            if not messages.results:
                raise
    except BaseException:
        for child in children:
            child.kill()
        raise
    finally:
        for child in children:
            child.join()
    result = merge_results(messages.results)
    return result._replace(stopped=stopped) if stopped else result


@contextmanager
def signals_of_a_child() -> Iterator[None]:
    """Set up signals in a forked producer process: ignore SIGINT and SIGHUP, and stop on the parent's SIGTERM.

    The process must have been forked with signals blocked.
    """
    with stop_on_signals():
        # A terminal sends these to all processes, but only the parent handles them.
        for number in (signal.SIGINT, signal.SIGHUP):
            signal.signal(number, signal.SIG_IGN)
        unblock_signals()
        yield


def _child(pipe: Pipe, load: ProducerLoad, connection: Connection, new_run: RunFactory) -> None:
    next_ms = 0.0

    def on_progress(records: int, size: int, elapsed_ms: float) -> None:
        nonlocal next_ms
        if elapsed_ms >= next_ms:
            next_ms = elapsed_ms + PROGRESS_MS
            pipe.send(("progress", (records, size, elapsed_ms)))

    # It may be stopped before the run begins, or after its result is sent.
    with pipe, suppress(KeyboardInterrupt), signals_of_a_child():
        try:
            run = new_run(
                load,
                on_window=lambda window, first: pipe.send(("window", (window, first))),
                notice=lambda text: pipe.send(("notice", text)),
                on_progress=on_progress,
            )
            try:
                result = run.run()
            finally:
                if request_trace.tracer:
                    pipe.send(("findings", (connection.configs, request_trace.tracer.findings)))
            pipe.send(("done", result))
        except Failure as failure:
            pipe.send(("failure", (failure.message, failure.advice)))


class _ProcessMessages:
    """Collects the messages of the processes until each has sent its result."""

    def __init__(
        self, pipes: Sequence[Pipe], on_window: OnWindow, notice: Callable[[str], None], on_progress: OnProgress
    ) -> None:
        self.results: list[ProducerResult] = []
        self.stopping = False
        self._pipes = pipes
        self._on_window = on_window
        self._notice = notice
        self._on_progress = on_progress
        self._progress: dict[Pipe, tuple[int, int, float]] = {}
        self._ended: set[Pipe] = set()
        self._windows = defaultdict[Pipe, list[tuple[StatsWindow, bool]]](list)
        self._printed_notices: set[str] = set()

    def collect(self) -> None:
        """Receive the messages of all processes until they end.

        Raises Failure if a process cannot start or ends early.
        """
        while self._open:
            for pipe in wait(self._open):
                assert isinstance(pipe, Pipe), "nothing else is waited for"
                try:
                    self._take(pipe, *pipe.recv())
                except EOFError as error:
                    if not self.stopping:
                        raise Failure("A producer process ended unexpectedly") from error
                    self._ended.add(pipe)  # it had not started when it was stopped
            while self._open and all(self._windows[pipe] for pipe in self._open):
                windows = [self._windows[pipe].pop(0) for pipe in self._pipes if self._windows[pipe]]
                self._on_window(_merge_windows([entry[0] for entry in windows]), any(entry[1] for entry in windows))

    @property
    def _open(self) -> list[Pipe]:
        return [pipe for pipe in self._pipes if pipe not in self._ended]

    def _take(self, pipe: Pipe, kind: str, content: Any) -> None:
        if kind == "window":
            self._windows[pipe].append(content)
        elif kind == "progress":
            self._progress[pipe] = content
            records, sizes, times = zip(*self._progress.values(), strict=True)
            self._on_progress(sum(records), sum(sizes), max(times))
        elif kind == "notice" and content not in self._printed_notices:
            self._printed_notices.add(content)
            self._notice(content)
        elif kind == "findings" and request_trace.tracer:
            configs, findings = content
            request_trace.tracer.on_authentication(configs)
            request_trace.tracer.findings |= findings
        elif kind == "failure":
            raise Failure(*content)
        elif kind == "done":
            self.results.append(content)
            self._ended.add(pipe)


def _merge_windows(windows: Sequence[StatsWindow]) -> StatsWindow:
    total = windows[0]
    for window in windows[1:]:
        total = total.plus(window)
    return total


def merge_results(runs: Sequence[ProducerResult]) -> ProducerResult:
    """Merge the results of producers that ran in parallel into one benchmark result."""
    measurements: dict[tuple[str, str], Series] = {}
    for run in runs:
        for name, series in run.measurements.items():
            measurements[name] = measurements[name].plus(series) if name in measurements else series
    steady = [run.steady for run in runs if run.steady]
    latencies = runs[0].latencies_from_due
    if latencies is not None:
        for run in runs[1:]:
            assert run.latencies_from_due is not None, "all have a pace or none"
            latencies.join(run.latencies_from_due)
            runs[0].steady_from_due.join(run.steady_from_due)
    return ProducerResult(
        stats=_merge_stats([run.stats for run in runs]),
        elapsed_ms=max(run.elapsed_ms for run in runs),
        steady=_merge_stats(steady) if steady else None,
        steady_elapsed_ms=max(run.steady_elapsed_ms for run in runs),
        latencies_from_due=latencies,
        steady_from_due=runs[0].steady_from_due,
        sent=sum(run.sent for run in runs),
        failed=sum(run.failed for run in runs),
        started_ms=min(run.started_ms for run in runs),
        measurements=measurements,
        stopped=next((run.stopped for run in runs if run.stopped), None),
        batch_bytes=sum(run.batch_bytes for run in runs),
    )


def _merge_stats(all_stats: Sequence[RunStats]) -> RunStats:
    first, *others = all_stats
    for stats in others:
        first.latencies.join(stats.latencies)
        first.bytes += stats.bytes
        for index, window in enumerate(stats.windows):
            if index < len(first.windows):
                first.windows[index] = first.windows[index].plus(window)
            else:
                first.windows.append(window)
    return first
