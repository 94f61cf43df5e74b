"""Run commands on other hosts with the ssh of this machine, its configuration, agent and known hosts.

ssh never prompts here, but fails. Source: ssh(1), ssh_config(5); exit code 255 means that ssh itself has failed.
"""

import shlex
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import TracebackType
from typing import IO, Self

from kcli.errors import ConfigurationError, Failure

CONNECT_S = 10
SSH_FAILED = 255
OPTIONS = (
    "-T",
    *("-o", "RemoteCommand=none"),
    *("-o", "BatchMode=yes"),
    *("-o", f"ConnectTimeout={CONNECT_S}"),
    *("-o", "ServerAliveInterval=5"),
    *("-o", "ServerAliveCountMax=3"),
)
ADVICE = {  # part of a message of ssh -> what to do
    "REMOTE HOST IDENTIFICATION HAS CHANGED": (
        "If the machine was replaced, remove its old key, and accept the new one: ssh-keygen -R {}; ssh {}"
    ),
    "Host key verification failed": "Check its key, and accept it once: ssh {}",
    "Permission denied": "Install your key there: ssh-copy-id {}",
    "Could not resolve hostname": "Check the spelling, or define the name in ~/.ssh/config.",
}


def quote(word: str) -> str:
    """Quote a word for a host's login shell. Backslashes stand outside the quotes, in which fish would read them."""
    return shlex.quote(word).replace("\\", r"'\\'")


class SshFailure(Failure):
    """A host cannot be reached by ssh, or the connection has failed."""


class Process:
    """A running ssh command. Its standard error is collected in a file."""

    def __init__(self, host: str, command: str) -> None:
        """Start ssh with a command for the host. Raises ConfigurationError if ssh is not installed."""
        if (ssh := shutil.which("ssh")) is None:
            raise ConfigurationError(
                "ssh is not installed on this machine.", "Install the OpenSSH client (openssh-client)."
            )
        self.host = host
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115  # closed by close()
        self._popen = subprocess.Popen(
            [ssh, *OPTIONS, "--", host, command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._errors,
        )
        self._timed_out_s: float | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    @property
    def stdin(self) -> IO[bytes]:
        assert self._popen.stdin
        return self._popen.stdin

    @property
    def stdout(self) -> IO[bytes]:
        assert self._popen.stdout
        return self._popen.stdout

    @contextmanager
    def time_limit(self, seconds: float) -> Iterator[None]:
        """Kill ssh if the block takes longer."""

        def time_out() -> None:
            self._timed_out_s = seconds
            self._popen.kill()

        timer = threading.Timer(seconds, time_out)
        timer.daemon = True
        timer.start()
        try:
            yield
        finally:
            timer.cancel()

    def wait(self) -> int:
        """The command's exit code. Raises SshFailure: ssh itself has failed."""
        code = self._popen.wait()
        if code == SSH_FAILED or self._timed_out_s is not None:
            raise self._failure()
        return code

    def errors(self) -> str:
        """The standard error so far."""
        self._errors.seek(0)
        return self._errors.read().decode(errors="replace")

    def _failure(self) -> SshFailure:
        """Build the failure from ssh's error output, with advice for the user."""
        default_advice = f"Try it manually: ssh {self.host}"
        if self._timed_out_s is not None:
            return SshFailure(f"no response over SSH within {self._timed_out_s:.0f} s", default_advice)
        lines = [line.strip() for line in self.errors().splitlines() if line.strip()]
        message = lines[-1] if lines else "the SSH connection was closed"
        advice = default_advice
        for text, text_advice in reversed(ADVICE.items()):
            if matching := next((line for line in lines if text in line), None):
                message = matching
                advice = text_advice
        return SshFailure(message.strip("@ ").removeprefix("ssh: ").rstrip("."), advice.replace("{}", self.host))

    def hang_up(self) -> None:
        """End ssh; a thread that waits for its output gets the end of the stream."""
        if self._popen.poll() is None:
            self._popen.terminate()

    def close(self) -> None:
        """End ssh. The command on the other host is not stopped."""
        self.hang_up()
        self._popen.wait()
        for pipe in (self._popen.stdin, self._popen.stdout, self._errors):
            if pipe:
                try:
                    pipe.close()
                except BrokenPipeError:  # not all data was sent
                    continue
