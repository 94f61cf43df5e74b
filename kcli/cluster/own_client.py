"""The admin client with which kcli itself looks at a local cluster, or prepares it for a test."""

from collections.abc import Mapping

from kcli.client import admin as admin_client
from kcli.client.connection import Connection
from kcli.cluster import node_settings
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_folder import RUNNING
from kcli.cluster.nodes import dir_option, read_node
from kcli.errors import Failure
from kcli_server.model.cluster_folder import CONTROL_CLIENT_ID


def connect_to_running(cluster: LocalCluster, settings: Mapping[str, str] = {}) -> admin_client.Admin:
    """An admin client of the running brokers, with all rights and free of fault rules. Raises Failure: none runs."""
    return admin_client.connect(own_connection(cluster, settings))


def own_connection(cluster: LocalCluster, settings: Mapping[str, str] = {}) -> Connection:
    """The connection of `connect_to_running`, for callers that open it themselves."""
    nodes = [read_node(folder) for folder in cluster.folders() if folder.state().status == RUNNING]
    brokers = [node for node in nodes if node.port is not None]
    if not brokers:
        raise not_running(cluster)
    addresses = tuple(map(node_settings.address, brokers))
    return Connection(addresses, {**brokers[0].login, **settings, "client.id": CONTROL_CLIENT_ID})


def not_running(cluster: LocalCluster) -> Failure:
    return Failure(
        f"No broker of the cluster in {cluster.path} runs.", f"See: kcli cluster status{dir_option(cluster)}"
    )
