"""Calls kcli many times, each time in a new process, which starts quickly because a fork server has imported it."""

import os
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Self

from tests.support.broker import Broker


class Calls:
    """Use as a context manager; `kcli(...)` makes one call."""

    def __enter__(self) -> Self:
        self._forks = Broker.fork_servers["kcli"]
        self._folder = tempfile.TemporaryDirectory(prefix="kcli-calls-")
        self._environment = os.environ | {"XDG_STATE_HOME": f"{self._folder.name}/state"}
        return self

    def kcli(
        self,
        args: Sequence[str],
        stdin: bytes,
        cwd: Path,
        *,
        seconds: float = 60,
        environment: Mapping[str, str] | None = None,
    ) -> "subprocess.CompletedProcess[bytes]":
        """Run kcli to its end. If that takes too long, kill it and raise subprocess.TimeoutExpired."""
        with tempfile.TemporaryDirectory(dir=self._folder.name) as folder:
            streams = source, out, err = [Path(folder, name) for name in ("in", "out", "err")]
            for stream in streams:
                stream.write_bytes(stdin if stream is source else b"")
            process = self._forks.start(list(args), cwd, self._environment | dict(environment or {}), streams)
            try:
                code = process.wait(seconds)
            except subprocess.TimeoutExpired:
                raise subprocess.TimeoutExpired(list(args), seconds, out.read_bytes(), err.read_bytes()) from None
            finally:
                process.kill()
                process.wait()
            return subprocess.CompletedProcess(list(args), code, out.read_bytes(), err.read_bytes())

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._folder.cleanup()
