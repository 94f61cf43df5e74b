"""Processes, identified by pid and start time: start a detached process, signal it, and wait for it to exit.

The start time ensures that no other process is affected if the system has reused the pid.
Source: proc(5); ps(1) on systems without /proc.
"""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import NamedTuple

from kcli.cluster.atomic_files import writing
from kcli.errors import Failure
from kcli.polling import Polling

POLL_S = 0.02
PROCESS_LIMIT = "The limit comes from ulimit -u, or from the container's pids limit."
PS = "/bin/ps" if sys.platform == "darwin" else "ps"  # on macOS only Apple's own build may print rss
ENDED_STATES = ("Z", "X", "x")
_children: list[subprocess.Popen[bytes]] = []  # kept so that children that exit before this process can be reaped
_end_signals: dict[int, int] = {}  # pid -> the signal that ended the process


class Process(NamedTuple):
    """A process, identified by pid and start time.

    `started` is in the system's format, e.g. field 22 of /proc/PID/stat.
    """

    pid: int
    started: str


class ProcessStatus(NamedTuple):
    paused: bool
    rss_bytes: int
    uptime_ms: int


@contextmanager
def defer_interrupts() -> Iterator[None]:
    """Delay a Ctrl-C until the end of the block.

    An interrupt between starting a process and recording it would leave a process that no command can find.
    """
    if threading.current_thread() is not threading.main_thread():  # other threads are never interrupted
        yield
        return
    interrupts = []
    handler = signal.signal(signal.SIGINT, lambda number, frame: interrupts.append(number))
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, signal.SIG_DFL if handler is None else handler)
        if interrupts:
            signal.raise_signal(signal.SIGINT)


@contextmanager
def fork_errors() -> Iterator[None]:
    """Turn the BlockingIOError of a fork at the system's process limit into a Failure."""
    try:
        yield
    except BlockingIOError as error:
        raise Failure("The system's process limit is reached.", PROCESS_LIMIT) from error


def spawn(
    command: Sequence[str], log: str, directory: str, environment: Mapping[str, str], inherited: Sequence[int] = ()
) -> Process:
    """Start a process in a new session, in the given working directory, with its output appended to `log`.

    inherited  file descriptors that it inherits
    Raises Failure.
    """
    with writing(log):
        out = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o644)
    try:
        with fork_errors():
            child = subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=subprocess.STDOUT,
                cwd=directory,
                env=environment,
                start_new_session=True,
                pass_fds=inherited,
            )
    finally:
        os.close(out)
    _children.append(child)
    return find_process(child.pid) or Process(child.pid, "")


def find_process(pid: int) -> Process | None:
    """The running process that has this pid now."""
    info = _process_info(pid)
    return Process(pid, info.started) if info else None


def process_status(process: Process) -> ProcessStatus | None:
    """The status of a process, or None if it has ended."""
    info = _process_info(process.pid)
    if info is None or info.started != process.started:
        return None
    return ProcessStatus(info.state in ("T", "t"), info.rss_bytes, info.uptime_ms)


def send_signal(process: Process, number: signal.Signals) -> bool:
    """Send a signal to a process; return False if the process has ended."""
    if process_status(process) is None:
        return False
    try:
        os.kill(process.pid, number)
    except ProcessLookupError:  # it has ended since
        return False
    return True


def runs_in(process: Process, directory: str) -> bool | None:
    """Whether a running process has this directory as its current directory.

    Returns None if it has ended, or this is not known.
    """
    try:
        is_same = os.path.samefile(f"/proc/{process.pid}/cwd", directory)
    except OSError:
        return None
    return is_same if process_status(process) else None


def working_directories() -> set[str]:
    """The current directories of the processes that this user may examine; empty on systems without /proc."""
    directories = set()
    for pid in _visible_pids():
        # The process may have ended, or belong to another user.
        with suppress(OSError):
            directories.add(os.readlink(f"/proc/{pid}/cwd"))
    return directories


def with_variable(name: str) -> Iterator[Process]:
    """The processes that were started with this environment variable; none on systems without /proc."""
    entry = b"\0" + os.fsencode(name) + b"="
    for pid in _visible_pids():
        # The process may have ended, or belong to another user.
        with suppress(OSError), open(f"/proc/{pid}/environ", "rb") as file:
            if entry in b"\0" + file.read() and (process := find_process(pid)):
                yield process


def _visible_pids() -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdigit()] if os.path.isdir("/proc/self") else []


def pid_namespace() -> str:
    """Return the id of this process's pid namespace, which differs between containers; "" on systems without them."""
    try:
        return os.readlink("/proc/self/ns/pid")
    except OSError:
        return ""


def lock_holder(path: str) -> int | None:
    """The pid of the process that holds a lock on this file; None if there is none, or this is not known."""
    try:
        inode = f":{os.stat(path).st_ino} "
        with open("/proc/locks", encoding="ascii") as file:
            pids = [int(line.split()[4]) for line in file if inode in line and "->" not in line]
    except OSError:
        return None
    return next((pid for pid in pids if pid > 0), None)


def reap_children() -> None:
    """Collect the exit codes of children that have ended, so that they do not stay as zombies."""
    for child in _children:
        if (code := child.poll()) is not None and code < 0:
            _end_signals[child.pid] = -code
    _children[:] = [child for child in _children if child.returncode is None]


def terminating_signal(process: Process) -> str | None:
    """The name of the signal that ended a process; None if it ended otherwise, or is not our child."""
    reap_children()
    number = _end_signals.get(process.pid)
    if number is None:
        return None
    return signal.Signals(number).name if number in set(signal.Signals) else f"signal {number}"


def wait_for_exit(process: Process, timeout_s: float, tick: Callable[[], None] = lambda: None) -> bool:
    """Wait for a process to exit; return False if it still runs after `timeout_s`. `tick` is called periodically."""
    return Polling(timeout_s, POLL_S, tick=tick).until(lambda: process_status(process) is None)


class _ProcessInfo(NamedTuple):
    state: str
    started: str
    rss_bytes: int
    uptime_ms: int


def _process_info(pid: int) -> _ProcessInfo | None:
    info = _info_from_proc(pid) if os.path.isdir("/proc/self") else _info_from_ps(pid)
    reap_children()
    return None if info is None or info.state in ENDED_STATES else info


def _info_from_proc(pid: int) -> _ProcessInfo | None:
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
            fields = file.read().rpartition(")")[2].split()  # the program's name, in parentheses, may contain anything
        with open("/proc/uptime", encoding="ascii") as file:
            system_uptime_s = float(file.read().split()[0])
    except FileNotFoundError, ProcessLookupError:
        return None
    state = fields[0]
    threads = fields[17]
    started = fields[19]
    pages = fields[21]
    if state == "Z" and int(threads) > 1:
        state = "R"  # the first thread has ended, and others still hold the files
    uptime_s = system_uptime_s - int(started) / os.sysconf("SC_CLK_TCK")
    return _ProcessInfo(state, started, int(pages) * os.sysconf("SC_PAGE_SIZE"), max(0, round(uptime_s * 1000)))


def _info_from_ps(pid: int) -> _ProcessInfo | None:
    result = subprocess.run(
        [PS, "-o", "state=,rss=,etime=,lstart=", "-p", str(pid)],
        capture_output=True,
        text=True,
        check=False,
        env={**os.environ, "LC_ALL": "C", "TZ": "UTC"},
        start_new_session=True,  # Ctrl-C must not end ps: without its output, the process would count as ended
    )
    fields = result.stdout.split()
    if len(fields) < 4:
        return None
    state, rss, elapsed, *started = fields
    if state[0] == "Z" and "l" in state:  # this is how the ps of procps shows that other threads are still running
        state = "R"
    return _ProcessInfo(state[0], "-".join(started), int(rss) * 1024, _etime_ms(elapsed))


def _etime_ms(text: str) -> int:
    """Read ps's [[days-]hours:]minutes:seconds."""
    days, _, clock = text.rpartition("-")
    seconds = 0
    for part in clock.split(":"):
        seconds = seconds * 60 + int(part)
    return (int(days or 0) * 86_400 + seconds) * 1000


def python_command(module: str, arguments: Sequence[str]) -> list[str]:
    """Return the command that runs a module with this Python; `-P` keeps the current directory off sys.path."""
    return [sys.executable, "-P", "-m", module, *arguments]
