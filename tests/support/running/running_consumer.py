"""`kcli console-consumer` as a member of a group, running beside a test."""

import signal

from tests.support.servers.broker import RunningKcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import Node

WAIT_S = 30
QUICK = "--command-property session.timeout.ms=3000 --command-property heartbeat.interval.ms=200"
STRATEGY = f"{QUICK} --command-property partition.assignment.strategy=org.apache.kafka.clients.consumer."
PROTOCOLS = {
    "default": QUICK,  # like the Java consumer: range, with cooperative-sticky as the fallback
    "range": f"{STRATEGY}RangeAssignor",
    "roundrobin": f"{STRATEGY}RoundRobinAssignor",
    "sticky": f"{STRATEGY}StickyAssignor",
    "cooperative-sticky": f"{STRATEGY}CooperativeStickyAssignor",
    "consumer": "--command-property group.protocol=consumer",
}


class Consumer(RunningKcli):
    """A console-consumer that reads a topic from its beginning, in the group `g-TOPIC`."""

    def __init__(self, node: Node | Cluster, topic: str, more: str = "", protocol: str = "default") -> None:
        line = f"--topic {topic} --group g-{topic} --from-beginning {PROTOCOLS[protocol]} {more}"
        super().__init__("console-consumer", "--bootstrap-server", node.bootstrap, *line.split())

    @property
    def values(self) -> list[bytes]:
        return self.stdout.splitlines()

    def stop(self, number: int = signal.SIGINT) -> tuple[str, int]:
        self.process.send_signal(number)
        return self.ended()

    def ended(self) -> tuple[str, int]:
        result = self.wait(WAIT_S)
        return result.stderr.decode(), result.returncode
