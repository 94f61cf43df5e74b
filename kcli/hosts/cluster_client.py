"""Client connections and queries to the brokers of a multi-host cluster."""

from collections.abc import Collection

from kcli.client.connection import Connection
from kcli.cluster import cluster_health, node_configs
from kcli.errors import Unreachable
from kcli.hosts.model import HostsCluster, UnknownBroker
from kcli.hosts.plan.unknown_brokers import find_unknown_brokers


def connection(cluster: HostsCluster, excluded_ids: Collection[int] = ()) -> Connection:
    """Return a connection that bootstraps from the cluster's brokers, except those with the excluded ids."""
    nodes = [node for node in cluster.nodes if node.port is not None and node.id not in excluded_ids]
    return Connection(tuple(map(node_configs.address, nodes)), {})


def query_unknown_brokers(cluster: HostsCluster, leaving: Collection[int] = ()) -> tuple[UnknownBroker, ...]:
    """Return the brokers that are neither in the inventory nor `leaving`; empty if no broker responds."""
    brokers = [node for node in cluster.nodes if node.port is not None]
    try:
        with cluster_health.connect(brokers) as admin:
            return find_unknown_brokers(cluster, admin.describe_cluster().brokers, admin.describe_topics(), leaving)
    except Unreachable:
        return ()
