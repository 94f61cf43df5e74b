"""How kcli starts processes that run its own functions: with fork on Linux, and elsewhere with spawn.

Windows has no fork. On macOS, the system's libraries can crash a forked process, for example when it resolves a name.
"""

import mmap
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from multiprocessing.context import SpawnContext

    if sys.platform == "win32":
        from multiprocessing.connection import PipeConnection

        Pipe = PipeConnection
        Context = SpawnContext
    else:
        from multiprocessing.connection import Connection
        from multiprocessing.context import ForkContext

        Pipe = Connection
        Context = ForkContext | SpawnContext

USES_FORK = sys.platform == "linux"
SAFE_PATH = "PYTHONSAFEPATH"
SET_BY_KCLI = "kcli"  # Python accepts any value


class Memory(Protocol):
    """Memory that a child process shares if it gets this object. `buf` is valid only while the object exists."""

    @property
    def buf(self) -> memoryview | None: ...


class _InheritedMemory(NamedTuple):
    buf: memoryview


@contextmanager
def shared_memory(size: int) -> Iterator[Memory]:
    """Allocate at least `size` zero bytes. Processes must receive them within this block, and keep them afterwards."""
    if USES_FORK:
        yield _InheritedMemory(memoryview(mmap.mmap(-1, size)))
        return
    from multiprocessing.shared_memory import SharedMemory

    with _safe_module_path():  # this starts Python's resource tracker
        memory = SharedMemory(create=True, size=size)
    with closing(memory):
        try:
            yield memory
        finally:
            memory.unlink()


@contextmanager
def starting() -> Iterator[Context]:
    """Yield this system's context of multiprocessing. Start its processes within this block."""
    import multiprocessing

    if sys.platform == "linux":
        yield multiprocessing.get_context("fork")
    else:
        with _safe_module_path():
            if sys.platform != "win32":
                from multiprocessing import resource_tracker

                # Otherwise the first process starts it, which unblocks the signals that the caller has blocked.
                resource_tracker.ensure_running()
            yield multiprocessing.get_context("spawn")


@contextmanager
def _safe_module_path() -> Iterator[None]:
    """Keep new interpreters from importing a file of the current directory, such as a user's random.py."""
    if os.environ.get(SAFE_PATH):
        yield
        return
    os.environ[SAFE_PATH] = SET_BY_KCLI
    try:
        yield
    finally:
        restore_environment()


def after_fork(reset: Callable[[], object]) -> None:
    """Call `reset` in each process that is forked from this one."""
    if sys.platform != "win32":
        os.register_at_fork(after_in_child=reset)


def restore_environment() -> None:
    """Undo what `starting` has set. A spawned process calls this, since it may run a user's program to get a token."""
    if os.environ.get(SAFE_PATH) == SET_BY_KCLI:
        del os.environ[SAFE_PATH]


def signal_main_thread(number: int) -> None:
    """From another thread, let the main thread run its handler of a signal."""
    if sys.platform == "win32":
        signal.raise_signal(number)
    else:
        main_thread = threading.main_thread().ident
        assert main_thread is not None, "it has been started"
        signal.pthread_kill(main_thread, number)
