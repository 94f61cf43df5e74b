"""python -m kcli.cluster.guard: clean up after test clusters when the process that started them has ended.

It reads its cleanup tasks from standard input, one JSON list per line. The owner has ended when the input ends, or when
this process gets another parent, since a child of the owner may keep the input open.
"""

import atexit
import json
import os
import select
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from kcli.cluster import processes, servers
from kcli.errors import Failure

CHECK_INTERVAL_S = 1.0
READ_BYTES = 1 << 16
EXIT_TIMEOUT_S = 5.0
# The kinds of cleanup task, in the order in which they are carried out.
PROCESS_GROUP, PROCESS, VARIABLE, NODES, DIRECTORY = DUTIES = "group", "process", "variable", "nodes", "directory"
_guards: dict[int, subprocess.Popen[bytes]] = {}  # by the pid of the owner: a forked process needs its own


def kill_nodes_at_exit(cluster: str) -> None:
    """Have the nodes of the cluster in this directory killed when this process ends, however it ends.

    Raises Failure.
    """
    _add_duty(NODES, cluster)


def remove_at_exit(directory: str) -> None:
    _add_duty(DIRECTORY, directory)


def kill_process_at_exit(pid: int, *, with_group: bool) -> None:
    """Have a process killed when this process ends. `with_group` kills the whole process group that `pid` leads."""
    if with_group:
        _add_duty(PROCESS_GROUP, pid)
    elif process := processes.find_process(pid):
        _add_duty(PROCESS, process)


def kill_heirs_at_exit(variable: str) -> None:
    """Have all processes that inherited this environment variable killed when this process ends, even daemons."""
    _add_duty(VARIABLE, variable)


@contextmanager
def scope() -> Iterator[None]:
    """Run the cleanup tasks added within this block when the block ends, or earlier if this process dies."""
    outer = _guards.pop(os.getpid(), None)
    try:
        yield
    finally:
        _wait_for_guard(os.getpid())
        if outer is not None:
            _guards[os.getpid()] = outer


def _add_duty(kind: str, subject: object) -> None:
    guard = _guards.get(os.getpid()) or _start_guard()
    assert guard.stdin
    guard.stdin.write(json.dumps([kind, subject]).encode() + b"\n")
    guard.stdin.flush()


def _start_guard() -> subprocess.Popen[bytes]:
    with processes.fork_errors():
        guard = subprocess.Popen(
            processes.python_command("kcli.cluster.guard", [str(os.getpid())]),
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            env=servers.server_environment(),
            start_new_session=True,
        )
    _guards[os.getpid()] = guard
    atexit.register(_wait_for_guard, os.getpid())
    return guard


def _wait_for_guard(owner: int) -> None:
    if owner == os.getpid() and owner in _guards:
        _guards.pop(owner).communicate()


def main(owner: int) -> None:
    lines = b""
    while True:
        if not select.select([0], [], [], CHECK_INTERVAL_S)[0]:
            if os.getppid() != owner:
                break
        elif data := os.read(0, READ_BYTES):
            lines += data
        else:
            break
    for kind, subject in sorted(map(json.loads, lines.splitlines()), key=lambda duty: DUTIES.index(duty[0])):
        # A process that has already exited, or cannot be killed, must not stop the remaining cleanup.
        with suppress(Failure, OSError):
            if kind == PROCESS_GROUP:
                os.killpg(subject, signal.SIGKILL)
            elif kind == PROCESS:
                processes.send_signal(processes.Process(*subject), signal.SIGKILL)
            elif kind == VARIABLE:
                _kill_heirs(subject)
            elif kind == NODES:
                _kill_nodes(subject)
            else:
                shutil.rmtree(subject, ignore_errors=True)


def _kill_heirs(variable: str) -> None:
    """Kill all processes that have this environment variable.

    Repeat until none is left, since they may start others.
    """
    killed: set[processes.Process] = set()
    while heirs := set(processes.with_variable(variable)) - killed:
        for process in heirs:
            with suppress(PermissionError):
                processes.send_signal(process, signal.SIGKILL)
        killed |= heirs
    for process in killed:
        processes.wait_for_exit(process, EXIT_TIMEOUT_S)


def _kill_nodes(cluster: str) -> None:
    from kcli.cluster.local_cluster import LocalCluster  # a slow import, not needed before

    for directory in LocalCluster(cluster).directories():
        with suppress(Failure):
            directory.kill()


if __name__ == "__main__":
    main(int(sys.argv[1]))
