"""Runs calls in parallel in daemon threads, which do not keep the process from exiting.

`first_success` is for addresses: the next address is tried while the previous attempt is still pending, so an address
that drops packets costs only a moment. `run_all` is for requests to several brokers: it takes as long as the slowest
broker. If the system allows no more threads, the existing threads make all calls, or else the caller does.
"""

import math
import threading
import time
from collections import deque
from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import partial
from typing import Protocol

from kcli.errors import Unreachable
from kcli.system import blocking_calls, networking

HEAD_START_S = 0.25  # how long to wait for an address before the next one is tried, too. Source: RFC 8305, section 5
SILENCE_S = 5.0  # a broker responds within milliseconds, or within seconds if it is very busy
MAX_THREADS = 128


class Closing(Protocol):
    def close(self) -> None: ...


def first_success[Made: Closing](
    attempts: Sequence[Callable[[], Made]], on_silence: Callable[[], None]
) -> Made | list[Unreachable]:
    """Race connection attempts, and return the first successful result, or all errors if none succeeds.

    The results of attempts that succeed later are closed.

    on_silence  called once if there is no result after SILENCE_S
    raises      exceptions of attempts other than Unreachable
    """
    race, not_started, failures = _Race[Made](), deque(attempts), list[Unreachable]()
    silence_s = time.monotonic() + SILENCE_S
    try:
        while len(failures) < len(attempts):
            if not_started:
                race.start(not_started.popleft())
            if time.monotonic() >= silence_s:
                silence_s = math.inf
                on_silence()
            wait_s = min(silence_s - time.monotonic(), HEAD_START_S if not_started else math.inf)
            result = race.next_result(wait_s)
            if isinstance(result, Unreachable):
                failures.append(result)
            elif result is not None:
                return result
        return failures
    finally:
        race.close()


class _ResultQueue[Result]:
    """A minimal blocking queue. Importing the standard library's `queue` takes longer than opening a connection."""

    def __init__(self) -> None:
        self._items, self._count = deque[Result](), threading.Semaphore(0)

    def put(self, item: Result) -> None:
        self._items.append(item)
        self._count.release()

    def get(self, timeout_s: float = math.inf) -> Result | None:
        """Return the next item, or None on timeout."""
        acquire = partial(self._count.acquire, True)
        has_item = blocking_calls.wait(acquire, None if timeout_s == math.inf else max(timeout_s, 0))
        return self._items.popleft() if has_item else None


class _Race[Made: Closing]:
    """Concurrent attempts whose results are collected as they finish. Results that arrive after `close` are closed."""

    def __init__(self) -> None:
        self._results = _ResultQueue[Made | BaseException]()
        self._lock, self._is_closed = threading.Lock(), False

    def start(self, attempt: Callable[[], Made]) -> None:
        if not _start_thread(partial(self._run, attempt)):
            self._run(attempt)

    def _run(self, attempt: Callable[[], Made]) -> None:
        result: Made | BaseException
        try:
            result = attempt()
        except BaseException as error:  # passed to the waiting thread
            result = error
        with self._lock:
            if not self._is_closed:
                self._results.put(result)
                return
        _close(result)

    def next_result(self, timeout_s: float) -> Made | Unreachable | None:
        """Return the next attempt's result, or None on timeout. Re-raises its exception, except Unreachable."""
        result = self._results.get(timeout_s)
        if isinstance(result, BaseException) and not isinstance(result, Unreachable):
            raise result
        return result

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
        while result := self._results.get(0):
            _close(result)


def _close(result: Closing | BaseException) -> None:
    if not isinstance(result, BaseException):
        result.close()


def descriptor_limit() -> int:
    """How many files and sockets this process may have open: `ulimit -n`."""
    return networking.socket_limit()


def max_calls() -> int:
    """How many calls run at once. With a socket each, they take at most a quarter of the file descriptors."""
    return min(MAX_THREADS, descriptor_limit() // 4)


def run_all[Key: Hashable, Result](
    calls: Mapping[Key, Callable[[], Result]], limit: int = MAX_THREADS
) -> dict[Key, Result]:
    """Run calls in parallel, at most `limit` at once, and return their results.

    Re-raises only after all have ended, as each may use a connection.
    """
    running = start_all(calls, limit) if len(calls) > 1 else None
    return running.results() if running else {key: call() for key, call in calls.items()}


def start_all[Key: Hashable, Result](
    calls: Mapping[Key, Callable[[], Result]], limit: int = MAX_THREADS
) -> RunningCalls[Key, Result] | None:
    """Start calls in threads, while the caller does something else. Returns None if no thread could be started."""
    running, threads = RunningCalls(calls), 0
    while threads < min(len(calls), limit, max_calls()) and _start_thread(running.run_remaining):
        threads += 1
    return running if threads else None


class RunningCalls[Key: Hashable, Result]:
    """Calls that run in background threads, and their results."""

    def __init__(self, calls: Mapping[Key, Callable[[], Result]]) -> None:
        self._left, self._count = deque(calls.items()), len(calls)
        self._results = _ResultQueue[tuple[Key, Result] | BaseException]()

    def run_remaining(self) -> None:
        """Make the calls that no other thread has started, one after another."""
        while self._left:
            try:
                key, call = self._left.popleft()
            except IndexError:  # another thread has started the last call
                return
            try:
                self._results.put((key, call()))
            except BaseException as error:  # passed to the waiting thread
                self._results.put(error)

    def results(self, timeout_s: float = math.inf) -> dict[Key, Result]:
        """Return the results of the calls that finish within `timeout_s`. Re-raises the exception of a failed call."""
        deadline = time.monotonic() + timeout_s
        finished = list[tuple[Key, Result] | BaseException]()
        while len(finished) < self._count and (result := self._results.get(deadline - time.monotonic())) is not None:
            finished.append(result)
        for result in finished:
            if isinstance(result, BaseException):
                raise result
        return dict(result for result in finished if isinstance(result, tuple))


def _start_thread(run: Callable[[], None]) -> bool:
    """Run a function in a thread. Returns False if the system allows no more threads, or has no memory for one."""
    try:
        threading.Thread(target=run, daemon=True).start()
    except RuntimeError:
        return False
    return True
