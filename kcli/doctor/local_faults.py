"""The fault rules and the stopped nodes of a cluster that `kcli cluster` or a test has started on this machine."""

from collections.abc import Collection
from contextlib import suppress

from kcli.client.connection import Address
from kcli.cluster import default_cluster, known_clusters
from kcli.cluster.fault_text import rule_text
from kcli.cluster.faults import list_rules
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.nodes import dir_arguments, dir_option, read_node
from kcli.doctor.model import ActiveFault
from kcli.errors import Failure


def active_faults(addresses: Collection[Address]) -> tuple[ActiveFault, ...]:
    """Return the active fault rules of the local cluster at one of these addresses. Raises Failure."""
    cluster = _running_cluster_at(addresses)
    if cluster is None:
        return ()
    return tuple(
        ActiveFault(rule.id, rule_text(rule), f"kcli cluster fault --clear --id {rule.id}{dir_option(cluster)}")
        for rule in (counted.rule for counted in list_rules(cluster) if counted.is_in_force)
    )


def start_commands(addresses: Collection[Address]) -> dict[int, tuple[str, ...]]:
    """Return the command that starts each stopped node of the local cluster at one of these addresses."""
    cluster = _running_cluster_at(addresses)
    if cluster is None:
        return {}
    stopped = [read_node(directory).id for directory in cluster.directories() if not directory.is_alive]
    return {node: ("cluster", "start", str(node), *dir_arguments(cluster)) for node in stopped}


def _running_cluster_at(addresses: Collection[Address]) -> LocalCluster | None:
    """Return the running local cluster at one of these addresses, or None.

    Local clusters that cannot be read are ignored, since most addresses belong to other clusters.
    """
    paths = []
    with suppress(Failure):
        paths = known_clusters.cluster_directories()
    for path in paths:
        with suppress(Failure, FileNotFoundError):
            cluster = LocalCluster(path)
            directories = cluster.directories()
            has_address = default_cluster.has_address([read_node(directory) for directory in directories], addresses)
            # A cluster that is down may have the ports of another one.
            if has_address and any(directory.is_alive for directory in directories):
                return cluster
    return None
