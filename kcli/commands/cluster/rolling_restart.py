"""kcli cluster rolling-restart: restart every node while clients continue to work."""

from collections.abc import Sequence

import click

from kcli.client.model.nodes import LocalNode
from kcli.cluster import cluster_health
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_directory import NodeDirectory
from kcli.cluster.rolling_restarts import restart_in_turn, timeout_option
from kcli.command_line import argparse4j, options
from kcli.command_line.progress import ProgressLine
from kcli.commands.cluster.cluster_directory import dir_option, existing_cluster, report
from kcli.doctor.stopping import wait_for_restart
from kcli.errors import Failure
from kcli.report import Report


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
    status_command = f"kcli cluster status{local.dir_option(cluster)}"
    with cluster.locked():
        directories = _in_restart_order(cluster)
        nodes = [local.read_node(directory) for directory in cluster.directories()]
        with ProgressLine() as progress:
            progress.describe("waiting until all nodes have caught up ")
            cluster_health.wait_until_healthy(nodes, timeout_s, progress.tick, status_command)
        results = restart_in_turn(
            directories,
            lambda directory: f"node {directory.node}",
            lambda directory, progress_text: _restart(nodes, status_command, directory, progress_text, timeout_s),
            status_command,
        )
    return report(cluster, "".join(f"{name.capitalize()} {result}.\n" for name, result in results.items()))


def _in_restart_order(cluster: LocalCluster) -> list[NodeDirectory]:
    """Return the nodes in restart order: by id, with the active controller last.

    Raises Failure if a node is not running, since restarting another would leave two nodes down.
    """
    directories = cluster.directories()
    for directory in directories:
        if not directory.is_alive:
            raise Failure(
                f"Node {directory.node} is not running: it is {directory.state().status}.",
                f"First: kcli cluster start {directory.node}{local.dir_option(cluster)}",
            )
    quorum = cluster_health.describe_quorum(local.running_nodes(directories))
    return sorted(
        directories, key=lambda directory: (quorum is not None and directory.node == quorum.leader, directory.node)
    )


def _restart(
    nodes: Sequence[LocalNode], status_command: str, directory: NodeDirectory, progress_text: str, timeout_s: int
) -> None:
    """Restart one node once that is safe, and wait until it has caught up. On an interrupt, the node is still started.

    Raises Failure: the node does not start, or the cluster is not healthy in time.
    """
    wait_for_restart(cluster_health.connection_to(nodes), {directory.node}, {node.id for node in nodes}, timeout_s)
    progress = ProgressLine()
    try:
        progress.describe(f"{progress_text}stopping node {directory.node} ")
        try:
            local.stop_nodes([directory])
            progress.describe(f"{progress_text}starting node {directory.node} ")
            starting = directory.start()
        except KeyboardInterrupt:
            local.stop_nodes([directory])  # it cannot start again before it has stopped
            directory.start()
            raise
        directory.wait_ready(starting, progress.tick)
        progress.describe(f"{progress_text}waiting for node {directory.node} to catch up ")
        cluster_health.wait_until_healthy(nodes, timeout_s, progress.tick, status_command)
    finally:
        progress.clear()
