"""kcli cluster start, stop, kill, pause, resume, logs: single nodes of a local cluster."""

import os
import time
from collections.abc import Callable, Sequence

import click

from kcli.cluster import nodes as local
from kcli.cluster.node_folder import NodeFolder
from kcli.command_line import argparse4j, options
from kcli.commands.cluster import cluster_folder
from kcli.commands.cluster.cluster_folder import chosen_nodes, dir_option, existing_cluster, nodes_argument
from kcli.errors import Failure
from kcli.report import Report

FOLLOW_INTERVAL_S = 0.2
READ_BYTES = 1 << 16


@click.command(cls=argparse4j.Tool, examples="kcli cluster start 0")
@nodes_argument
@dir_option
@options.output
def start(nodes: Sequence[int], path: str | None) -> Report:
    """Start nodes, and wait until they serve clients."""
    cluster = existing_cluster(path)
    with cluster.locked():
        folders = chosen_nodes(cluster, nodes)
        started = local.start_nodes(folders)
    lines = [f"Node {folder.node} {'is up' if folder.node in started else 'runs already'}.\n" for folder in folders]
    return cluster_folder.report(cluster, "".join(lines))


@click.command(cls=argparse4j.Tool, examples="kcli cluster stop 0")
@nodes_argument
@dir_option
@options.output
def stop(nodes: Sequence[int], path: str | None) -> Report:
    """Stop nodes one at a time, with a controlled shutdown (SIGTERM)."""
    cluster = existing_cluster(path)
    text = ""
    with cluster.locked():
        for folder in chosen_nodes(cluster, nodes):
            was_running = folder.is_alive
            local.stop_nodes([folder])
            text += f"Node {folder.node} {'stopped' if was_running else 'does not run'}.\n"
    return cluster_folder.report(cluster, text)


@click.command(cls=argparse4j.Tool, examples="kcli cluster kill 0")
@nodes_argument
@dir_option
@options.output
def kill(nodes: Sequence[int], path: str | None) -> Report:
    """Kill nodes (kill -9), as in a crash."""
    return _signal_nodes(path, nodes, NodeFolder.kill, "killed")


@click.command(cls=argparse4j.Tool, examples="kcli cluster pause 0")
@nodes_argument
@dir_option
@options.output
def pause(nodes: Sequence[int], path: str | None) -> Report:
    """Freeze nodes (SIGSTOP): they keep their connections, but do not respond."""
    return _signal_nodes(path, nodes, NodeFolder.pause, "paused")


@click.command(cls=argparse4j.Tool, examples="kcli cluster resume 0")
@nodes_argument
@dir_option
@options.output
def resume(nodes: Sequence[int], path: str | None) -> Report:
    """Resume paused nodes (SIGCONT)."""
    return _signal_nodes(path, nodes, NodeFolder.resume, "resumed")


@click.command(cls=argparse4j.Tool, examples="kcli cluster logs 0 -f")
@click.argument("node", type=int)
@click.option("--follow", "-f", is_flag=True, help="Keep printing new lines, until Ctrl-C.")
@dir_option
def logs(node: int, follow: bool, path: str | None) -> None:
    """Print the log of a node, including earlier runs."""
    (folder,) = chosen_nodes(existing_cluster(path), [node])
    if not os.path.exists(folder.log):
        raise Failure(f"Node {node} has no log yet.", f"Expected it at {folder.log}.")
    with open(folder.log, "rb") as file:
        while True:
            while data := file.read(READ_BYTES):
                click.echo(data, nl=False)  # noqa: TID251 - the bytes of a file
            if not follow:
                return
            time.sleep(FOLLOW_INTERVAL_S)


def _signal_nodes(
    path: str | None, nodes: Sequence[int], send_signal: Callable[[NodeFolder], bool], result: str
) -> Report:
    cluster = existing_cluster(path)
    text = ""
    with cluster.locked():
        for folder in chosen_nodes(cluster, nodes):
            if not send_signal(folder):
                raise Failure(f"Node {folder.node} is not running: it is {folder.state().status}.")
            text += f"Node {folder.node} {result}.\n"
    return cluster_folder.report(cluster, text)
