"""Blocking calls that Ctrl-C can end.

On POSIX a signal interrupts every wait. On Windows, Python handles a signal only after a wait for a socket, a pipe or
a lock has returned. So there the main thread waits in short steps, and leaves other blocking calls to a thread.
"""

import sys
import time
from collections.abc import Callable, Iterable
from functools import wraps
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from concurrent.futures import Future

STEP_S = 0.1
LONGEST_WAIT_S = STEP_S if sys.platform == "win32" else float("inf")

# Passes on the steps of a wait, and does other work between them.
StepLoop = Callable[[Iterable[object]], Iterable[object]]


def wait[Result](attempt: Callable[[float | None], Result], timeout_s: float | None) -> Result:
    """Call a function that takes a timeout, returns a false value when that expires, and may be repeated."""
    return wait_in_steps(attempt, timeout_s) if sys.platform == "win32" else attempt(timeout_s)


def interruptible[**Arguments, Result](function: Callable[Arguments, Result]) -> Callable[Arguments, Result]:
    """Decorate a function that blocks. After Ctrl-C it may still be running, so its socket must not be used again."""
    return in_thread(function) if sys.platform == "win32" else function


def wait_in_steps[Result](attempt: Callable[[float], Result], timeout_s: float | None) -> Result:
    deadline_s = float("inf") if timeout_s is None else time.monotonic() + timeout_s
    while True:
        remaining_s = max(deadline_s - time.monotonic(), 0)
        result = attempt(min(remaining_s, STEP_S))
        if result or remaining_s <= STEP_S:
            return result


def in_thread[**Arguments, Result](function: Callable[Arguments, Result]) -> Callable[Arguments, Result]:
    """Return a function that leaves the calls of the main thread to another thread, and waits for their results."""
    import contextvars  # only Windows needs these
    import threading
    from concurrent.futures import ThreadPoolExecutor

    @wraps(function)
    def call(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Result:
        if threading.current_thread() is not threading.main_thread():
            return function(*args, **kwargs)
        context = contextvars.copy_context()
        thread = ThreadPoolExecutor(1)
        try:
            return result_of(thread.submit(lambda: context.run(function, *args, **kwargs)))
        finally:
            thread.shutdown(wait=False)

    return call


def call_beside[Result](function: Callable[[], Result], iterate: StepLoop) -> Future[Result]:
    """Call a function in another thread, and return its finished future. Meanwhile `iterate` gets a step every STEP_S.

    If `iterate` raises, the call is abandoned, and does not delay the end of the process.
    """
    import contextvars  # few runs need these
    import threading
    from concurrent.futures import Future

    future = Future[Result]()

    def call() -> None:
        try:
            future.set_result(function())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=contextvars.copy_context().run, args=[call], daemon=True).start()
    for _ in iterate(iter(lambda: is_done(future, STEP_S), True)):
        pass
    return future


def is_done[Result](future: Future[Result], timeout_s: float | None) -> bool:
    """Wait for a call in another thread, and return whether it has ended."""

    def ends_within(step_s: float | None) -> bool:
        try:
            future.exception(step_s)
        except TimeoutError:
            return False
        return True

    return wait(ends_within, timeout_s)


def result_of[Result](future: Future[Result]) -> Result:
    is_done(future, None)
    return future.result()
