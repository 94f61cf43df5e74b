"""kcli cluster up --foreground, for containers and service managers: the command ends when the cluster does."""

import functools
import time
from collections.abc import Callable
from contextlib import suppress

import click

from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_directory import CRASHED
from kcli.commands.cluster.cluster_directory import cluster_at
from kcli.errors import SUCCESS, Failure

CHECK_INTERVAL_S = 1.0
CHECKS = 3  # consecutive checks without a running node; a node that is killed and restarted is down briefly


def foreground_option(start: Callable[..., int]) -> Callable[..., int]:
    """Add --foreground to a command that starts a cluster: it then waits for a signal, and stops the cluster."""

    @functools.wraps(start)
    def run(foreground: bool, path: str | None, **values: object) -> int:
        if not foreground:
            return start(path=path, **values)
        cluster = cluster_at(path)
        with suppress(Stopped), stop_on_signals():
            exit_code = start(path=path, **values)
            if exit_code != SUCCESS:
                return exit_code
            _wait_for_nodes(cluster)
        with cluster.locked():
            local.stop_nodes([directory for directory in cluster.directories() if directory.is_alive])
        return SUCCESS

    text = "Run until Ctrl-C or SIGTERM, then stop the nodes. Also exits when no node is running."
    return click.option("--foreground", is_flag=True, help=text)(run)


def _wait_for_nodes(cluster: LocalCluster) -> None:
    """Wait until all nodes have stopped. Raises Failure if one of them crashed."""
    checks = 0
    while checks < CHECKS:
        time.sleep(CHECK_INTERVAL_S)
        # Pull stops all nodes.
        is_in_use = any(directory.is_alive for directory in cluster.directories()) or cluster.is_locked()
        checks = 0 if is_in_use else checks + 1
    for directory in cluster.directories():
        if directory.state().status == CRASHED:
            reason = directory.exit_reason() or "it was killed, or could not log a reason"
            raise Failure(f"Node {directory.node} crashed: {reason}", f"Its log: {directory.log}")
