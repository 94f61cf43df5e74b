"""Wait until all running nodes of a local cluster have applied every metadata change that any client has seen."""

from collections.abc import Mapping
from typing import Any

from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_commands import TIMEOUT_S, send_command
from kcli.cluster.own_client import not_running
from kcli_server.model.cluster_directory import CATCH_UP, METADATA_OFFSET

# The sender waits this much longer than a command's timeout, to receive the node's reason for timing out.
REPLY_S = 10.0


def sync_metadata(cluster: LocalCluster, timeout_s: float = TIMEOUT_S) -> None:
    """Wait until all nodes have applied the latest metadata.

    Raises Failure if no node runs, or a node lags too long.
    """
    offsets = send_command(cluster.directories(), METADATA_OFFSET)
    if not offsets:
        raise not_running(cluster)
    send_waiting_command(cluster, CATCH_UP, {"offset": max(offsets.values())}, timeout_s)


def sync_unless_partitioned(cluster: LocalCluster, timeout_s: float = TIMEOUT_S) -> None:
    """Like `sync_metadata`, but do nothing during a network partition, in which some nodes are meant to fall behind."""
    if not cluster.partition_text():
        sync_metadata(cluster, timeout_s)


def send_waiting_command(
    cluster: LocalCluster, name: str, arguments: Mapping[str, object], timeout_s: float
) -> dict[int, Any]:
    """Like `send_command`, for a command that itself waits up to `timeout_s` on the nodes."""
    return send_command(
        cluster.directories(), name, {**arguments, "timeout_s": timeout_s}, timeout_s=timeout_s + REPLY_S
    )
