"""Runs kcli as a process, many times. All these calls write their journals to one directory."""

import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Self

from tests.support.servers.broker import kcli


class Calls:
    """Use as a context manager; `kcli(...)` makes one call."""

    def __enter__(self) -> Self:
        self._directory = tempfile.TemporaryDirectory(prefix="kcli-calls-")
        self._environment = {"XDG_STATE_HOME": f"{self._directory.name}/state"}
        return self

    def kcli(
        self,
        args: Sequence[str],
        stdin: bytes,
        cwd: Path,
        *,
        seconds: float = 60,
        environment: Mapping[str, str] | None = None,
    ) -> subprocess.CompletedProcess[bytes]:
        """Run kcli to its end. If that takes too long, kill it and raise subprocess.TimeoutExpired."""
        return kcli(*args, stdin=stdin, cwd=cwd, seconds=seconds, **self._environment | dict(environment or {}))

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._directory.cleanup()
