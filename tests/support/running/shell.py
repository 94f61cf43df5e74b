"""A user's shell in which kcli has a private directory.

kcli's contexts, journals and local cluster therefore end with the shell.
"""

import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

TIMEOUT_S = 120


class Shell:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("KCLI_")} | {
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "XDG_CONFIG_HOME": str(directory / ".config"),
            "XDG_STATE_HOME": str(directory),
        }

    def run(self, line: str, *, stdout: int | None = None) -> str:
        """Run a line. Its output and errors go to our standard output, unless `stdout` is a pipe."""
        return subprocess.run(
            ["sh", "-c", line], cwd=self.directory, env=self.environment, stdout=stdout, stderr=subprocess.STDOUT,
            text=True, timeout=TIMEOUT_S, check=True,
        ).stdout  # fmt: skip

    def output(self, line: str) -> str:
        return self.run(line, stdout=subprocess.PIPE)

    @contextmanager
    def in_background(self, line: str) -> Iterator[None]:
        with subprocess.Popen(
            ["sh", "-c", line],
            cwd=self.directory,
            env=self.environment,
            stdout=subprocess.DEVNULL,
            start_new_session=True,
        ) as process:
            try:
                yield
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGTERM)

    def use_local_cluster(self) -> None:
        """Send the following commands to the local cluster, whichever ports it has."""
        servers = json.loads(self.output("kcli cluster status --output json"))["bootstrapServers"]
        self.output(f"kcli context set local --bootstrap-server {servers}")


@contextmanager
def temporary_shell(parent: Path | None = None) -> Iterator[Shell]:
    with tempfile.TemporaryDirectory(prefix="kcli-", dir=parent) as directory:
        shell = Shell(Path(directory))
        try:
            yield shell
        finally:
            if (shell.directory / "kcli-kafka" / "clusters" / "default").exists():
                shell.output("kcli cluster down")
