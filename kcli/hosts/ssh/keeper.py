"""keeper.py nodes.json: run all nodes of a host as one service. `kcli hosts up` copies this file to the host.

nodes.json has for each node: its command; port; environment, in addition to the keeper's; log, a directory; core, the
CPU core that it is pinned to, or null. A node that fails is restarted; a node that was stopped is not. SIGHUP starts
the nodes that are not running. SIGTERM stops all nodes, the first last: it may be their controller.

Source: signal(7); sched_setaffinity(2).
"""

import contextlib
import functools
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from typing import Any

RESTART_DELAY_S = 2.0  # from the end of a node to its next start
LOG_CHECK_S = 10.0  # between two checks of the size of logs
MAX_LOG_BYTES = 100 << 20  # of a log, and of the old part that is kept
SIGNALS = (signal.SIGCHLD, signal.SIGHUP, signal.SIGINT, signal.SIGTERM)
STOPPED = (0, -signal.SIGTERM, 128 + signal.SIGTERM)  # exit codes of a node that was stopped; the last is Java's
FAILED = "kcli hosts: the node has ended with"  # in its log


def output_path(node: dict[str, Any]) -> str:
    """The file with the output of a node."""
    return os.path.join(node["log"], "server.out")


def rotate(path: str) -> None:
    """Copy a long log to PATH.1, and empty it; the node continues to write to the same file."""
    if os.path.getsize(path) > MAX_LOG_BYTES:
        try:
            shutil.copyfile(path, f"{path}.1")
        except OSError:  # the disk is full: new lines are more important than old lines
            with contextlib.suppress(FileNotFoundError):
                os.remove(f"{path}.1")
        os.truncate(path, 0)


class Keeper:
    """Supervises a host's nodes. `running` and `start_at` (scheduled starts) are keyed by the node's log directory."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._nodes: dict[str, dict[str, Any]] = {}
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.start_at: dict[str, float] = {}
        self._stopping: set[str] = set()

    def load(self) -> None:
        """Read nodes.json, and schedule the start of the nodes that do not run."""
        with open(self._path, encoding="utf-8") as file:
            self._nodes |= {node["log"]: node for node in json.load(file)}
        self.start_at = dict.fromkeys(self._nodes.keys() - self.running.keys(), 0.0)

    def start(self) -> None:
        """Start the nodes that are due."""
        for name in [name for name, start_at in self.start_at.items() if time.monotonic() >= start_at]:
            node = self._nodes[name]
            os.makedirs(name, exist_ok=True)
            with open(output_path(node), "ab") as log:
                self.running[name] = subprocess.Popen(
                    node["command"],
                    env={**os.environ, "LOG_DIR": name, **node["environment"]},
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    preexec_fn=functools.partial(_prepare_process, node["core"]),
                )
            del self.start_at[name]

    def check(self) -> None:
        """Schedule a restart of each node whose process has crashed, and rotate the running nodes' log files."""
        for name, process in [*self.running.items()]:
            path = output_path(self._nodes[name])
            if process.poll() is None:
                rotate(path)
                continue
            del self.running[name]
            if process.returncode not in STOPPED:
                _append_line(path, f"{FAILED} {process.returncode}; it is started again.\n")
                self.start_at[name] = time.monotonic() + RESTART_DELAY_S

    def stop(self) -> None:
        """Send SIGTERM to the nodes; to the first node only after the others have exited."""
        self.start_at.clear()
        for name, process in self.running.items():
            if name not in self._stopping and (name != next(iter(self._nodes)) or len(self.running) == 1):
                self._stopping.add(name)
                process.terminate()


def _append_line(path: str, line: str) -> None:
    """Append a line to a log. On a full disk the line is lost, but the keeper continues."""
    with contextlib.suppress(OSError), open(path, "a", encoding="utf-8") as log:
        log.write(line)


def _prepare_process(core: int | None) -> None:
    """Unblock signals and pin the process to a CPU core. Runs in a node's process between fork and exec."""
    signal.pthread_sigmask(signal.SIG_UNBLOCK, SIGNALS)
    if core in os.sched_getaffinity(0):
        os.sched_setaffinity(0, {core})


def main(path: str) -> None:
    """Start and supervise the Kafka nodes listed in the JSON file at `path`, until all have stopped."""
    signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    keeper, stopping = Keeper(path), False
    keeper.load()
    while True:
        keeper.check()
        if stopping:
            keeper.stop()
        keeper.start()
        if not keeper.running and not keeper.start_at:
            return
        received = signal.sigtimedwait(SIGNALS, RESTART_DELAY_S if keeper.start_at else LOG_CHECK_S)
        if received and received.si_signo == signal.SIGHUP:
            keeper.load()
        stopping |= received is not None and received.si_signo in (signal.SIGINT, signal.SIGTERM)


if __name__ == "__main__":
    main(sys.argv[1])
