"""Starts kcli and its server many times, each time as a new process, but imports their modules only once.

`python -m tests.support.forks PROGRAM` imports a program, and forks a child for each start. From there on, the child is
what `python -m PROGRAM` is: it has its own arguments, folder, environment, standard streams, signals and exit code.
"""

import gc
import importlib
import json
import os
import pkgutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

ROOT = Path(__file__).parent.parent.parent
CRASHED = 70
POLL_S = 0.004
TURN_S = 0.05  # a thread that waits for a child lets other threads use the fork server this often
# What a program imports only when it needs it. Importing would be two thirds of a short command.
LAZY_PACKAGES = {"kcli": ("kcli", "kcli_protocol"), "kcli_server": ("kcli_server.handlers", "kcli_protocol")}
LAZY_LIBRARIES = {"kcli": ("aiokafka.record", "crc32c", "tabulate"), "kcli_server": ("aiokafka.record", "uvloop")}
# Few tests need these. They would slow down each fork, and pyarrow starts threads, which a child would lack.
LEFT_OUT = ("kcli.commands.hosts", "kcli.commands.sql", "kcli.monitor", "kcli.pytest_plugin")


class ForkServer:
    """Starts processes of one program. Its own process begins with the first start, and ends with `close`."""

    def __init__(self, program: str) -> None:
        self._program, self._lock = program, threading.Lock()
        self._process: subprocess.Popen[str] | None = None
        # The test that needs the first start may have changed the environment.
        self._environment = dict(os.environ)

    def start(
        self, args: Sequence[str], cwd: Path, environment: Mapping[str, str], streams: Sequence[Path]
    ) -> "ForkedProcess":
        """Start the program. The streams are the file that it reads, and the two to which it appends."""
        start = {"args": args, "cwd": str(cwd), "environment": dict(environment), "streams": list(map(str, streams))}
        return ForkedProcess(self, args, self._request(start))

    def exit_code(self, pid: int, seconds: float) -> int | None:
        """Wait for the end of a child. Returns None if it still runs after this time."""
        return self._request({"pid": pid, "seconds": seconds})

    def close(self) -> None:
        if self._process:
            assert self._process.stdin
            assert self._process.stdout
            self._process.stdin.close()
            self._process.wait()
            self._process.stdout.close()

    def _request(self, request: Mapping[str, object]) -> Any:
        with self._lock:
            if self._process is None:
                command = [sys.executable, "-m", __name__, self._program]
                pipe = subprocess.PIPE
                self._process = subprocess.Popen(
                    command, cwd=ROOT, env=self._environment, stdin=pipe, stdout=pipe, text=True
                )
            assert self._process.stdin
            assert self._process.stdout
            # A test that is stopped by its time-out leaves a response unread: each has the id of its request.
            request_id = time.monotonic_ns()
            self._process.stdin.write(json.dumps([request_id, request]) + "\n")
            self._process.stdin.flush()
            while True:
                response_id, response = json.loads(self._process.stdout.readline())
                if response_id == request_id:
                    return response


class ForkedProcess:
    """The part of `subprocess.Popen` that tests use, for a child of a fork server."""

    def __init__(self, server: ForkServer, args: Sequence[str], pid: int) -> None:
        self._server, self.args, self.pid = server, args, pid
        self.returncode: int | None = None

    def poll(self, seconds: float = 0) -> int | None:
        if self.returncode is None and (code := self._server.exit_code(self.pid, seconds)) is not None:
            self.returncode = code
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        began = time.monotonic()
        while (code := self.poll(TURN_S)) is None:
            if timeout is not None and time.monotonic() - began > timeout:
                raise subprocess.TimeoutExpired(self.args, timeout)
        return code

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            os.kill(self.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


def serve(program: str) -> None:
    """Answer requests, a line of JSON each: a start with the id of the process, and a wait with its exit code."""
    gc.disable()
    importlib.import_module(f"{program}.__main__")
    for package in LAZY_PACKAGES[program]:
        _import_with_all_modules(package)
    for library in LAZY_LIBRARIES[program]:
        importlib.import_module(library)
    gc.freeze()  # or else each child would copy the memory that its garbage collector examines
    gc.enable()
    exit_codes: dict[int, int] = {}
    for line in sys.stdin:
        request_id, request = json.loads(line)
        if "pid" in request:
            response = _wait(request["pid"], request["seconds"], exit_codes)
        else:
            response = os.fork() or _run(program, request)
            exit_codes.pop(response, None)
        sys.stdout.write(json.dumps([request_id, response]) + "\n")
        sys.stdout.flush()


def _import_with_all_modules(name: str) -> None:
    if name not in LEFT_OUT:
        for module in pkgutil.iter_modules(getattr(importlib.import_module(name), "__path__", ())):
            _import_with_all_modules(f"{name}.{module.name}")


def _wait(pid: int, seconds: float, exit_codes: dict[int, int]) -> int | None:
    deadline = time.monotonic() + seconds
    while pid not in exit_codes:
        ended, status = os.waitpid(pid, os.WNOHANG)
        if ended:
            exit_codes[pid] = os.waitstatus_to_exitcode(status)
        elif time.monotonic() >= deadline:
            return None
        else:
            time.sleep(POLL_S)
    return exit_codes[pid]


def _run(program: str, start: Mapping[str, Any]) -> NoReturn:
    code: object = CRASHED
    try:
        for descriptor, path in enumerate(start["streams"]):
            opened = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND if descriptor else os.O_RDONLY, 0o600)
            os.dup2(opened, descriptor)
            os.close(opened)
        os.chdir(start["cwd"])
        os.environ.clear()
        os.environ.update(start["environment"])
        sys.stdin = os.fdopen(0, closefd=False)
        sys.argv = [program, *start["args"]]
        main = sys.modules[f"{program}.__main__"].main
        code = main() if program == "kcli" else main(start["args"])
    except SystemExit as e:
        code = e.code
    except BaseException:
        sys.excepthook(*sys.exc_info())
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code if isinstance(code, int) else int(code is not None))


if __name__ == "__main__":
    serve(sys.argv[1])
