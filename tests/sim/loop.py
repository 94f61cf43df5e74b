"""An asyncio event loop in virtual time, with processes that can be killed.

When nothing is ready the loop does not sleep: its clock jumps to the next timer. Whatever runs on it is single-
threaded, repeatable, and as fast as the CPU allows. With nothing ready and no timer set the world can never move
again; that is a deadlock, and raised as one.

Scheduling is seeded: with a Random, each timer fires a random amount later than requested (a timer promises no more
than "not before"), so that two seeds try two orders. What is ready runs in the order in which it became ready, as
asyncio promises.

A `Process` is a set of tasks that die together. Tasks belong to the process in whose context they were created, and so
do the tasks that those create. `kill` drops all that a process has ready or scheduled: none of its code runs again, not
even a `finally`, which is what SIGKILL does and cancellation does not.
"""

import asyncio
import contextlib
import contextvars
import gc
import heapq
import selectors
from collections import deque
from collections.abc import Callable, Coroutine, Mapping
from random import Random
from typing import Any

JITTER_S = 0.000_1


class Killed(BaseException):
    """Ends the code that killed its own process. It is a BaseException, so that no handler continues."""


class Process:
    def __init__(self, name: str, slow_s: float = 0.0) -> None:
        """Create a live process. `slow_s` is the longest duration of work in a thread."""
        self.name, self.alive, self.slow_s = name, True, slow_s
        self._context = contextvars.copy_context()
        self._context.run(_PROCESS.set, self)

    @property
    def context(self) -> contextvars.Context:
        """A new context of this process for a task or callback, because a context can be entered only once."""
        return self._context.copy()


_PROCESS: contextvars.ContextVar[Process | None] = contextvars.ContextVar("process", default=None)


class _Jump(selectors.BaseSelector):
    """Replaces the wait for sockets: it moves the clock to the next timer."""

    def __init__(self) -> None:
        self.now_s = 0.0
        self._keys: dict[Any, selectors.SelectorKey] = {}

    def to(self, when_s: float | None) -> None:
        if when_s is None:
            raise RuntimeError("simulated deadlock: every task waits and no timer is set")
        self.now_s = max(self.now_s, when_s)

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        return []

    def register(self, fileobj: Any, events: int, data: Any = None) -> selectors.SelectorKey:
        return self._keys.setdefault(fileobj, selectors.SelectorKey(fileobj, 0, events, data))

    def unregister(self, fileobj: Any) -> selectors.SelectorKey:
        return self._keys.pop(fileobj)

    def get_map(self) -> Mapping[Any, selectors.SelectorKey]:
        return self._keys


class _Handle(asyncio.TimerHandle):
    """asyncio's Handle with only the fields that this loop needs, because a simulation creates a hundred thousand."""

    __slots__ = ()

    def __init__(self, callback: Any, args: Any, context: contextvars.Context) -> None:
        self._callback, self._args, self._context = callback, args, context
        owner = context.get(_PROCESS)
        self._cancelled = owner is not None and not owner.alive

    def cancel(self) -> None:
        self._cancelled, self._callback, self._args = True, None, ()


class SimLoop(asyncio.SelectorEventLoop):
    def __init__(self, rng: Random | None = None) -> None:
        self._jump = _Jump()
        self._rng = rng
        self._tasks: list[tuple[asyncio.Task[Any], Process | None]] = []
        self._timers: list[tuple[float, int, asyncio.TimerHandle]] = []
        self._timers_made = 0
        self._ready: deque[asyncio.Handle]
        self._stopping: bool
        self.failures: list[str] = []
        super().__init__(self._jump)
        self.set_task_factory(self._make_task)
        self.set_exception_handler(self._failed)

    def time(self) -> float:
        return self._jump.now_s

    def skip(self, seconds: float) -> None:
        """Let time pass in which nothing runs, as on a suspended machine. All timers that are due then fire late."""
        self._jump.to(self.time() + seconds)

    # Overrides of four asyncio methods, without what costs time and is not needed here: a heap of handles that are
    # compared in Python, slow-callback checks, a poll of sockets at each turn.

    def call_soon(  # type: ignore[override]
        self, callback: Any, *args: Any, context: contextvars.Context | None = None
    ) -> asyncio.Handle:
        handle = _Handle(callback, args, contextvars.copy_context() if context is None else context)
        self._ready.append(handle)
        return handle

    def call_later(  # type: ignore[override]
        self, delay: float, callback: Any, *args: Any, context: contextvars.Context | None = None
    ) -> asyncio.TimerHandle:
        return self.call_at(self._jump.now_s + delay, callback, *args, context=context)

    def call_at(  # type: ignore[override]
        self, when: float, callback: Any, *args: Any, context: contextvars.Context | None = None
    ) -> asyncio.TimerHandle:
        if self._rng is not None:
            when += self._rng.random() * JITTER_S
        handle = _Handle(callback, args, contextvars.copy_context() if context is None else context)
        handle._when = when  # type: ignore[attr-defined]  # it is hashed by it
        self._timers_made += 1
        heapq.heappush(self._timers, (when, self._timers_made, handle))
        return handle

    def _run_once(self) -> None:
        """Run one iteration, jumping to the next timer if nothing is ready.

        A cancelled timer stays in the heap until due.
        """
        timers, ready = self._timers, self._ready
        while timers and timers[0][2]._cancelled:
            heapq.heappop(timers)
        if not ready and not self._stopping:
            self._jump.to(timers[0][0] if timers else None)
        now_s = self._jump.now_s
        while timers and timers[0][0] <= now_s:
            ready.append(heapq.heappop(timers)[2])
        for _ in range(len(ready)):
            handle: Any = ready.popleft()
            if not handle._cancelled:
                try:
                    handle._context.run(handle._callback, *handle._args)
                except SystemExit, KeyboardInterrupt:
                    raise
                except BaseException as error:
                    self.call_exception_handler({"message": "a callback failed", "exception": error})

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:  # type: ignore[override]
        """Run `func` on the loop, now or after a delay, because a thread would make a run unrepeatable."""
        finished, process = self.create_future(), current_process()

        def work() -> None:
            if finished.cancelled():
                return  # a thread would still do the work, but its result would be discarded
            try:
                finished.set_result(func(*args))
            except Exception as e:
                finished.set_exception(e)

        if process is not None and process.slow_s and self._rng is not None:
            self.call_later(self._rng.uniform(0, process.slow_s), work)
        else:
            work()
        return finished

    def kill(self, process: Process) -> None:
        """Kill `process`. If its own code calls this, the code must raise Killed next."""
        process.alive = False
        for handle in [*self._ready, *(timer[2] for timer in self._timers)]:
            if _owner(handle) is process:
                handle.cancel()

    def unretrieved(self) -> list[BaseException]:
        """Exceptions of tasks that no code has retrieved."""
        ended = [task for task, _ in self._tasks if task.done() and task._log_traceback]
        return [error for task in ended if (error := task.exception()) and not isinstance(error, Killed)]

    def bury(self) -> None:
        """Close the coroutines of killed processes at the end of the simulation."""
        for task, owner in self._tasks:
            if not task.done():
                task._log_destroy_pending = False  # type: ignore[attr-defined]
                with contextlib.suppress(BaseException):  # in its process, so that the simulation sees it as dead
                    (contextvars.copy_context() if owner is None else owner.context).run(task.get_coro().close)
        self._tasks.clear()
        # For each asynchronous generator that these have dropped, asyncio has scheduled a coroutine that cannot run.
        for handle in list(self._ready):
            for coroutine in filter(asyncio.iscoroutine, handle._args or ()):
                coroutine.close()

    def _make_task(self, loop: Any, coro: Any, **options: Any) -> asyncio.Task[Any]:
        # Strong references: a task that is garbage collected runs its `finally` blocks, at a moment that no seed
        # decides.
        task = asyncio.Task(coro, loop=loop, **options)
        context = options.get("context")
        self._tasks.append((task, context.get(_PROCESS) if context else current_process()))
        if len(self._tasks) % 1024 == 0:
            self._tasks = [entry for entry in self._tasks if not entry[0].done()]
        return task

    def living(self) -> list[asyncio.Task[Any]]:
        """The unfinished tasks of live processes, oldest first."""
        return [task for task, owner in self._tasks if not task.done() and (owner is None or owner.alive)]

    def awaits_killed_task(self, task: asyncio.Task[Any]) -> bool:
        """Whether a task awaits a task of a killed process. Then it never ends, not even if it is cancelled."""
        awaited = task._fut_waiter  # type: ignore[attr-defined]
        return any(other is awaited and owner and not owner.alive for other, owner in self._tasks)

    def _failed(self, loop: Any, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if not isinstance(error, Killed):
            self.failures.append(f"{self.time():.6f} {context.get('message')}: {error!r}")


def _owner(handle: asyncio.Handle) -> Process | None:
    return handle._context.get(_PROCESS)  # type: ignore[attr-defined,no-any-return]


def current_process() -> Process | None:
    return _PROCESS.get()


def spawn[T](process: Process, main: Callable[[], Coroutine[Any, Any, T]]) -> asyncio.Task[T]:
    """Start `main` as a task of `process`."""
    return asyncio.get_running_loop().create_task(main(), context=process.context)


def simulate[T](main: Coroutine[Any, Any, T], rng: Random | None = None) -> T:
    """Run `main` in a new event loop that starts at time 0. Raises any exception that was not handled."""
    loop = SimLoop(rng)
    gc.disable()  # a simulation is short, and its reference cycles are collected afterwards
    try:
        result = loop.run_until_complete(main)
        _settle(loop)
        failures = [*loop.failures, *map(repr, loop.unretrieved())]
        assert not failures, "unhandled in the simulation:\n" + "\n".join(failures)
        return result
    except Exception as error:
        for failure in loop.failures[:3]:  # the most likely causes
            error.add_note(f"before that: {failure}")
        raise
    finally:
        loop.bury()
        loop.close()
        gc.enable()


def _settle(loop: SimLoop) -> None:
    """Cancel the remaining tasks of live processes, and wait for them."""
    living = [task for task in loop.living() if not loop.awaits_killed_task(task)]
    for task in living:
        task.cancel()
    if living:
        loop.run_until_complete(asyncio.wait(living, timeout=60))
