"""A kcli command as a child process of the monitor.

Changes run in a pseudo-terminal, so that a command behaves as it does for a user: it shows its plan, prompts, reports
its progress, and stops cleanly when interrupted. Passwords are passed in unnamed files, because other users of the
machine can read a process's arguments.
"""

import errno
import os
import pty
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import termios
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from typing import IO

import orjson

from kcli.changes.journal import RECEIPTS
from kcli.client.connection import Connection, contexts
from kcli.command_line import prompts
from kcli.command_line.options import RESULT_FILE
from kcli.command_line.protection import APPROVED, PINNED
from kcli.command_line.suggestions import SHOWN_OPTIONS
from kcli.errors import Failure
from kcli.monitor.command_results import CommandResult
from kcli.monitor.forms.command import SECRET_FILE, FormCommand
from kcli.monitor.monitored_cluster import MonitoredCluster

MAX_OUTPUT = 256 * 1024  # bytes; only the last ones are kept
LINES = 50
COLUMNS = 100
ESCAPE_SEQUENCE = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")
QUESTION = re.compile(r"([^\n]*) \[[yY]/[nN]\]: \Z")
# What precedes a yes is a preview, which must not be read as the result.
ANSWERED_QUESTION = re.compile(r"\A(?s:.*) \[[yY]/[nN]\]: y\n|^[^\n]* \[[yY]/[nN]\]: n\n", re.MULTILINE)

# What `kcli_arguments` adds, which errors repeat. Nobody else can use that file.
PRIVATE_OPTIONS = re.compile(r"\s--bootstrap-server\s+\S+\s+--command-config\s+/dev/fd/\d+")


def kcli_arguments(words: Sequence[str], connection: Connection, files: ExitStack) -> tuple[list[str], int]:
    """Return the argv of a kcli process for this cluster, and the file descriptor of the client config.

    The process must inherit that file descriptor.

    connection  the monitor's own connection, so that a changed context cannot lead to another cluster
    """
    configs = files.enter_context(unnamed_file(_properties(connection.configs))).fileno()
    cluster = ("--bootstrap-server", connection.named, "--command-config", f"/dev/fd/{configs}")
    return [sys.executable, "-P", "-m", "kcli", *words, *cluster], configs


def pinned_variables(connection: Connection) -> dict[str, str]:
    """The environment that keeps a kcli process from reaching another cluster than the page shows."""
    return {PINNED: connection.pin.cluster_id} if connection.pin and connection.pin.cluster_id else {}


def unnamed_file(text: str) -> IO[bytes]:
    """A file that is in memory if the system allows that, since `text` may have secrets."""
    with ExitStack() as on_error:
        file: IO[bytes]
        if hasattr(os, "memfd_create"):
            file = on_error.enter_context(open(os.memfd_create("kcli"), "w+b"))
        else:
            file = on_error.enter_context(tempfile.TemporaryFile())
        file.write(text.encode())
        file.seek(0)
        on_error.pop_all()
    return file


def complete_lines(file: IO[bytes]) -> list[str]:
    """Return the lines that a command has appended to a file."""
    return [line.decode() for line in os.pread(file.fileno(), os.fstat(file.fileno()).st_size, 0).split(b"\n")[:-1]]


class CommandProcess:
    """A kcli command running in a pseudo-terminal. Raises Failure if it cannot be started.

    receipts  a file to which the command adds the entries that it writes to a journal
    results   an empty file, to which it writes its JSON result
    """

    def __init__(
        self, command: FormCommand, cluster: MonitoredCluster, receipts: IO[bytes], results: IO[bytes]
    ) -> None:
        self.was_declined = False
        self._results = results
        self._shown_options = f" {shlex.join(cluster.cluster_options)}".rstrip()
        self._output = b""
        self._answered_output = b""
        self._last_output_s = time.monotonic()
        self._lock = threading.Lock()
        self._is_closed = False
        try:
            self._start(command, cluster, receipts.fileno())
        except OSError as error:
            raise Failure(f"kcli cannot be started: {error.strerror}") from error
        self._reader = threading.Thread(target=self._read_output, daemon=True)
        self._reader.start()

    def _start(self, command: FormCommand, cluster: MonitoredCluster, receipts: int) -> None:
        with ExitStack() as files, ExitStack() as on_error:
            self._terminal, process_end = pty.openpty()
            files.callback(os.close, process_end)
            on_error.callback(os.close, self._terminal)
            termios.tcsetwinsize(process_end, (LINES, COLUMNS))
            secret = files.enter_context(unnamed_file(command.secret or "")).fileno()
            words = [word.replace(SECRET_FILE, f"@/dev/fd/{secret}") for word in command.words]
            arguments, configs = kcli_arguments(words if command.secret else command.words, cluster.connection, files)
            variables = {RECEIPTS: f"/dev/fd/{receipts}", SHOWN_OPTIONS: shlex.join(cluster.cluster_options)}
            variables[RESULT_FILE] = f"/dev/fd/{self._results.fileno()}"
            variables |= pinned_variables(cluster.connection)
            if cluster.connection.context:
                variables[contexts.MONITORED_CONTEXT] = cluster.connection.context
            if command.approved_context:
                variables[APPROVED] = command.approved_context
            self._process = subprocess.Popen(
                arguments,
                stdin=process_end if command.stdin is None else files.enter_context(unnamed_file(f"{command.stdin}\n")),
                stdout=process_end,
                stderr=process_end,
                pass_fds=[configs, secret, receipts, self._results.fileno()],
                start_new_session=True,
                # The page answers prompts, even if the monitor was started with CI set.
                env={**os.environ, "TERM": "dumb", prompts.CI: "", **variables},
            )
            on_error.pop_all()

    @property
    def screen(self) -> tuple[str, str | None]:
        """The terminal's text since the last confirmation, without yes/no prompts; and any pending prompt."""
        output = self._output
        text = PRIVATE_OPTIONS.sub(lambda _: self._shown_options, ANSWERED_QUESTION.sub("", visible_text(output)))
        text = text.replace(f"{prompts.how_to_skip()}\n", "")
        question = QUESTION.search(text[-1000:])
        if question is None:
            return text, None
        is_waiting = not self._is_closed and output is not self._answered_output
        return text.removesuffix(question[0]), question[1] if is_waiting else None

    def answer(self, *, yes: bool) -> None:
        """Respond to the pending yes/no prompt, if any.

        Each prompt gets one response, even if the user clicks twice.
        """
        with self._lock:
            if self.screen[1] is not None:
                self._answered_output = self._output
                self.was_declined = not yes
                os.write(self._terminal, b"y\n" if yes else b"n\n")

    def interrupt(self) -> None:
        """Send SIGINT to the command, as Ctrl-C does."""
        self._process.send_signal(signal.SIGINT)

    def kill(self) -> None:
        """End the command and its child processes at once."""
        with suppress(ProcessLookupError):  # it has just ended
            os.killpg(self._process.pid, signal.SIGKILL)

    def wait(self, question_timeout_s: float) -> int:
        """Wait for the command to exit, and return its exit code.

        A prompt pending for `question_timeout_s` is declined.
        """
        while self._reader.is_alive():
            self._reader.join(question_timeout_s / 10)
            if time.monotonic() - self._last_output_s >= question_timeout_s:
                self.answer(yes=False)
        return self._process.wait()

    @property
    def result(self) -> CommandResult:
        """The result of a command that has exited. It writes none if it cannot connect, or is killed."""
        if lines := complete_lines(self._results):
            return CommandResult(**orjson.loads(lines[-1]))
        return CommandResult(None, has_failed=self._process.returncode != 0)

    def _read_output(self) -> None:
        """Read until all processes that use the terminal have ended."""
        try:
            while data := os.read(self._terminal, 1 << 16):
                self._last_output_s = time.monotonic()
                self._output = (self._output + data)[-MAX_OUTPUT:]
        except OSError as error:
            if error.errno != errno.EIO:  # the end of the output, on Linux
                raise
        finally:
            with self._lock:
                self._is_closed = True
                os.close(self._terminal)


def visible_text(output: bytes) -> str:
    """Return the text that a terminal would show for `output`: a carriage return overwrites the current line."""
    text = ESCAPE_SEQUENCE.sub("", output.decode(errors="replace")).replace("\r\n", "\n")
    return "\n".join(line.rstrip("\r").rpartition("\r")[2] for line in text.split("\n"))


def _properties(configs: Mapping[str, str]) -> str:
    """Configs in the format of a properties file."""
    escaped = {
        name: value.replace("\\", "\\\\").replace("\n", "\\n").replace("\r", "\\r") for name, value in configs.items()
    }
    return "".join(f"{name}={value}\n" for name, value in escaped.items())
