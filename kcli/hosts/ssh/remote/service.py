"""Start and stop the nodes of this host. They run as one service: kcli.hosts.ssh.keeper.

The keeper is a systemd unit, or a daemon if there is no systemd.

Source: systemctl(1).
"""

import contextlib
import json
import os
import pwd
import resource
import shutil
import signal
import subprocess
import sys
import time
from typing import Any

from kcli.hosts.ssh.remote import processes
from kcli.hosts.ssh.remote.cluster_home import forget_home, note_home
from kcli.hosts.ssh.remote.files import locked, make_parents, mount_point, read_text
from kcli.hosts.ssh.remote.messages import Rejection, Request, Response
from kcli.hosts.ssh.remote.processes import has_ended, send_signal, wait_for

FAILED = "kcli hosts: the node has ended with"  # as kcli.hosts.ssh.keeper writes it
SHOWN_LINES = 10
LOG_TAIL = 64 << 10  # bytes
KEPT_PROGRAMS = 2
UNITS = "/etc/systemd/system"
OPEN_FILES = 100_000
START_S = 120.0
STOP_S = 90.0  # then nodes are killed, like TimeoutStopSec in the systemd unit
KILL_S = 10.0
NO_PROCESS_S = 15.0  # a node that has no process for this long has failed to start
FULL_DISK_BYTES = 1 << 20  # a disk with less free space counts as full

# Nodes that this agent has started: home, node, size of its log before the start.
_started: list[tuple[str, dict[str, Any], int]] = []


def query(request: Request) -> Response:
    """Run the command line in the request's `words` on this host, and return its standard output.

    It is for commands that change nothing. Raises Rejection if the command fails.
    """
    return {"output": _run(request["words"])}


def call(request: Request) -> Response:
    """Like `query`, but for a command that changes the host: it waits for the changes of other sessions.

    creates  the directories that the command creates, whose parents must be open to the nodes' user
    """
    with locked(request["home"]):
        for directory in request.get("creates", ()):
            make_parents(directory)
        return query(request)


def _run(words: list[str]) -> str:
    result = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    if result.returncode:
        raise Rejection((result.stderr or result.stdout).strip() or f"{words[0]} exited with {result.returncode}.")
    return result.stdout


def serve(request: Request) -> Response:
    """Stop this host's nodes, start them, or both, according to `steps`.

    A restart runs the start even if the stop fails.

    unit  the name of the nodes' systemd unit, or None if their keeper runs as a daemon
    """
    home = request["home"]
    unit = request["unit"]
    with locked(home):
        try:
            if "stop" in request["steps"]:
                _stop(home, unit)
        finally:
            if "start" in request["steps"]:
                note_home(request["cluster"], home)
                _start(home, unit)
        if processes.servers(home):
            _remove_old_programs(home)
    return {}


def retire(request: Request) -> Response:
    """Stop this host's nodes permanently, so that they do not start at boot either.

    The files in `forget` are removed.
    """
    home = request["home"]
    unit = request["unit"]
    with locked(home):
        _stop(home, unit)
        if _has_unit(unit):
            _run(["systemctl", "disable", "--quiet", str(unit)])
            os.remove(os.path.join(UNITS, str(unit)))
            _run(["systemctl", "daemon-reload"])
        for path in request["forget"]:
            with contextlib.suppress(FileNotFoundError):
                os.remove(path)
        forget_home(request["cluster"])
    return {}


def failure(request: Request) -> Response:
    """Report why a Kafka node that this SSH session started has failed, as {"reason": message}.

    The reason is None if no node has failed.
    """
    for home, node, log_end in _started:
        if any(line.startswith(FAILED) for line in _log_lines(_log(node), log_end)):
            return {"reason": _exit_reason(home, node, log_end)}
    return {"reason": None}


def _has_unit(unit: str | None) -> bool:
    return unit is not None and os.path.exists(os.path.join(UNITS, unit))


def _stop(home: str, unit: str | None) -> None:
    """Stop this host's nodes, by force if necessary. Raises Rejection if a process survives SIGKILL."""
    if _has_unit(unit):
        _run(["systemctl", "stop", str(unit)])
    if (keeper := processes.keeper(home)) is not None and not _signal_and_wait([keeper], signal.SIGTERM, STOP_S):
        _kill([keeper])  # it waits for its nodes
    nodes = [server["pid"] for server in processes.servers(home).values()]  # without a keeper
    if not _signal_and_wait(nodes, signal.SIGTERM, 0 if keeper else STOP_S):
        _kill(nodes)


def _signal_and_wait(pids: list[int], number: int, seconds: float) -> bool:
    """Send a signal to processes, and return whether they all exited within `seconds`."""
    for pid in pids:
        send_signal(pid, number)
    return wait_for(lambda: all(map(has_ended, pids)), seconds)


def _kill(pids: list[int]) -> None:
    """Kill processes. Raises Rejection if a process does not exit, usually because it is blocked on a disk."""
    if not _signal_and_wait(pids, signal.SIGKILL, KILL_S):
        left = next(pid for pid in pids if not has_ended(pid))
        raise Rejection(f"Process {left} is still running after it was killed. Check for a hung disk.")


def _start(home: str, unit: str | None) -> None:
    """Start the nodes that are not running, and wait until each listens on its port.

    Raises Rejection if a node exits or takes too long. If no node was running before, none is left running.
    """
    with open(os.path.join(home, "nodes.json"), encoding="utf-8") as file:
        nodes = json.load(file)
    running = processes.servers(home)
    log_ends = {path: os.path.getsize(path) if os.path.exists(path) else 0 for path in map(_log, nodes)}
    if any(_config_path(node) not in running for node in nodes):
        _start_keeper(home, unit, nodes, running)
    _started[:] = [(home, node, log_ends[_log(node)]) for node in nodes]
    for node in nodes:
        try:
            _wait_until_listening(home, node, log_ends[_log(node)])
        except _Ended:
            reason = _exit_reason(home, node, log_ends[_log(node)])
            if not running:
                _stop(home, unit)
            raise Rejection(reason) from None


def _config_path(node: dict[str, Any]) -> str:
    """Return the path of the node's server.properties."""
    return str(node["command"][-1])


def _log(node: dict[str, Any]) -> str:
    return os.path.join(node["log"], "server.out")


def _start_keeper(home: str, unit: str | None, nodes: list[dict[str, Any]], running: dict[str, Any]) -> None:
    """Start the keeper (the nodes' supervisor), or signal a running keeper to start the missing nodes."""
    account = pwd.getpwnam(nodes[0]["user"]) if nodes[0]["user"] and os.geteuid() == 0 else None
    if account is not None:
        below = [os.path.join(home, name) for name in os.listdir(home)]
        _change_owner([*below, *(path for node in nodes for path in node["directories"])], account)
        os.chown(home, account.pw_uid, account.pw_gid)
    keeper = processes.keeper(home)
    if keeper is not None:
        send_signal(keeper, signal.SIGHUP)
        return
    if running:
        _stop(home, None)  # their keeper was killed
    if unit is None:
        _start_daemon(home, account)
        return
    _run(["systemctl", "daemon-reload"])
    _run(["systemctl", "enable", "--quiet", unit])
    _run(["systemctl", "start", unit])


def _change_owner(paths: list[str], account: pwd.struct_passwd) -> None:
    """Change the owner of files, and of directories with their contents; a directory itself is changed last."""
    for path in paths:
        if os.lstat(path).st_uid == account.pw_uid:
            continue
        for directory, directories, names in os.walk(path, topdown=False):
            for name in (*directories, *names):
                os.chown(os.path.join(directory, name), account.pw_uid, account.pw_gid, follow_symlinks=False)
        os.chown(path, account.pw_uid, account.pw_gid, follow_symlinks=False)


def _start_daemon(home: str, account: pwd.struct_passwd | None) -> None:
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    files = OPEN_FILES if hard_limit == resource.RLIM_INFINITY else min(OPEN_FILES, hard_limit)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, hard_limit))
    with open(os.path.join(home, "keeper.out"), "wb") as log:
        subprocess.Popen(
            [sys.executable, os.path.join(home, "keeper.py"), os.path.join(home, "nodes.json")],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
            cwd=home,
            user=account and account.pw_uid,
            group=account and account.pw_gid,
            extra_groups=account and [],
        )


class _Ended(Exception):
    """A node exited during startup."""


def _wait_until_listening(home: str, node: dict[str, Any], log_end: int) -> None:
    """Wait until the node's own process listens on its port, which another program might be using.

    Raises _Ended if the node exits, and Rejection on timeout.
    """
    began = time.monotonic()
    first_pid = None
    while True:
        server = processes.servers(home).get(_config_path(node))
        if server is not None and processes.listens(server["pid"], node["port"]):
            return
        if first_pid is None and server is not None:
            first_pid = server["pid"]
        # A keeper that was killed, or whose disk is full, cannot log that a node has ended.
        replaced = first_pid is not None and (server is None or server["pid"] != first_pid)
        waited_s = time.monotonic() - began
        missing = server is None and waited_s >= NO_PROCESS_S
        missing = missing and (processes.keeper(home) is None or bool(_full_disks(home, node)))
        if replaced or missing or any(line.startswith(FAILED) for line in _log_lines(_log(node), log_end)):
            raise _Ended
        if waited_s >= START_S:
            port = node["port"]
            raise Rejection(f"Its node is not listening on port {port} after {START_S:.0f} s. Its log: {_log(node)}")
        time.sleep(processes.POLL_S)


def _exit_reason(home: str, node: dict[str, Any], log_end: int) -> str:
    """Explain why a node exited: return its last log lines and any full disks."""
    lines = [line for line in _log_lines(_log(node), log_end) if not line.startswith(FAILED)][-SHOWN_LINES:]
    lines = lines or ["Its node exited without a message."]
    full = [f"The disk that is mounted at {path} is full." for path in _full_disks(home, node)]
    return "\n".join([*lines, *full, f"Its log: {_log(node)}"])


def _full_disks(home: str, node: dict[str, Any]) -> list[str]:
    """The mount points of the full disks that a node writes to."""
    paths = [path for path in (home, node["log"], *node["directories"]) if os.path.exists(path)]
    return sorted({mount_point(path) for path in paths if shutil.disk_usage(path).free < FULL_DISK_BYTES})


def _log_lines(path: str, begin: int) -> list[str]:
    """The lines of a log from byte `begin` on."""
    try:
        with open(path, "rb") as file:
            file.seek(max(begin, os.path.getsize(path) - LOG_TAIL))
            return file.read().decode(errors="replace").splitlines()
    except FileNotFoundError:
        return []


def _remove_old_programs(home: str) -> None:
    """Remove old program versions, but keep the previous version so that the cluster can roll back."""
    programs = os.path.join(home, "program")
    current = (read_text(os.path.join(home, "kcli")) or "") + (read_text(os.path.join(home, "nodes.json")) or "")
    paths = {name: os.path.join(programs, name) for name in (os.listdir(programs) if os.path.isdir(programs) else [])}
    for name, path in paths.items():
        if name in current:
            os.utime(path)
    for path in sorted(paths.values(), key=os.path.getmtime)[:-KEPT_PROGRAMS]:
        shutil.rmtree(path, ignore_errors=True)
