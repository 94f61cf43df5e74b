"""Runs the user's kubectl, which knows their clusters and logins. `transport/port_forwards.py` opens tunnels with it.

Every request names the context and the namespace, so kubectl's current ones never matter.
"""

import base64
import fnmatch
import functools
import json
import math
import os
import re
import shutil
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from kcli import waits
from kcli.client.connection.kubectl_limit import KUBECTL_LIMIT
from kcli.client.connection.routes import KUBERNETES, KUBERNETES_GUIDE, Namespace
from kcli.errors import ConfigurationError, Failure, TunnelFailed, few_of
from kcli.printing import print_message
from kcli.system.blocking_calls import STEP_S
from kcli.system.bound_processes import BoundProcess
from kcli.system.process_start import after_fork
from kcli.text.shell_commands import quoted

TIMEOUT_S = 60.0
PROMPT_TIMEOUT_S = 300.0  # a person may have to log in with a browser
# The variable names a file whose size kcli keeps at the seconds of `waited_s`, for a parent that limits its time.
LOGIN_TIME_FILE = "KCLI_LOGIN_TIME_FILE"
_LISTENING = re.compile(rb"Forwarding from 127\.0\.0\.1:(\d+) ")
# A login plugin shares kubectl's standard error. All that begins otherwise is the plugin's.
_OWN_MESSAGE = re.compile(r"error: |Error (from server|in configuration)|Unable to (connect|listen)|The connection to")
_LOG_LINE = re.compile(r"[IWEF]\d{4} \d\d:|Warning: ")


class NotFound(TunnelFailed):
    """Kubernetes has no such object."""


class _Logins:
    """What the kubectl processes of this process share. Each of them runs the login plugin, if there is one."""

    def __init__(self) -> None:
        self.turn = threading.Lock()
        self.silent_contexts: set[str] = set()  # whose last login has succeeded without a prompt
        self._lock = threading.Lock()
        self._count = 0
        self._since_s = 0.0
        self._total_s = 0.0

    @contextmanager
    def waiting(self) -> Iterator[None]:
        self._add(1)
        try:
            yield
        finally:
            self._add(-1)

    def waited_s(self) -> float:
        return self._add(0)

    def _add(self, count: int) -> float:
        with self._lock:
            now_s = time.monotonic()
            if self._count:
                self._total_s += now_s - self._since_s
            self._since_s = now_s
            self._count += count
            return self._total_s


_logins = _Logins()
after_fork(functools.partial(_Logins.__init__, _logins))


def waited_s() -> float:
    """The time during which this process has waited for any kubectl. It says nothing about a broker."""
    return _logins.waited_s()


class Kubectl:
    """A kubectl that has ended, or that listens on `port`. Raises ConfigurationError if it cannot be started."""

    def __init__(self, *arguments: str, shares_terminal: bool = False) -> None:
        if not (program := shutil.which("kubectl")):
            raise ConfigurationError(
                f"kcli needs kubectl for --proxy {KUBERNETES}, and cannot find it",
                "Install kubectl, or add its directory to PATH.",
            )
        self.port: int | None = None
        self.output = bytearray()
        self.error: str | None = None
        self.has_prompted = self._shares_terminal = shares_terminal  # a prompt on /dev/tty cannot be noticed
        self.lacks_terminal = False
        self._last_message = ""
        self._is_settled = threading.Event()
        has_terminal = sys.stderr.isatty() and os.isatty(0)  # noqa: TID251 (a login plugin may read from it)
        try:
            self._child = BoundProcess(
                [program, *arguments], shares_input=has_terminal, shares_terminal=shares_terminal
            )
        except OSError as error:
            raise ConfigurationError(f"Cannot start {program}: {error.strerror}") from error
        threading.Thread(target=self._read_output, daemon=True).start()
        start_s = time.monotonic()
        try:
            if shares_terminal:
                waits.hide_status_line(True)
            while not self._is_settled.wait(STEP_S):
                if path := os.environ.get(LOGIN_TIME_FILE):
                    os.truncate(path, math.ceil(waited_s()))
                timeout_s = PROMPT_TIMEOUT_S if self.has_prompted else TIMEOUT_S
                if time.monotonic() - start_s > min(timeout_s, KUBECTL_LIMIT.seconds):
                    break
        finally:
            if not self._is_settled.is_set():
                self.error = "it does not respond"
                self._is_settled.set()
                self.kill()
            if self.has_prompted:
                waits.hide_status_line(False)

    def kill(self) -> None:
        self.port = None
        self._child.kill()

    def _read_output(self) -> None:
        messages = threading.Thread(target=self._read_messages, daemon=True)
        messages.start()
        with self._child.process as process:
            # A forward prints a line for each connection. Unread, they would block it.
            for line in process.stdout or ():
                if match := _LISTENING.match(line):
                    self.port = int(match[1])
                    self._is_settled.set()
                elif not self._is_settled.is_set():
                    self.output += line
            exit_code = process.wait()
            self.kill()
            messages.join(1)  # a plugin may have left a daemon that has the pipe
            if exit_code:
                self.error = self.error or self._last_message or f"it has ended with exit code {exit_code}"
            self._is_settled.set()

    def _read_messages(self) -> None:
        """Keep kubectl's last error, and show what a login plugin prints, even without a line break."""
        assert self._child.process.stderr
        with open(os.dup(self._child.process.stderr.fileno()), "rb", buffering=0) as stderr:
            while data := stderr.read(1 << 16):
                is_own = False  # a message of kubectl may have several lines
                for line in data.decode(errors="replace").splitlines(keepends=True):
                    if _OWN_MESSAGE.match(line):
                        self._last_message = line.strip().removeprefix("error: ")
                    is_own = is_own or bool(_OWN_MESSAGE.match(line) or _LOG_LINE.match(line))
                    if is_own or self._is_settled.is_set():
                        continue
                    if "/dev/tty" in line and not self._shares_terminal:
                        self.lacks_terminal = True
                    else:
                        self.has_prompted = True
                        waits.hide_status_line(True)
                        print_message(line, nl=False)


def request(namespace: Namespace, goal: str, *arguments: str) -> Kubectl:
    """Run kubectl in a namespace. Raises TunnelFailed, ConfigurationError.

    Until a login needs no prompt, one kubectl starts at a time: the plugin then asks once, and caches its token.

    goal  completes "kubectl cannot ..."
    """
    with _logins.waiting(), ExitStack() as turn:
        turn.enter_context(_logins.turn)
        if namespace.context in _logins.silent_contexts:
            turn.close()
        arguments = f"--context={namespace.context}", f"--namespace={namespace.name}", *arguments
        kubectl = Kubectl(*arguments)
        # Only if necessary, since Ctrl-C then closes the tunnel; and not within a limit, which leaves no time to reply.
        if kubectl.error and kubectl.lacks_terminal and KUBECTL_LIMIT.seconds == math.inf:
            kubectl = Kubectl(*arguments, shares_terminal=True)
        if kubectl.has_prompted:
            _logins.silent_contexts.discard(namespace.context)
        elif not kubectl.error:
            _logins.silent_contexts.add(namespace.context)
    if kubectl.error:
        raise _explain(namespace, f"kubectl cannot {goal} in {namespace}: {kubectl.error}")
    return kubectl


def _explain(namespace: Namespace, message: str) -> Failure:
    if re.search(r"context .*does not exist|context was not found", message):
        return _unknown_context(namespace)
    if denial := re.search(r'cannot (\w+) resource "([\w/]+)"', message):
        role = f"ask for a Role with the verb '{denial[1]}' on {denial[2]}: see {KUBERNETES_GUIDE}"
        return TunnelFailed(message, f"Check the namespace. If it is right, {role}.")
    command = f"kubectl --context {quoted(namespace.context)} --namespace {namespace.name} get pods,services"
    if "(NotFound)" in message:
        return NotFound(message, f"Check the name and the namespace: {command}")
    return TunnelFailed(message, f"Check that this works: {command}")


def _unknown_context(namespace: Namespace) -> ConfigurationError:
    known = context_names()
    if f"{namespace.context}/{namespace.name}" in known:
        return ConfigurationError(f"{namespace} has a context, but no namespace", f"Write {namespace}/NAMESPACE.")
    return ConfigurationError(
        f"kubectl has no context '{namespace.context}'",
        f"Use one of its contexts: {few_of(known)}" if known else "It has no contexts at all. Check KUBECONFIG.",
    )


def context_names() -> list[str]:
    """The contexts of the kubeconfig; none if it cannot be read. Raises ConfigurationError."""
    return Kubectl("config", "get-contexts", "--output=name").output.decode(errors="replace").splitlines()


def read_secret(home: Namespace, paths: frozenset[str], path: str, key: str) -> str:
    """Return a value of the Secret at `path`, [NAMESPACE/]NAME, as Strimzi's config provider does.

    paths   of all Secrets that will be read, so that one kubectl gets all those of a namespace
    key     may be a pattern, such as *.crt
    raises  ConfigurationError
    """
    namespace, name = _locate(home, path)
    names = sorted({other for place, other in (_locate(home, path) for path in paths) if place == namespace})
    data = _secrets(namespace, *names).get(name)
    if data is None:
        raise ConfigurationError(
            f"There is no Secret '{name}' in {namespace}", "Check its name and namespace in the client properties."
        )
    if not (keys := fnmatch.filter(data, key)):
        raise ConfigurationError(
            f"The Secret '{name}' in {namespace} has no key '{key}'",
            f"Use one of its keys: {', '.join(data) or 'it has none'}",
        )
    try:
        return "\n".join(base64.b64decode(data[key]).decode() for key in keys)
    except UnicodeDecodeError:
        raise ConfigurationError(
            f"The key '{key}' of the Secret '{name}' is not text", "Use keys and certificates in PEM, such as ca.crt."
        ) from None


def _locate(home: Namespace, path: str) -> tuple[Namespace, str]:
    namespace, _, name = path.rpartition("/")
    return home._replace(name=namespace or home.name), name


@functools.cache
def _secrets(namespace: Namespace, *names: str) -> dict[str, dict[str, str]]:
    arguments = "get", "--ignore-not-found", "--output=json", *(f"secret/{name}" for name in names)
    try:
        output = request(namespace, "read Secrets", *arguments).output
    except TunnelFailed as failure:
        raise ConfigurationError(failure.message, failure.advice) from failure
    document = json.loads(output) if output else {"items": []}
    return {secret["metadata"]["name"]: secret.get("data", {}) for secret in document.get("items", [document])}
