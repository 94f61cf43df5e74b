"""Requests to another host, which the agent (`kcli.hosts.ssh.remote`) carries out there.

The agent is sent over ssh and runs as long as the session. The host needs a shell and Python 3.11 or newer.
"""

import json
import shlex
import sys
from collections.abc import Callable
from importlib import resources
from types import TracebackType
from typing import Any, BinaryIO, Self

from kcli.errors import Failure
from kcli.hosts.ssh import openssh
from kcli.hosts.ssh.remote.messages import MARK

RESPONSE_S = 30.0
NO_PYTHON = 97  # an exit code that no other program uses
CHUNK = 1 << 18
# The actions that do not change a host. The port actions belong to the connectivity test.
READING = ("ping", "describe", "query", "failure", "open-ports", "close-ports", "reach")
# The local Python's minor version comes first: hosts that have it can use our compiled packages. The system's python3
# may be too old for kcli's broker, so it comes after the versions that can run it.
PYTHONS = tuple(
    dict.fromkeys(f"python3{minor}" for minor in (f".{sys.version_info.minor}", ".14", ".15", "", ".13", ".12", ".11"))
)
START_PYTHON = """for p in {pythons}; do
if "$p" -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null
then exec "$p" -c 'import sys; exec(sys.stdin.buffer.read({length}))'; fi; done; exit {code}"""
# Each module comes after those that it imports.
MODULES = (
    "messages",
    "files",
    "processes",
    "cluster_home",
    "ports",
    "service",
    "host_state",
    "kernels",
    "operator_lock",
    "main",
)
BOOTSTRAP = """\
import sys, types
for name, source in {sources!r}.items():
    module = sys.modules[name] = types.ModuleType(name)
    module.__path__ = []
    exec(compile(source, name, "exec"), module.__dict__)
module.main()
"""


def agent() -> bytes:
    """Return the agent's source: a program that defines the agent's modules and then runs its main loop."""
    sources = dict.fromkeys(
        ("kcli", "kcli.hosts", "kcli.hosts.ssh", "kcli.hosts.ssh.remote"),
        "",
    )
    for name in MODULES:
        sources[f"kcli.hosts.ssh.remote.{name}"] = (resources.files("kcli.hosts.ssh.remote") / f"{name}.py").read_text()
    return BOOTSTRAP.format(sources=sources).encode()


class Session:
    """An ssh connection to one host, where a helper script (the agent) executes kcli's requests.

    `approve_change` is called before each request that changes the host, and raises to prevent it.
    """

    def __init__(self, host: str, approve_change: Callable[[], None]) -> None:
        self._approve_change = approve_change
        source = agent()
        find = START_PYTHON.format(pythons=" ".join(PYTHONS), length=len(source), code=NO_PYTHON)
        self._ssh = openssh.Process(host, f"exec sh -c {shlex.quote(find)}")
        self._unsent = source  # it is sent with the first request

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        """End the session. The agent still finishes its current request."""
        self._ssh.close()

    def request(
        self, action: str, *, timeout_s: float = RESPONSE_S, attachment: BinaryIO | None = None, **fields: Any
    ) -> Any:
        """Send a request to the agent, and return its response. Raises SshFailure, or Failure if the agent rejects it.

        attachment  a file that is sent after the request
        """
        if action not in READING:
            self._approve_change()
        length = {} if attachment is None else {"bytes": attachment.seek(0, 2)}
        line = json.dumps({"action": action, **length, **fields}).encode() + b"\n"
        with self._ssh.time_limit(timeout_s):
            try:
                self._ssh.stdin.write(self._unsent + line)
                self._unsent = b""
                if attachment is not None:
                    attachment.seek(0)
                    while data := attachment.read(CHUNK):
                        self._ssh.stdin.write(data)
                self._ssh.stdin.flush()
                response = self._read_response()
            except BrokenPipeError:
                response = None
        if response is None:
            raise self._failure()
        if "refused" in response:
            raise Failure(response["refused"])
        return response

    def _read_response(self) -> Any:
        """Return the agent's next response, or None if the agent has exited."""
        for line in self._ssh.stdout:
            _, mark, response = line.partition(MARK.encode())
            if mark:
                return json.loads(response)
        return None

    def _failure(self) -> Failure:
        """Return a Failure that explains why the agent exited without responding."""
        code = self._ssh.wait()
        if code == NO_PYTHON:
            return Failure(
                "there is no Python 3.11 or newer", "Install Python 3.14; Apache Kafka also works with 3.11."
            )
        errors = self._ssh.errors().strip().splitlines()
        return Failure(f"kcli's agent on the host exited with {code}: {errors[-1] if errors else 'it printed nothing'}")
