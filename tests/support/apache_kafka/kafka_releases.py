"""Small clusters of the Apache Kafka releases that people run: 2.8 with ZooKeeper, and 3.9 and 4.4 with KRaft.

with ReleaseCluster("2.8.2", directory, brokers=3, properties={"min.insync.replicas": "2"}) as cluster:
    cluster.bootstrap
    cluster.brokers[1].restart()          # or stop(), kill(), start(), pause(), resume()
    cluster.wait_until_in_sync()

The brokers have the ids 0, 1, and so on. ZooKeeper or the KRaft controller is a process of its own, so any broker can
be stopped. To give one broker a config, change its `properties` before entering the cluster, or before a restart.
"""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Self

from kcli.client.admin import Admin, connect
from kcli.client.connection import Connection
from kcli.errors import Failure
from tests.support.apache_kafka import kafka
from tests.support.servers.nodes import HOST, SMALL_INTERNAL_TOPICS, START_S, Node
from tests.support.waiting import SLOW_STEP_S, until

ZOOKEEPER_RELEASE = "2.8.2"
RELEASES = (ZOOKEEPER_RELEASE, "3.9.1", kafka.VERSION)
CONTROLLER_ID = 100
# By default, the log cleaner alone takes 128 MB of the heap.
_SMALL_BROKER = SMALL_INTERNAL_TOPICS | {"log.cleaner.dedupe.buffer.size": str(4 << 20)}
_KRAFT_CONFIGS = ("process.roles", "node.id", "controller.quorum.voters", "controller.listener.names")


class KRaftNode(kafka.KafkaBroker):
    """A broker or controller with a small heap."""

    def __init__(self, version: str, directory: Path, *, node_id: int, roles: str) -> None:
        super().__init__(directory, _SMALL_BROKER, node_id=node_id, roles=roles)
        self.version = version

    def start_command(self) -> list[str]:
        return _server_command("kafka.Kafka", self.version, self.config)


class ZooKeeperBroker(Node):
    def __init__(self, directory: Path, *, node_id: int, zookeeper: ZooKeeper) -> None:
        super().__init__(directory, _SMALL_BROKER, node_id=node_id, roles="broker")
        for name in _KRAFT_CONFIGS:
            del self.properties[name]
        self.properties |= {
            "broker.id": str(node_id),
            "zookeeper.connect": zookeeper.bootstrap,
            "zookeeper.connection.timeout.ms": str(START_S * 1000),
        }

    def start_command(self) -> list[str]:
        return _server_command("kafka.Kafka", ZOOKEEPER_RELEASE, self.config)

    def format(self) -> None:
        """With ZooKeeper, a broker formats its log directories when it starts."""


class ZooKeeper(Node):
    """A standalone ZooKeeper server. Its clients connect to `bootstrap`."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory, node_id=CONTROLLER_ID, roles="controller")
        self.properties = {
            "dataDir": str(self.data),
            "clientPortAddress": HOST,
            "clientPort": str(self.port),
            "admin.enableServer": "false",
        }

    def start_command(self) -> list[str]:
        return _server_command("org.apache.zookeeper.server.ZooKeeperServerMain", ZOOKEEPER_RELEASE, self.config)

    def format(self) -> None:
        """ZooKeeper creates its directory when it starts."""


def _server_command(main_class: str, version: str, config: Path) -> list[str]:
    return [*kafka.java(main_class, *kafka.SHORT_RUN, kafka.server_logging(version), version=version), str(config)]


class ReleaseCluster:
    """A context manager that starts the cluster, and kills it at the end. Raises kafka.Unavailable."""

    def __init__(
        self, version: str, directory: Path, *, brokers: int = 3, properties: Mapping[str, str] | None = None
    ) -> None:
        """Create the nodes; `properties` are added to the configs of every broker and of the KRaft controller."""
        self.version = version
        self.controller: Node
        self.brokers: list[Node]
        directories = [directory / f"broker-{node_id}" for node_id in range(brokers)]
        if version == ZOOKEEPER_RELEASE:
            self.controller = zookeeper = ZooKeeper(directory / "zookeeper")
            self.brokers = [
                ZooKeeperBroker(path, node_id=node_id, zookeeper=zookeeper) for node_id, path in enumerate(directories)
            ]
        else:
            self.controller = KRaftNode(version, directory / "controller", node_id=CONTROLLER_ID, roles="controller")
            self.controller.properties |= properties or {}
            self.brokers = [
                KRaftNode(version, path, node_id=node_id, roles="broker") for node_id, path in enumerate(directories)
            ]
            for broker in self.brokers:
                broker.properties["controller.quorum.voters"] = self.controller.properties["controller.quorum.voters"]
        for broker in self.brokers:
            broker.properties |= properties or {}
        self.bootstrap = ",".join(broker.bootstrap for broker in self.brokers)

    def admin(self, broker: Node | None = None) -> Admin:
        """An admin client for a `with` block, which bootstraps from one broker, or from any running one."""
        brokers = [broker] if broker else self._running_brokers()
        return connect(Connection(tuple((HOST, node.port) for node in brokers), {}))

    def wait_until_in_sync(self) -> None:
        """Wait until every running broker lists all running brokers, and sees all their replicas in sync."""
        running = self._running_brokers()
        running_ids = {broker.node_id for broker in running}

        def is_in_sync(broker: Node) -> bool:
            with suppress(Failure), self.admin(broker) as admin:
                return running_ids == {listed.id for listed in admin.describe_cluster().brokers} and all(
                    running_ids.intersection(partition.replicas) <= set(partition.isr)
                    for topic in admin.describe_topics()
                    for partition in topic.partitions
                )
            return False

        until(lambda: all(map(is_in_sync, running)), START_S, f"Kafka {self.version} to be in sync", SLOW_STEP_S)

    def _running_brokers(self) -> list[Node]:
        return [broker for broker in self.brokers if broker.process and not broker.ended]

    def __enter__(self) -> Self:
        try:
            for node in (self.controller, *self.brokers):
                node.format()
                node.launch()
            for broker in self.brokers:
                broker.wait_ready()
            self.wait_until_in_sync()
        except BaseException:
            self._kill()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._kill()

    def _kill(self) -> None:
        for node in (*self.brokers, self.controller):
            node.kill()
