"""What commands ask the brokers of a cluster over several hosts."""

from collections.abc import Collection

from kcli.client.connection import Connection
from kcli.cluster import cluster_health, node_settings
from kcli.commands.hosts.model import HostsCluster, UnknownBroker
from kcli.commands.hosts.plan.unknown_brokers import find_unknown_brokers
from kcli.errors import Unreachable


def connection(cluster: HostsCluster, without: Collection[int] = ()) -> Connection:
    """For the brokers of a cluster, apart from those with the ids `without`."""
    nodes = [node for node in cluster.nodes if node.port is not None and node.id not in without]
    return Connection(tuple(map(node_settings.address, nodes)), {})


def query_unknown_brokers(cluster: HostsCluster, leaving: Collection[int] = ()) -> tuple[UnknownBroker, ...]:
    """The brokers that are neither in the description nor `leaving`; none if no broker answers."""
    brokers = [node for node in cluster.nodes if node.port is not None]
    try:
        with cluster_health.connect(brokers) as admin:
            return find_unknown_brokers(cluster, admin.describe_cluster().brokers, admin.describe_topics(), leaving)
    except Unreachable:
        return ()
