"""Finds this host's Kafka server processes, and the keeper process that supervises them.

Source: proc(5).
"""

import contextlib
import json
import os
import time
from collections.abc import Callable, Iterator
from typing import Any

from kcli.hosts.ssh.remote.files import read_text

START_DIGEST = "KCLI_HOSTS"  # an environment variable of servers, set by kcli.hosts.plan.host_files
SERVERS = (b"kcli_server", b"kafka.Kafka")  # one of these appears in every server's command line
LISTENING = "0A"  # a state in /proc/net/tcp
ENDED = frozenset({"Z", "X"})  # zombies and dead processes
POLL_S = 0.1


def servers(home: str) -> dict[str, dict[str, Any]]:
    """Return pid, uptime_ms and start_digest of each running server whose config is in `home`, by config path."""
    results, prefix = {}, os.path.join(home, "server").encode()
    for pid, words in _command_lines():
        config = next((word for word in words if word.startswith(prefix) and word.endswith(b".properties")), None)
        if config is None or not any(server in word for word in words for server in SERVERS):
            continue
        try:
            with open(f"/proc/{pid}/environ", "rb") as file:
                environment = dict(pair.partition(b"=")[::2] for pair in file.read().split(b"\0"))
            started_at = int(_stat(pid)[19])
        except (FileNotFoundError, ProcessLookupError, PermissionError):  # it has ended, or belongs to another user
            continue
        uptime_s = time.clock_gettime(time.CLOCK_BOOTTIME) - started_at / os.sysconf("SC_CLK_TCK")
        results[config.decode()] = {
            "pid": pid,
            "uptime_ms": max(round(uptime_s * 1000), 0),
            "start_digest": environment.get(START_DIGEST.encode(), b"").decode(),
        }
    return results


def keeper(home: str) -> int | None:
    """Return the pid of the keeper (the nodes' supervisor process), or None if it is not running."""
    arguments = {os.path.join(home, name).encode() for name in ("keeper.py", "nodes.json")}
    return next((pid for pid, words in _command_lines() if arguments.issubset(words)), None)


def has_starting_server(home: str) -> bool:
    """Return whether a server is running but not yet listening on its port."""
    running = servers(home)
    nodes = json.loads(read_text(os.path.join(home, "nodes.json")) or "[]") if running else []
    ports = {node["command"][-1]: node["port"] for node in nodes}
    return any(config in ports and not listens(server["pid"], ports[config]) for config, server in running.items())


def _command_lines() -> Iterator[tuple[int, list[bytes]]]:
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as file:
                words = file.read().split(b"\0")
        except (FileNotFoundError, ProcessLookupError):  # it has ended
            continue
        yield int(pid), words


def _stat(pid: int) -> list[str]:
    """The fields of /proc/PID/stat after the name of the program; the first one is the state."""
    with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
        return file.read().rpartition(")")[2].split()


def has_ended(pid: int) -> bool:
    """Return whether a process has exited. A zombie counts as exited."""
    try:
        return _stat(pid)[0] in ENDED
    except (FileNotFoundError, ProcessLookupError):
        return True


def send_signal(pid: int, number: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


def wait_for(condition: Callable[[], bool], seconds: float) -> bool:
    """Poll until `condition` is true, and return whether that happened within `seconds`."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() >= deadline:
            return False
        time.sleep(POLL_S)
    return True


def listening_sockets(port: int) -> set[str]:
    """Return the sockets listening on a port, as the `socket:[INODE]` strings used in /proc/PID/fd."""
    sockets = set()
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        with contextlib.suppress(FileNotFoundError), open(table, encoding="ascii") as file:
            for line in file.readlines()[1:]:
                fields = line.split()
                if fields[3] == LISTENING and int(fields[1].rpartition(":")[2], 16) == port:
                    sockets.add(f"socket:[{fields[9]}]")
    return sockets


def listens(pid: int, port: int) -> bool:
    """Return whether process `pid` itself is listening on `port`."""
    sockets = listening_sockets(port)
    if not sockets:
        return False
    for descriptor in _list_directory(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has been closed
            if os.readlink(f"/proc/{pid}/fd/{descriptor}") in sockets:
                return True
    return False


def _list_directory(directory: str) -> list[str]:
    try:
        return os.listdir(directory)
    except (FileNotFoundError, ProcessLookupError):
        return []
