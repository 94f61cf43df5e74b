"""kcli cluster rolling-restart: restart every node while clients continue to work."""

from collections.abc import Sequence

import click

from kcli.client.model import LocalNode
from kcli.cluster import cluster_health
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_folder import NodeFolder
from kcli.cluster.rolling_restarts import restart_in_turn, timeout_option
from kcli.command_line import argparse4j, options
from kcli.command_line.progress import ProgressLine
from kcli.commands.cluster.cluster_folder import dir_option, existing_cluster, report
from kcli.doctor.stopping import wait_for_restart
from kcli.errors import Failure
from kcli.report import Report

STATUS_COMMAND = "kcli cluster status"


@click.command("rolling-restart", cls=argparse4j.Tool, examples="kcli cluster rolling-restart")
@timeout_option
@dir_option
@options.output
def rolling_restart(timeout_s: int, path: str | None) -> Report:
    """Restart the nodes one at a time, the active controller last.

    Before the first restart and after each one, the command waits until all brokers are alive, no partition is
    under-replicated, and all nodes have the committed metadata. Before each stop, it waits like 'kcli brokers can-stop
    --wait'. After Ctrl-C, it starts the stopped node and reports which nodes were restarted.
    """
    cluster = existing_cluster(path)
    with cluster.locked():
        folders = _in_restart_order(cluster)
        nodes = [local.read_node(folder) for folder in cluster.folders()]
        with ProgressLine() as progress:
            progress.describe("waiting until all nodes have caught up ")
            cluster_health.wait_until_healthy(nodes, timeout_s, progress.tick, STATUS_COMMAND)
        results = restart_in_turn(
            folders,
            lambda folder: f"node {folder.node}",
            lambda folder, progress_text: _restart(nodes, folder, progress_text, timeout_s),
            STATUS_COMMAND,
        )
    return report(cluster, "".join(f"{name.capitalize()} {result}.\n" for name, result in results.items()))


def _in_restart_order(cluster: LocalCluster) -> list[NodeFolder]:
    """Return the nodes in restart order: by id, with the active controller last.

    Raises Failure if a node is not running, since restarting another would leave two nodes down.
    """
    folders = cluster.folders()
    for folder in folders:
        if not folder.is_alive:
            raise Failure(
                f"Node {folder.node} is not running: it is {folder.state().status}.",
                f"First: kcli cluster start {folder.node}{local.dir_option(cluster)}",
            )
    quorum = cluster_health.describe_quorum(local.responding_nodes(folders))
    return sorted(folders, key=lambda folder: (quorum is not None and folder.node == quorum.leader, folder.node))


def _restart(nodes: Sequence[LocalNode], folder: NodeFolder, progress_text: str, timeout_s: int) -> None:
    """Restart one node once that is safe, and wait until it has caught up. On an interrupt, the node is still started.

    Raises Failure: the node does not start, or the cluster is not healthy in time.
    """
    wait_for_restart(cluster_health.connection_to(nodes), {folder.node}, {node.id for node in nodes}, timeout_s)
    progress = ProgressLine()
    try:
        progress.describe(f"{progress_text}stopping node {folder.node} ")
        try:
            local.stop_nodes([folder])
            progress.describe(f"{progress_text}starting node {folder.node} ")
            starting = folder.start()
        except KeyboardInterrupt:
            local.stop_nodes([folder])  # it cannot start again before it has stopped
            folder.start()
            raise
        folder.wait_ready(starting, progress.tick)
        progress.describe(f"{progress_text}waiting for node {folder.node} to catch up ")
        cluster_health.wait_until_healthy(nodes, timeout_s, progress.tick, STATUS_COMMAND)
    finally:
        progress.clear()
