"""Real local clusters for tests. They start in a second; nodes can be killed, stopped and restarted.

The nodes end together with the process that started them, even if that process is killed.

In pytest, the fixture `kcli_cluster` makes them (see `kcli.pytest_plugin`). Elsewhere, use the context manager:

    with Cluster(folder, brokers=3) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap})
        cluster.kill(0)
        cluster.restart(0)
"""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Self

from kcli.cluster import guard, membership, network_partition, node_settings
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_folder import NodeFolder
from kcli.cluster.node_settings import NodeAddresses
from kcli.errors import Failure


class Cluster:
    """A cluster whose nodes are processes of this machine, listening on free ports.

    Nodes 0 to brokers-1 are brokers. With `controllers=N`, the N nodes after them are controllers.

    Raises kcli.errors.Failure, whose text says why: a node does not start; there is no such node.
    """

    def __init__(
        self,
        folder: Path | str,
        brokers: int = 1,
        controllers: int | None = None,
        config: Mapping[str, str] | None = None,
        schema_registry: bool = False,
    ) -> None:
        """Start the cluster, and wait until it answers.

        folder           for the nodes' files; it is created if necessary
        controllers      number of nodes that are only controllers; None: the first three brokers are controllers, too
        config           broker settings of all nodes, for example {"min.insync.replicas": "2"}
        schema_registry  whether the brokers serve one: see `schema_registry_url`
        """
        self.dir = Path(folder)
        self._cluster = LocalCluster(str(folder))
        places = NodeAddresses(port=0, registry_port=0 if schema_registry else None)
        nodes = node_settings.plan_nodes(brokers, controllers, places, local.port_allocator(node_settings.HOST))
        settings = node_settings.parse_config([f"{name}={value}" for name, value in (config or {}).items()])
        with self._cluster.locked():
            membership.create_cluster(self._cluster, nodes, settings)
            self._nodes = {folder.node: folder for folder in self._cluster.folders()}
            guard.kill_nodes_at_exit(self._cluster.path)
            try:
                membership.start_on_free_ports(self._cluster)
            except BaseException:
                local.kill_nodes(list(self._nodes.values()))
                raise
        self.nodes = tuple(self._nodes)
        nodes = tuple(local.read_node(folder) for folder in self._nodes.values())
        self.bootstrap = node_settings.bootstrap_servers(nodes)
        self.addresses = {node.id: node_settings.bootstrap_servers([node]) for node in nodes if node.port is not None}
        self.schema_registry_urls = node_settings.registry_urls(nodes)

    @property
    def schema_registry_url(self) -> str:
        """The address of the first broker's schema registry. `schema_registry_urls` has that of each broker."""
        if not self.schema_registry_urls:
            raise Failure("The cluster has no schema registry: start it with schema_registry=True.")
        return next(iter(self.schema_registry_urls.values()))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.close()

    def kill(self, *nodes: int) -> None:
        """Kill nodes (kill -9), as in a crash."""
        for folder in self._folders(nodes):
            folder.kill()

    def stop(self, *nodes: int) -> None:
        """Stop nodes cleanly: other nodes take over their partitions first."""
        local.stop_nodes(self._folders(nodes))

    def start(self, *nodes: int) -> None:
        """Start stopped nodes, and wait until they answer."""
        local.start_nodes(self._folders(nodes))

    def restart(self, *nodes: int) -> None:
        """Stop nodes cleanly if they are running, start them, and wait until they answer."""
        self.stop(*nodes)
        self.start(*nodes)

    def pause(self, *nodes: int) -> None:
        """Freeze nodes (SIGSTOP): they keep their connections, but do not answer."""
        for folder in self._folders(nodes):
            folder.pause()

    def resume(self, *nodes: int) -> None:
        """Continue paused nodes (SIGCONT)."""
        for folder in self._folders(nodes):
            folder.resume()

    def partition(self, *sides: Iterable[int]) -> None:
        """Cut the connections between nodes of different sides. Clients still reach every node."""
        partition = network_partition.parse_sides([",".join(map(str, side)) for side in sides], self.nodes)
        local.set_partition(self._cluster, partition, [local.read_node(folder) for folder in self._nodes.values()])

    def heal(self) -> None:
        """Connect all nodes again, after `partition`."""
        local.set_partition(self._cluster, (), [])

    def state(self, node: int) -> str:
        """Return "running", "paused", "stopped" or "crashed" (it was killed, or ended because of an error)."""
        return self._folders([node])[0].state().status

    def log(self, node: int) -> str:
        """Return the log of a node since it was created."""
        return Path(self._folders([node])[0].log).read_text(errors="replace")

    def close(self) -> None:
        """Kill all nodes. Their files remain."""
        local.kill_nodes(list(self._nodes.values()))

    def _folders(self, nodes: Sequence[int]) -> list[NodeFolder]:
        for node in nodes:
            if node not in self._nodes:
                raise Failure(f"The cluster has no node {node}: it has {', '.join(map(str, self._nodes))}.")
        return [self._nodes[node] for node in nodes]
