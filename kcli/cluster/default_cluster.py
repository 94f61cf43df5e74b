"""Finds the user's default local cluster, to help commands that reach no broker at the address they were given."""

from collections.abc import Collection

from kcli.client.connection import Address
from kcli.client.connection.routes import LOOPBACK
from kcli.client.model.nodes import LocalNode
from kcli.cluster import node_configs
from kcli.cluster.local_cluster import LocalCluster, default_path
from kcli.cluster.node_directory import RUNNING
from kcli.cluster.nodes import read_node
from kcli.errors import Failure


def _nodes(*, running: bool) -> list[LocalNode]:
    """Return the default local cluster's nodes, or [] if its files cannot be read.

    `kcli cluster status` reports the read error.
    """
    try:
        directories = LocalCluster(default_path()).directories()
        return [read_node(directory) for directory in directories if not running or directory.state().status == RUNNING]
    except Failure:
        return []


def bootstrap_advice(message: str) -> str | None:
    """Return advice on connecting to the default cluster.

    Return None if that cluster is down, needs authentication, or was already tried.

    message  the command's error message, which includes the addresses that it tried
    """
    nodes = _nodes(running=True)
    if not any(node.port for node in nodes) or any(node.credentials for node in nodes):
        return None
    address = node_configs.bootstrap_servers(nodes)
    if address in message:
        return None
    return f"Your local cluster listens at {address}: export KCLI_BOOTSTRAP_SERVER={address}"


def listens_at(addresses: Collection[Address]) -> bool:
    """Whether one of these addresses belongs to a node of the default cluster, running or not."""
    return has_address(_nodes(running=False), addresses)


def has_address(nodes: Collection[LocalNode], addresses: Collection[Address]) -> bool:
    """Return whether any of `addresses` belongs to one of `nodes`. All names of the loopback address count as equal."""
    own = {node_configs.address(node) for node in nodes if node.port}
    loopback_ports = {port for host, port in own if host in LOOPBACK}
    return any((host, port) in own or (host in LOOPBACK and port in loopback_ports) for host, port in addresses)


def other_brokers(unreachable: Collection[Address]) -> tuple[Address, ...]:
    """Return the default cluster's running brokers, if one of the `unreachable` addresses belongs to that cluster."""
    if not any(node_configs.address(node) in unreachable for node in _nodes(running=False) if node.port):
        return ()
    return tuple(node_configs.address(node) for node in _nodes(running=True) if node.port)
