"""Asks before the records of a secured cluster go into a clone that anybody can read."""

from kcli.client.connection import Connection, sasl
from kcli.cluster import nodes
from kcli.cluster.local_cluster import LocalCluster
from kcli.command_line.confirmation import require_confirmation

ANONYMOUS = "User:ANONYMOUS"
LOCAL_HOSTS = ("localhost", "127.0.0.1", "::1")


def confirm_open_clone(cluster: LocalCluster, source: Connection, *, yes: bool) -> None:
    """Ask for confirmation if the source needs credentials, and the new clone will not. Raises Failure."""
    local_nodes = [nodes.read_node(directory) for directory in cluster.directories()]
    if local_nodes[0].credentials or sasl.principal(source.configs) == ANONYMOUS:
        return
    is_local = all(node.host in LOCAL_HOSTS for node in local_nodes)
    readers = "every user of this machine" if is_local else "everybody who can reach this machine"
    consequences = (
        f"The source needs credentials, but the clone will not: while it runs, {readers} can read its records.",
        "To require credentials, create a new cluster with --secure.",
    )
    require_confirmation(consequences, "Create a clone without authentication?", yes=yes, where=cluster.path)
