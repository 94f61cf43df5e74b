"""A cluster of real processes on 127.0.0.1: combined nodes, or separate brokers and controllers.

with Cluster(directory, brokers=3) as cluster:          # controllers=3: separate ones
    cluster.view()                                   # the leaders, according to a live node
    cluster.nodes[0].kill()
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType
from typing import Self

from kcli.client.admin import connect
from kcli.client.connection import Connection
from kcli.client.model import Topic
from kcli.errors import Failure
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import HOST, Node

REQUEST_TIMEOUT_MS = 2_000
Make = Callable[..., Node]


@dataclass(frozen=True)
class View:
    """The metadata of a live node."""

    controller: int
    topics: tuple[Topic, ...]

    def leaders(self, topic: str) -> dict[int, int]:
        """Return the leader of each partition of a topic; -1 if it has none."""
        return {
            partition.id: -1 if partition.leader is None else partition.leader
            for described in self.topics
            if described.name == topic
            for partition in described.partitions
        }

    @property
    def lagging(self) -> list[str]:
        """Partitions without a leader, or with a replica that is not in sync."""
        return [
            f"{topic.name}-{partition.id}: leader {partition.leader}, isr {partition.isr} of {partition.replicas}"
            for topic in self.topics
            for partition in topic.partitions
            if partition.leader is None or set(partition.isr) != set(partition.replicas)
        ]


class Cluster:
    def __init__(
        self,
        directory: Path,
        *,
        brokers: int = 3,
        controllers: int = 0,
        properties: Mapping[str, str] | None = None,
        make: Make = Broker,
    ) -> None:
        """`controllers` is the number of separate controllers, with ids after the brokers'; 0 means combined nodes."""
        roles = ["broker" if controllers else "broker,controller"] * brokers + ["controller"] * controllers
        self.nodes = [make(directory / f"node-{n}", node_id=n, roles=node_roles) for n, node_roles in enumerate(roles)]
        self.brokers = self.nodes[:brokers]
        self.controllers = [node for node in self.nodes if "controller" in node.roles]
        voters = ",".join(f"{node.node_id}@{HOST}:{node.controller_port}" for node in self.controllers)
        for node in self.nodes:
            node.properties |= {"controller.quorum.voters": voters} | dict(properties or {})
        self.bootstrap = ",".join(node.bootstrap for node in self.brokers)

    def up(self) -> None:
        for node in self.nodes:
            node.format()
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            node.wait_ready()

    def down(self) -> None:
        """Stop all nodes: first the brokers, so that they can still report their shutdown to a controller."""
        for node in self.nodes:
            code = node.stop()
            assert code == 0, f"node {node.node_id} stopped with {code}:\n{node.log[-2000:]}"

    def view(self, via: Node | None = None) -> View | None:
        """Return the metadata of the given node, by default of the first broker that responds, or None if none does."""
        nodes = [via] if via else [node for node in self.brokers if node.process and not node.ended]
        for node in nodes:
            configs = {
                "request.timeout.ms": str(REQUEST_TIMEOUT_MS),
                "default.api.timeout.ms": str(REQUEST_TIMEOUT_MS),
            }
            with suppress(Failure), connect(Connection(((HOST, node.port),), configs)) as admin:
                return View(admin.describe_quorum().leader, admin.describe_topics())
        return None

    def __enter__(self) -> Self:
        try:
            self.up()
        except BaseException:
            self._kill()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        if error is None:
            self.down()
        else:
            self._kill()

    def _kill(self) -> None:
        for node in self.nodes:
            node.kill()
