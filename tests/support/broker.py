"""Runs this project's broker as a process, on free ports."""

import os
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import ClassVar

from tests.support.forks import ForkedProcess, ForkServer
from tests.support.nodes import CLUSTER_ID, Node

ROOT = Path(__file__).parent.parent.parent


class Broker(Node):
    # The fork server of each program. Only pytest sets them: benchmarks measure the start and memory of new processes.
    fork_servers: ClassVar[Mapping[str, ForkServer]] = {}

    def start_command(self) -> list[str]:
        return [sys.executable, "-m", "kcli_server", str(self.config)]

    def format_command(self) -> list[str]:
        return [sys.executable, "-m", "kcli", "storage", "format", "-t", CLUSTER_ID, "-c", str(self.config)]

    def environment(self) -> dict[str, str]:
        return {**os.environ, "PYTHONPATH": str(ROOT)}

    def spawn(self, command: list[str], log: Path) -> "subprocess.Popen[bytes] | ForkedProcess":
        environment = self.environment()
        is_this_checkout = command[:2] == [sys.executable, "-m"] and environment.get("PYTHONPATH") == str(ROOT)
        if not is_this_checkout or command[2] not in self.fork_servers:
            return super().spawn(command, log)
        log.touch()
        return self.fork_servers[command[2]].start(command[3:], self.folder, environment, [Path(os.devnull), log, log])


def kcli(
    *args: str, stdin: bytes = b"", cwd: Path | None = None, seconds: float = 60, **environment: str
) -> subprocess.CompletedProcess[bytes]:
    """Run kcli as a process."""
    return subprocess.run(
        [sys.executable, "-m", "kcli", *args],
        input=stdin,
        cwd=cwd,
        env={**os.environ, "PYTHONPATH": str(ROOT), **environment},
        capture_output=True,
        timeout=seconds,
        check=False,
    )
