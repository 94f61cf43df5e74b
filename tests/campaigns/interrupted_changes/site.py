"""Local addresses that are served by a simulated cluster, and commands that run against these addresses.

Each command is a separate process, so it can be killed and can have a terminal. This process forwards the command's
requests one at a time, and the simulation runs only then.
"""

import asyncio
import contextlib
import fcntl
import os
import pty
import re
import select
import shlex
import signal
import socket
import sys
import termios
import traceback
from typing import NamedTuple

from kcli import cli
from tests.campaigns.interrupted_changes.clock import CLOCK, real_time_s
from tests.campaigns.interrupted_changes.cluster import CLIENT_PORT, REGISTRY_PORT, Cluster
from tests.campaigns.interrupted_changes.wire import HttpRequest, KafkaRequest, Upstream
from tests.sim.loop import SimLoop

CLUSTER_IDS = ("MkU3OEVBNTcwNTJENDM2Qg", "b3RoZXItY2x1c3Rlci1pZA")
CONTEXT = "prod"
PROMPT = re.compile(rb"\[y/N\]: $|\(y/n\)\r\n$|(name of the context: )$")
CRASHED = 99
COMMAND_TIMEOUT_S = 120
# The most that the cluster's clock advances for a sleep of the command: an idle simulation costs time, too.
MAX_CATCH_UP_S = 2.0


class Result(NamedTuple):
    """A command's exit code and output. The exit code is negative if the command was killed."""

    code: int
    output: str


class Observer:
    """Hooks for a command's requests and prompts. By default, all requests are forwarded and all prompts confirmed."""

    def on_request(self, request, forward):
        """Return the response to a request, or None to close the connection."""
        return forward()

    def on_handshake(self, request, forward):
        """As `on_request`, for a request that only sets up a connection."""
        return forward()

    def ready_connections(self, pid, poll):
        """Return the connections to serve next. `poll` returns those on which the command has sent something."""
        return poll()

    def on_prompt(self):
        """Called when the command waits at a confirmation prompt."""


class Site:
    """Local ports in front of simulated clusters.

    `cluster` is the one of `clusters` that currently serves the ports. Commands cannot reach the `unplugged` nodes.
    """

    def __init__(self, layout, directory, cluster_class=Cluster, cluster_ids=CLUSTER_IDS):
        self.directory = directory
        self.loop = SimLoop()
        self._listeners = {
            socket.create_server(("127.0.0.1", 0)): target
            for target in [*((node, CLIENT_PORT) for node in range(layout.brokers)), (0, REGISTRY_PORT)]
        }
        *ports, self.registry_port = (listener.getsockname()[1] for listener in self._listeners)
        self.addresses = [f"127.0.0.1:{port}" for port in ports]
        self.address = self.addresses[0]
        self.clusters = [
            self.wait(_start(cluster_class, cluster_id, layout, ports, directory)) for cluster_id in cluster_ids
        ]
        self.cluster = self.clusters[0]
        self.unplugged = set()
        self.is_in_script = False  # otherwise a command on a terminal leads its session
        self._running = []

    def close(self):
        for listener in self._listeners:
            listener.close()
        self.loop.bury()
        self.loop.close()

    def wait(self, coroutine):
        return self.loop.run_until_complete(coroutine)

    def pass_time(self, seconds):
        self.wait(asyncio.sleep(seconds))

    def facts(self):
        return self.wait(self.cluster.facts())

    def switch_to(self, cluster):
        """Route the local addresses to `cluster`, which breaks all connections."""
        self.cluster = cluster
        for command in self._running:
            command.disconnect()

    def kill(self):
        os.kill(self._running[-1].pid, signal.SIGKILL)

    def run(self, line, home, observer=None, *, is_typed=False):
        """Run a kcli command, which may end with `< FILE` or `> FILE`. Another running command is paused meanwhile."""
        interrupted = self._running[-1] if self._running else None
        if interrupted:
            os.kill(interrupted.pid, signal.SIGSTOP)
            os.waitid(os.P_PID, interrupted.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            interrupted.accept_waiting()
        command = _Command(self, self._listeners, observer or Observer())
        self._running.append(command)
        try:
            return command.run(line, home, is_typed=is_typed)
        finally:
            self._running.pop()
            if interrupted:
                os.kill(interrupted.pid, signal.SIGCONT)

    def call_kcli(self, words):
        """Run a command line in the command's own process, and return its exit code."""
        return cli.run(words)

    def require(self, lines, home):
        for line in lines:
            result = self.run(line, home)
            assert result.code == 0, f"kcli {line}: {result}"


class _Connection:
    def __init__(self, node, port):
        self.node = node
        self.port = port
        self.received = b""
        self.upstream = None


class _Command:
    def __init__(self, site, listeners, observer):
        self._site = site
        self._listeners = listeners
        self._observer = observer
        self._connections = {}
        self._skipped_s = CLOCK.skipped_s
        self.pid = None

    def run(self, line, home, *, is_typed):
        ours, theirs = pty.openpty() if is_typed else os.pipe()
        self.pid = os.fork()
        if self.pid == 0:
            _become_command(self._site, line, home, theirs)
        os.close(theirs)
        try:
            output = self._serve(ours)
        except BaseException:
            os.kill(self.pid, signal.SIGKILL)
            raise
        finally:
            status = os.waitpid(self.pid, 0)[1]
            os.close(ours)
            self.accept_waiting()
            self.disconnect()
        return Result(os.waitstatus_to_exitcode(status), output.decode(errors="replace"))

    def _serve(self, terminal):
        """Forward requests and confirm prompts until the command ends. Return the command's output."""
        output, deadline = b"", real_time_s() + COMMAND_TIMEOUT_S
        while True:
            assert real_time_s() < deadline, f"the command does not end: {output[-2000:]!r}"
            ready = select.select([terminal, *self._listeners, *self._connections], [], [], 1)[0]
            if terminal in ready:
                if not (data := _read(terminal)):
                    return output
                output += data
                if prompt := PROMPT.search(output):
                    self._observer.on_prompt()
                    os.write(terminal, f"{CONTEXT if prompt[1] else 'y'}\n".encode())
            for client in self._observer.ready_connections(self.pid, self._poll):
                if client in self._connections:
                    with CLOCK.serving():
                        self._receive(client)

    def _poll(self):
        self.accept_waiting()
        return select.select(self._connections, [], [], 0)[0]

    def accept_waiting(self):
        while waiting := select.select(self._listeners, [], [], 0)[0]:
            client = waiting[0].accept()[0]
            # As on a broker. Otherwise the second of two pipelined responses waits for a delayed acknowledgement.
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._connections[client] = _Connection(*self._listeners[waiting[0]])

    def disconnect(self):
        for client in [*self._connections]:
            self._close(client)

    def _close(self, client):
        connection = self._connections.pop(client, None)
        if connection is not None and connection.upstream is not None:
            self._site.wait(_abort(connection.upstream))
        client.close()

    def _receive(self, client):
        connection = self._connections[client]
        kind = HttpRequest if connection.port == REGISTRY_PORT else KafkaRequest
        if not (data := _read(client.fileno())):
            self._close(client)
        connection.received += data
        while client in self._connections and (length := kind.length(connection.received)):
            request = kind(connection.received[:length], is_first=connection.upstream is None)
            connection.received = connection.received[length:]

            def forward(request=request):
                return self._site.wait(self._forward(connection, request))

            respond = self._observer.on_handshake if request.is_handshake else self._observer.on_request
            response = respond(request, forward)
            if response is None or client not in self._connections:
                self._close(client)
                return
            # A killed command reads nothing any more.
            with contextlib.suppress(ConnectionError):
                client.sendall(response)

    async def _forward(self, connection, request):
        await asyncio.sleep(min(CLOCK.skipped_s - self._skipped_s, MAX_CATCH_UP_S))
        self._skipped_s = CLOCK.skipped_s
        if connection.node in self._site.unplugged:
            return None
        if connection.upstream is None:
            host = self._site.cluster.network.host("client")
            try:
                connection.upstream = await host.dial(Upstream, f"node{connection.node}", connection.port)
            except OSError:  # the node is down
                return None
        return await connection.upstream.exchange(request)


async def _start(cluster_class, cluster_id, layout, ports, directory):
    cluster = cluster_class(cluster_id, layout, ports, directory / cluster_id)
    await cluster.up()
    return cluster


async def _abort(upstream):
    upstream.transport.abort()


def _read(descriptor):
    """Read from a descriptor. Return b"" at the end, which a terminal and a reset connection report as errors."""
    try:
        return os.read(descriptor, 1 << 16)
    except OSError:
        return b""


def _continue_in_child():
    """Continue in a child, as the command of a script does. This process waits for it, and exits with its code."""
    if pid := os.fork():
        os._exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))


def _become_command(site, line, home, output):
    """Run a kcli command in this forked process, and exit."""
    try:
        os.chdir(site.directory)
        words, _, input_file = line.partition(" < ")
        words, _, output_file = words.partition(" > ")
        if os.isatty(output):  # noqa: TID251
            os.setsid()
            fcntl.ioctl(output, termios.TIOCSCTTY, 0)
            if site.is_in_script:
                _continue_in_child()
        source = output if os.isatty(output) and not input_file else os.open(input_file or os.devnull, os.O_RDONLY)  # noqa: TID251
        results = os.open(output_file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC) if output_file else output
        for descriptor, target in ((source, 0), (results, 1), (output, 2)):
            os.dup2(descriptor, target)
        os.closerange(3, 256)
        sys.stdin, sys.stdout, sys.stderr = (
            os.fdopen(descriptor, mode, buffering=1) for descriptor, mode in enumerate("rww")
        )
        os.environ.update(HOME=str(home), XDG_STATE_HOME=str(home), XDG_CONFIG_HOME=str(home))
        code = site.call_kcli(shlex.split(words))
        sys.stdout.flush()
    except BaseException:
        traceback.print_exc()
        code = CRASHED
    os._exit(code)
