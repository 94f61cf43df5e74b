"""A broker process for tests, which can be started, stopped, killed and restarted.

`tests/support/servers/broker.py` runs this project's server as a Node, and `tests/support/apache_kafka/kafka.py` Apache
Kafka's. By default both are one combined node (broker and controller), on free ports of 127.0.0.1, and take the same
properties. Several nodes form a cluster in `tests/support/servers/cluster.py`.
"""

import contextlib
import os
import signal
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path
from types import TracebackType
from typing import Self

from tests.support.running.forks import ForkedProcess
from tests.support.waiting import free_port, responds, until

CLUSTER_ID = "8oKgTfwXTvOPGWGdX6gbcQ"
HOST = "127.0.0.1"
START_S, STOP_S = 180, 60  # on a busy machine, a JVM takes its time

# Each of the usual 50 partitions is a log that every replica creates, loads and closes.
SMALL_INTERNAL_TOPICS = {"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3"}
# As on Apache Kafka, a killed broker stays a leader and in sync until its session ends. Kafka's session lasts 9 s.
SLOW_FENCING = {
    "broker.gone.grace.ms": "3600000",
    "broker.session.timeout.ms": "3000",
    "broker.heartbeat.interval.ms": "500",
}

# A node that stores ACLs, and lets unauthenticated clients do everything.
OPEN_WITH_ACLS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


class Node:
    """A broker or controller process. As a context manager, it formats and starts on entry, and stops on exit."""

    def __init__(
        self,
        directory: Path,
        properties: Mapping[str, str] | None = None,
        *,
        node_id: int = 0,
        roles: str = "broker,controller",
    ) -> None:
        self.directory, self.node_id, self.roles = directory.resolve(), node_id, roles
        self.data = self.directory / "data"
        self.port, self.controller_port = free_port(), free_port()
        self.bootstrap = f"{HOST}:{self.port}"
        self.properties = self._defaults() | dict(properties or {})
        self.process: subprocess.Popen[bytes] | ForkedProcess | None = None
        self.directory.mkdir(parents=True, exist_ok=True)

    @classmethod
    def in_place_of(cls, other: Node) -> Self:
        """Return a node of this class with the directory, configuration and ports of `other`."""
        node = cls(other.directory, node_id=other.node_id, roles=other.roles)
        node.port, node.controller_port, node.bootstrap = other.port, other.controller_port, other.bootstrap
        node.properties = other.properties
        return node

    # -- implemented by each kind of server

    def start_command(self) -> list[str]:
        raise NotImplementedError

    def format_command(self) -> list[str]:
        raise NotImplementedError

    def environment(self) -> dict[str, str]:
        return dict(os.environ)

    def spawn(self, command: list[str], log: Path) -> subprocess.Popen[bytes] | ForkedProcess:
        """Start a process in the node's directory. Its output is appended to `log`."""
        with log.open("ab") as output:
            return subprocess.Popen(
                command,
                cwd=self.directory,
                env=self.environment(),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    # -- operations for tests

    @property
    def config(self) -> Path:
        return self.directory / "server.properties"

    @property
    def log(self) -> str:
        """The output of the process since its first start."""
        path = self.directory / "server.log"
        return path.read_text(errors="replace") if path.exists() else ""

    @property
    def pid(self) -> int:
        assert self.process, "not running"
        return self.process.pid

    def write_config(self) -> None:
        self.config.write_text("".join(f"{name}={value}\n" for name, value in self.properties.items()))

    def format(self) -> None:
        self.write_config()
        with tempfile.NamedTemporaryFile() as output:
            code = self.spawn(self.format_command(), Path(output.name)).wait()
            assert code == 0, f"format failed:\n{output.read().decode(errors='replace')}"

    def launch(self) -> None:
        """Start the process and do not wait."""
        self.write_config()
        self.process = self.spawn(self.start_command(), self.directory / "server.log")

    def start(self) -> None:
        self.launch()
        self.wait_ready()

    def wait_ready(self, seconds: float = START_S) -> None:
        def ready() -> bool:
            assert self.process, "not launched"
            assert self.process.poll() is None, f"exited with {self.process.returncode}:\n{self.log[-4000:]}"
            return responds(HOST, self.port if "broker" in self.roles else self.controller_port)

        until(ready, seconds, f"node {self.node_id}, a {self.roles}, at {self.bootstrap}")

    def pause(self) -> None:
        """Send SIGSTOP: the process pauses, and its connections stay open."""
        os.kill(self.pid, signal.SIGSTOP)

    def resume(self) -> None:
        os.kill(self.pid, signal.SIGCONT)

    @property
    def ended(self) -> bool:
        """Whether the node's process has exited without being stopped."""
        return self.process is not None and self.process.poll() is not None

    def stop(self) -> int:
        """Send SIGTERM, wait for the process to exit, and return its exit code."""
        return self._end(signal.SIGTERM)

    def kill(self) -> None:
        """kill -9."""
        self._end(signal.SIGKILL)

    def restart(self) -> None:
        self.stop()
        self.start()

    def wait_exit(self, seconds: float = STOP_S) -> int:
        assert self.process, "not running"
        return self.process.wait(seconds)

    def _end(self, how: signal.Signals) -> int:
        if self.process is None:
            return 0
        with contextlib.suppress(ProcessLookupError):
            self.process.send_signal(how)
        try:
            code = self.wait_exit()
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise
        self.process = None
        return code

    def __enter__(self) -> Self:
        self.format()
        self.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.stop()

    def _defaults(self) -> dict[str, str]:
        listeners = {
            "broker": f"PLAINTEXT://{HOST}:{self.port}",
            "controller": f"CONTROLLER://{HOST}:{self.controller_port}",
        }
        addresses = {"advertised.listeners": listeners["broker"]} if "broker" in self.roles else {}
        return addresses | {
            "process.roles": self.roles,
            "node.id": str(self.node_id),
            "controller.quorum.voters": f"{self.node_id}@{HOST}:{self.controller_port}",
            "listeners": ",".join(listeners[role] for role in self.roles.split(",")),
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "log.dirs": str(self.data),
            "offsets.topic.replication.factor": "1",
            "transaction.state.log.replication.factor": "1",
            "transaction.state.log.min.isr": "1",
            "share.coordinator.state.topic.replication.factor": "1",
            "share.coordinator.state.topic.min.isr": "1",
            "group.initial.rebalance.delay.ms": "0",
        }
