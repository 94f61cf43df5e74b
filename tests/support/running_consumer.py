"""`kcli console-consumer` as a member of a group, running beside a test."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.support.broker import ROOT
from tests.support.cluster import Cluster
from tests.support.nodes import Node

WAIT_S = 30
QUICK = "--command-property session.timeout.ms=3000 --command-property heartbeat.interval.ms=200"
STRATEGY = f"{QUICK} --command-property partition.assignment.strategy=org.apache.kafka.clients.consumer."
PROTOCOLS = {
    "default": QUICK,  # as Java's consumer: range, and cooperative-sticky for groups that have nothing else
    "range": f"{STRATEGY}RangeAssignor",
    "roundrobin": f"{STRATEGY}RoundRobinAssignor",
    "sticky": f"{STRATEGY}StickyAssignor",
    "cooperative-sticky": f"{STRATEGY}CooperativeStickyAssignor",
    "consumer": "--command-property group.protocol=consumer",
}


class Consumer:
    """A running console-consumer that prints to a file."""

    def __init__(self, node: Node | Cluster, out: Path, line: str) -> None:
        args = [sys.executable, "-m", "kcli", "console-consumer", "--bootstrap-server", node.bootstrap, *line.split()]
        self._out = out
        with out.open("wb") as file:
            self.process = subprocess.Popen(
                args, stdout=file, stderr=subprocess.PIPE, env={**os.environ, "PYTHONPATH": str(ROOT)}
            )

    @property
    def values(self) -> list[bytes]:
        return self._out.read_bytes().splitlines()

    def stop(self, number: int = signal.SIGINT) -> tuple[str, int]:
        self.process.send_signal(number)
        return self.ended()

    def ended(self) -> tuple[str, int]:
        _, err = self.process.communicate(timeout=WAIT_S)
        return err.decode(), self.process.returncode


@contextmanager
def consumer(
    node: Node | Cluster, out: Path, topic: str, more: str = "", protocol: str = "default"
) -> Iterator[Consumer]:
    line = f"--topic {topic} --group g-{topic} --from-beginning {PROTOCOLS[protocol]} {more}"
    running = Consumer(node, out, line)
    try:
        yield running
    finally:
        running.process.kill()
        running.process.wait()
