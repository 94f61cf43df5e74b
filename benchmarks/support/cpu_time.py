"""Measures the CPU time that Apache Kafka and kcli need for the same work.

The time of Java's JIT compiler is left out, because compilation stops in a long-running process. That time shows
whether a JVM is warm.
"""

import ctypes
import os
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from benchmarks.support.rounds import Bench, Row, Table, in_turns

# A JVM is warm when its compiler takes less than this share of its CPU time.
MAX_COMPILER_SHARE = 0.15
MAX_WARM_UP_S = 20  # for each JVM
NOT_WARM = "Kafka's JVM was still warming up"
COMPILER_THREADS = ("C1 Compiler", "C2 Compiler")


@dataclass
class CpuTime:
    """CPU seconds, user and system: of the work itself, and of Java's JIT compiler."""

    work_s: float = 0.0
    compiler_s: float = 0.0

    @property
    def is_warm(self) -> bool:
        return self.compiler_s < MAX_COMPILER_SHARE * (self.work_s + self.compiler_s)


def compare(
    bench: Bench, what: str, table: Table, sides: Sequence[Callable[[], CpuTime]], units: int, *, jvms: int = 1
) -> Row:
    """Warm up our side and the other one, if there is one, and measure them in turn.

    The row has the microseconds for each of the `units` of a call.
    """
    is_warm = [warm_up(run, jvms * MAX_WARM_UP_S * bench.scale) for run in sides]
    runs = [*in_turns(bench.rounds, dict(enumerate(sides))).values()]
    ours, *theirs = ([run.work_s / units * 1e6 for run in side] for side in runs)
    note = "" if is_warm[-1] or runs[-1][0].is_warm else NOT_WARM
    return Row(what, "µs", (ours, theirs[0] if theirs else ()), note=note, table=table)


def warm_up(run: Callable[[], CpuTime], max_s: float) -> bool:
    """Repeat a run until no compiler is busy; returns False if that takes too long."""
    deadline = time.monotonic() + max_s
    while not run().is_warm:
        if time.monotonic() > deadline:
            return False
    return True


@contextmanager
def measuring(*pids: int) -> Iterator[CpuTime]:
    """Yield a CpuTime that, after the block, has the time that these processes and their children used in it."""
    result = CpuTime()
    total_before_s, compiler_before_s = _total_s(pids), _compiler_s(pids)
    yield result
    result.compiler_s = _compiler_s(pids) - compiler_before_s
    result.work_s = _total_s(pids) - total_before_s - result.compiler_s


def _total_s(pids: Iterable[int]) -> float:
    seconds = 0.0
    for pid in pids:
        # The clock of a process counts nanoseconds, and /proc/PID/stat only ticks of 10 ms.
        clock = ctypes.c_int()
        if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
            raise OSError(error, f"Process {pid} has no CPU clock: {os.strerror(error)}")
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        ended_children_s = (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
        children = [int(child) for (text,) in _thread_files(pid, "children") for child in text.split()]
        seconds += time.clock_gettime(clock.value) + ended_children_s + _total_s(children)
    return seconds


def _compiler_s(pids: Iterable[int]) -> float:
    threads = [files for pid in pids for files in _thread_files(pid, "comm", "schedstat")]
    return sum(int(times.split()[0]) for name, times in threads if name.startswith(COMPILER_THREADS)) / 1e9


def _thread_files(pid: int, *names: str) -> Iterator[list[str]]:
    """Yield the contents of these /proc files for each thread of a process."""
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            yield [(thread / name).read_text() for name in names]
