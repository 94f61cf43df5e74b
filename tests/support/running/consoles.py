"""Shared by tests of the console tools: kcli as a process, with a small cluster that can misbehave."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path

from kcli.client.pipeline.encoding import OpenBatch
from tests.support import ROOT
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.running.calls import Calls
from tests.support.running.terminal import Terminal

SCHEMAS = ROOT / "schemas" / "output"
SECONDS = 60
XTERM = {"TERM": "xterm", "COLUMNS": "80"}
END_MARK = b"(end)"


class Kcli:
    """Runs kcli commands against `cluster`."""

    def __init__(self, calls: Calls, cluster: LogCluster, work: Path) -> None:
        self._calls, self.cluster, self._work = calls, cluster, work

    def __call__(self, line: str, stdin: bytes = b"", *more: str) -> tuple[bytes, str, int]:
        """Run a kcli command, and return its standard output, standard error and exit code."""
        args = [*line.split(), *more, "--bootstrap-server", self.cluster.bootstrap]
        result = self._calls.kcli(args, stdin, self._work, seconds=SECONDS)
        return result.stdout, result.stderr.decode(), result.returncode

    def produce(self, options: str, stdin: bytes) -> tuple[bytes, str, int]:
        return self(f"console-producer --topic t --timeout 0 {options}", stdin)

    def consume(self, options: str, *more: str) -> tuple[bytes, str, int]:
        return self(f"console-consumer --topic t {options}", b"", *more)

    def on_terminal(self, line: str, until_shown: bytes | None = None) -> tuple[list[str], int]:
        """Run kcli on an 80-column terminal; return its lines and exit code.

        Sends Ctrl-C once `until_shown` appears.
        """
        with closing(Terminal()) as terminal, os.fdopen(terminal.theirs, "wb") as screen:
            with self.running(line, XTERM, stdin=subprocess.DEVNULL, stdout=screen, stderr=screen) as process:
                if until_shown is not None:
                    terminal.shows(until_shown)
                    process.send_signal(signal.SIGINT)
                code = process.wait(SECONDS)
            screen.write(END_MARK)
            screen.flush()
            terminal.shows(END_MARK)
            return terminal.shown.removesuffix(END_MARK).decode().splitlines(), code

    @contextmanager
    def running(
        self, line: str, variables: Mapping[str, str] = {}, **streams: object
    ) -> Iterator[subprocess.Popen[bytes]]:
        args = [sys.executable, "-m", "kcli", *line.split(), "--bootstrap-server", self.cluster.bootstrap]
        environment = {**os.environ, "PYTHONPATH": str(ROOT), **variables}
        chosen = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | streams
        with subprocess.Popen(args, cwd=self._work, env=environment, **chosen) as process:  # type: ignore[call-overload]
            try:
                yield process
            finally:
                process.kill()


def fill(
    cluster: LogCluster,
    *records: tuple[bytes | None, bytes | None],
    topic: str = "t",
    partition: int = 0,
    first_ms: int = 1000,
) -> None:
    """Append one batch; the timestamps of its records count from `first_ms`."""
    batch = OpenBatch(first_ms)
    for index, (key, value) in enumerate(records):
        batch.add(key, value, (), first_ms + index)
    cluster.logs[topic, partition].append(b"".join(batch.close(0).pieces()))


def numbers(count: int) -> list[tuple[None, bytes]]:
    return [(None, b"%d" % number) for number in range(count)]
