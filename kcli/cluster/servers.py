"""Server processes: their command line, waiting until they serve clients, and the records of `kcli server-start`.

A server that `kcli server-start` has started is recorded in a file, so that `kcli server-stop` finds exactly those.
"""

import os
import select
import time
from collections.abc import Callable, Iterator, Sequence
from enum import Enum
from typing import NamedTuple

from kcli.cluster import processes
from kcli.cluster.atomic_files import write_atomically, writing
from kcli.cluster.processes import Process
from kcli.errors import Failure
from kcli.files import user_directories
from kcli_server.background.import_path import python_path

START_TIMEOUT_S = 60.0
EXIT_TIMEOUT_S = 5.0  # how long a process may take to exit after its pipe has closed
POLL_S = 0.05
MAX_EVENT_BYTES = 64
SHOWN_LOG_LINES = 10
MAX_TAIL_BYTES = 64 * 1024


class RecordedServer(NamedTuple):
    """A server process started by `kcli server-start`, as described by its pid file.

    roles   the value of process.roles
    record  the path of the pid file
    """

    process: Process
    node: str
    roles: str
    config: str
    record: str


def state_dir() -> str:
    """The directory for clusters and records of servers: $XDG_STATE_HOME/kcli-kafka."""
    return user_directories.state_directory()


def server_command(config: str, overrides: Sequence[str] = ()) -> list[str]:
    """Return the command line of a server. Each override is a key=value string."""
    options = [word for text in overrides for word in ("--override", text)]
    return processes.python_command("kcli_server", [config, *options])


def server_environment() -> dict[str, str]:
    """Return this process's environment, with a PYTHONPATH that gives a server the same import order."""
    return {**os.environ, "PYTHONPATH": python_path("kcli", "kcli_server"), "PYTHONUNBUFFERED": "1"}


class StartingServer(NamedTuple):
    """A server process that does not serve clients yet.

    log_start  where this run begins in its log, in bytes
    ready      a pipe on which the server reports its startup, and which closes when it exits. Unlike a port, no other
               process can respond there
    """

    process: Process
    log: str
    log_start: int
    ready: int


def launch_server(command: Sequence[str], log: str, directory: str, inherited: Sequence[int] = ()) -> StartingServer:
    """Start a server in the background with a command from `server_command`. Raises Failure.

    inherited  file descriptors that the command line refers to
    """
    log_start = os.path.getsize(log) if os.path.exists(log) else 0
    read_end, write_end = os.pipe()
    try:
        options = ["--log", os.path.abspath(log), "--ready", str(write_end)]
        process = processes.spawn([*command, *options], log, directory, server_environment(), (write_end, *inherited))
    except BaseException:
        os.close(read_end)
        raise
    finally:
        os.close(write_end)
    return StartingServer(process, log, log_start, read_end)


class StartupEvent(Enum):
    """A starting server's report: it is ready, is waiting for a majority of the controllers, or has exited."""

    READY = "ready"
    WAITS = "waits"
    ENDED = "ended"


def next_startup_event(
    servers: Sequence[StartingServer], tick: Callable[[], None]
) -> tuple[StartingServer, StartupEvent] | None:
    """Wait until a starting server reports its state or exits; return None after START_TIMEOUT_S.

    tick  called periodically, to show progress
    """
    deadline = time.monotonic() + START_TIMEOUT_S
    poll = select.poll()
    by_pipe = {server.ready: server for server in servers}
    for pipe in by_pipe:
        poll.register(pipe, select.POLLIN)
    while not (readable := poll.poll(POLL_S * 1000)):
        if time.monotonic() >= deadline:
            return None
        tick()
    server = by_pipe[readable[0][0]]
    reports = os.read(server.ready, MAX_EVENT_BYTES).decode().split()
    return server, StartupEvent(reports[-1]) if reports else StartupEvent.ENDED


def wait_ready(server: StartingServer, label: str, tick: Callable[[], None]) -> None:
    """Wait until a server serves clients. Raises Failure: it ended, or takes too long.

    label  its name in messages, e.g. `Node 0`
    """
    try:
        while (event := next_startup_event([server], tick)) is not None and event[1] is StartupEvent.WAITS:
            pass
    finally:
        os.close(server.ready)
    if event is None:
        raise not_ready_failure(server, label)
    if event[1] is StartupEvent.ENDED:
        raise ended_failure(server, label)


def not_ready_failure(server: StartingServer, label: str) -> Failure:
    message = f"{label} is not serving clients after {START_TIMEOUT_S:.0f} s, but its process is still running."
    return _startup_failure(server, message)


def ended_failure(server: StartingServer, label: str) -> Failure:
    processes.wait_for_exit(server.process, EXIT_TIMEOUT_S)
    signal = processes.terminating_signal(server.process)
    how = f"was ended by {signal}" if signal else "ended"
    return _startup_failure(server, f"{label} {how} during startup.")


def _startup_failure(server: StartingServer, message: str) -> Failure:
    lines = log_tail(server.log, server.log_start)
    if processes.terminating_signal(server.process) == "SIGABRT":
        lines.append(f"This usually means that the server cannot create threads. {processes.PROCESS_LIMIT}")
    return Failure(message, "\n".join([*lines, f"Its log: {server.log}"]))


def log_tail(log: str, log_start: int = 0) -> list[str]:
    """The last lines of a log, from byte `log_start` on. A shorter log has been rotated since, and is all new."""
    try:
        with open(log, "rb") as file:
            end = file.seek(0, os.SEEK_END)
            file.seek(max(log_start if log_start <= end else 0, end - MAX_TAIL_BYTES))
            return file.read().decode(errors="replace").splitlines()[-SHOWN_LOG_LINES:]
    except FileNotFoundError:
        return []


def record_server(process: Process, node: str, roles: str, config: str) -> None:
    """Write a server's pid file, by which `kcli server-stop` finds the process. Raises Failure."""
    directory = _records_directory()
    pid_namespace = processes.pid_namespace()
    with writing(directory):
        os.makedirs(directory, exist_ok=True)
    namespace_number = "".join(filter(str.isdigit, pid_namespace))
    path = os.path.join(directory, f"{process.pid}{'-' * bool(namespace_number)}{namespace_number}.server")
    write_atomically(path, "\n".join([process.started, node, roles, config, pid_namespace]) + "\n")


def forget_server(server: RecordedServer) -> None:
    """Delete the pid file of a server that has exited."""
    if os.path.exists(server.record):
        os.remove(server.record)


def recorded_servers() -> list[RecordedServer]:
    """Return the running servers started by `kcli server-start`, by pid, and remove the records of exited ones."""
    running = []
    for server in _read_records():
        if processes.process_status(server.process) is None:
            forget_server(server)
        else:
            running.append(server)
    return sorted(running)


def _read_records() -> Iterator[RecordedServer]:
    """Yield the servers that `kcli server-start` recorded in this pid namespace.

    A container may share the state directory, but its processes are not visible here.
    """
    directory = _records_directory()
    if not os.path.isdir(directory):
        return
    for name in os.listdir(directory):
        pid, _, extension = name.partition(".")
        pid = pid.partition("-")[0]
        if not (pid.isdigit() and extension == "server"):
            continue
        path = os.path.join(directory, name)
        with open(path, encoding="utf-8", errors="replace") as file:
            lines = file.read().splitlines()
        if len(lines) in (4, 5) and lines[4:] in ([], [processes.pid_namespace()]):
            started, node, roles, config = lines[:4]
            yield RecordedServer(Process(int(pid), started), node, roles, config, path)


def _records_directory() -> str:
    return os.path.join(state_dir(), "servers")
