"""Runs this project's broker, on free ports, and kcli as processes."""

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import ClassVar, Self

from tests.support import ROOT
from tests.support.running.forks import ForkedProcess, ForkServer
from tests.support.servers.nodes import CLUSTER_ID, Node


class Broker(Node):
    cluster_id = CLUSTER_ID
    # The fork server of each program. Only pytest sets them: benchmarks measure the start and memory of new processes.
    fork_servers: ClassVar[Mapping[str, ForkServer]] = {}

    def start_command(self) -> list[str]:
        return [sys.executable, "-m", "kcli_server", str(self.config)]

    def format_command(self) -> list[str]:
        return [sys.executable, "-m", "kcli", "storage", "format", "-t", self.cluster_id, "-c", str(self.config)]

    def replace_by_cluster(self, cluster_id: str) -> None:
        """Let a new, empty cluster take over this node's addresses."""
        self.kill()
        shutil.rmtree(self.data)
        self.cluster_id = cluster_id
        self.format()
        self.start()

    def environment(self) -> dict[str, str]:
        return {**os.environ, "PYTHONPATH": str(ROOT)}

    def spawn(self, command: list[str], log: Path) -> subprocess.Popen[bytes] | ForkedProcess:
        environment = self.environment()
        is_this_checkout = command[:2] == [sys.executable, "-m"] and environment.get("PYTHONPATH") == str(ROOT)
        if not is_this_checkout or command[2] not in self.fork_servers:
            return super().spawn(command, log)
        return self.fork_servers[command[2]].start(
            command[3:], self.directory, environment, [Path(os.devnull), log, log]
        )


class RunningKcli:
    """kcli as a background process, forked if there is a fork server. The end of a `with` block kills it."""

    def __init__(self, *args: str, stdin: bytes = b"", cwd: Path | None = None, **environment: str) -> None:
        self._args = args
        with ExitStack() as cleanup:
            directory = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="kcli-streams-"))
            streams = source, self._out, self._err = [Path(directory, name) for name in ("in", "out", "err")]
            for stream in streams:
                stream.write_bytes(stdin if stream is source else b"")
            variables = {**os.environ, "PYTHONPATH": str(ROOT), **environment}
            self.process = _start_kcli(args, cwd or Path.cwd(), variables, streams)
            self._cleanup = cleanup.pop_all()

    @property
    def stdout(self) -> bytes:
        """The standard output of the process so far."""
        return self._out.read_bytes()

    @property
    def stderr(self) -> bytes:
        return self._err.read_bytes()

    def wait(self, seconds: float = 60) -> subprocess.CompletedProcess[bytes]:
        """Wait for the process to exit. Raises subprocess.TimeoutExpired, with the output so far."""
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise subprocess.TimeoutExpired(self._args, seconds, self.stdout, self.stderr) from None
        return subprocess.CompletedProcess(self._args, code, self.stdout, self.stderr)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self._cleanup.close()


def _start_kcli(
    args: Sequence[str], cwd: Path, environment: Mapping[str, str], streams: Sequence[Path]
) -> subprocess.Popen[bytes] | ForkedProcess:
    if fork_server := Broker.fork_servers.get("kcli"):
        return fork_server.start(args, cwd, environment, streams)
    with streams[0].open("rb") as source, streams[1].open("ab") as out, streams[2].open("ab") as err:
        command = [sys.executable, "-m", "kcli", *args]
        return subprocess.Popen(command, cwd=cwd, env=environment, stdin=source, stdout=out, stderr=err)


def kcli(
    *args: str, stdin: bytes = b"", cwd: Path | None = None, seconds: float = 60, **environment: str
) -> subprocess.CompletedProcess[bytes]:
    """Run kcli as a process, to its end."""
    with RunningKcli(*args, stdin=stdin, cwd=cwd, **environment) as running:
        return running.wait(seconds)
