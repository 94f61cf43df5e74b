"""The admin client with which kcli itself inspects a local cluster, or prepares it for a test."""

from collections.abc import Mapping

from kcli.client import admin as admin_client
from kcli.client.connection import Connection
from kcli.client.connection.routes import CONNECT_TO
from kcli.cluster import node_configs
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_directory import RUNNING, NodeDirectory
from kcli.cluster.nodes import dir_option, read_node
from kcli.cluster.security_configs import PLAIN
from kcli.errors import Failure
from kcli_server.model.cluster_directory import CONTROL_CLIENT_ID


def connect_to_running(cluster: LocalCluster, configs: Mapping[str, str] = {}) -> admin_client.Admin:
    """Return an admin client with all permissions, exempt from fault rules. Raises Failure if no broker is running."""
    return admin_client.connect(own_connection(cluster, configs))


def own_connection(cluster: LocalCluster, configs: Mapping[str, str] = {}) -> Connection:
    """Return the addresses and configs with which kcli's admin client connects to the running brokers."""
    running = [directory for directory in cluster.directories() if directory.state().status == RUNNING]
    nodes = [read_node(directory) for directory in running]
    brokers = [node for node in nodes if node.port is not None]
    if not brokers:
        raise not_running(cluster)
    addresses = tuple(map(node_configs.address, brokers))
    own_configs = {**brokers[0].credentials, **configs, "client.id": CONTROL_CLIENT_ID}
    if routes := ",".join(filter(None, map(_route, running))):
        own_configs[CONNECT_TO] = routes
    return Connection(addresses, own_configs)


def _route(directory: NodeDirectory) -> str | None:
    """Return `ADVERTISED=ACTUAL`, which maps a broker's advertised PLAINTEXT address to its listen address.

    Returns None if the broker advertises no PLAINTEXT listener.

    Raises Failure if the listener needs TLS or SASL.
    """
    configs = directory.load_configs()
    advertised = node_configs.parse_listeners(configs.get("advertised.listeners", "")).get(PLAIN)
    if advertised is None:
        return None
    if f"{PLAIN}:{PLAIN}" not in configs.get("listener.security.protocol.map", ""):
        raise Failure(
            f"kcli cluster has no credentials for node {directory.node}, all of whose listeners need TLS or SASL.",
            "Add a listener with the protocol PLAINTEXT. Its port need not be published.",
        )
    if not all(advertised):  # the broker fills in its own host name or port
        return None
    return "{}:{}={}:{}".format(*advertised, *node_configs.address(read_node(directory)))


def not_running(cluster: LocalCluster) -> Failure:
    return Failure(
        f"No broker of the cluster in {cluster.path} is running.", f"See: kcli cluster status{dir_option(cluster)}"
    )
