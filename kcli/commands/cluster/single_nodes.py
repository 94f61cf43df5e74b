"""kcli cluster start, stop, kill, pause, resume, logs: single nodes of a local cluster."""

import os
import time
from collections.abc import Callable, Sequence
from typing import BinaryIO

import click

from kcli.cluster import nodes as local
from kcli.cluster.node_directory import NodeDirectory
from kcli.command_line import argparse4j, options
from kcli.commands.cluster import cluster_directory
from kcli.commands.cluster.cluster_directory import chosen_nodes, dir_option, existing_cluster, nodes_argument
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
        directories = chosen_nodes(cluster, nodes)
        started = local.start_nodes(directories)
    lines = [
        f"Node {directory.node} {'is up' if directory.node in started else 'runs already'}.\n"
        for directory in directories
    ]
    return cluster_directory.report(cluster, "".join(lines))


@click.command(cls=argparse4j.Tool, examples="kcli cluster stop 0")
@nodes_argument
@dir_option
@options.output
def stop(nodes: Sequence[int], path: str | None) -> Report:
    """Stop nodes one at a time, with a controlled shutdown (SIGTERM)."""
    cluster = existing_cluster(path)
    text = ""
    with cluster.locked():
        for directory in chosen_nodes(cluster, nodes):
            was_running = directory.is_alive
            local.stop_nodes([directory])
            text += f"Node {directory.node} {'stopped' if was_running else 'does not run'}.\n"
    return cluster_directory.report(cluster, text)


@click.command(cls=argparse4j.Tool, examples="kcli cluster kill 0")
@nodes_argument
@dir_option
@options.output
def kill(nodes: Sequence[int], path: str | None) -> Report:
    """Kill nodes (kill -9), as in a crash."""
    return _signal_nodes(path, nodes, NodeDirectory.kill, "killed")


@click.command(cls=argparse4j.Tool, examples="kcli cluster pause 0")
@nodes_argument
@dir_option
@options.output
def pause(nodes: Sequence[int], path: str | None) -> Report:
    """Freeze nodes (SIGSTOP): they keep their connections, but do not respond."""
    return _signal_nodes(path, nodes, NodeDirectory.pause, "paused")


@click.command(cls=argparse4j.Tool, examples="kcli cluster resume 0")
@nodes_argument
@dir_option
@options.output
def resume(nodes: Sequence[int], path: str | None) -> Report:
    """Resume paused nodes (SIGCONT)."""
    return _signal_nodes(path, nodes, NodeDirectory.resume, "resumed")


@click.command(cls=argparse4j.Tool, examples="kcli cluster logs 0 -f")
@click.argument("node", type=int)
@click.option("--follow", "-f", is_flag=True, help="Keep printing new lines, until Ctrl-C.")
@dir_option
def logs(node: int, follow: bool, path: str | None) -> None:
    """Print the log of a node, including earlier runs."""
    (directory,) = chosen_nodes(existing_cluster(path), [node])
    if not os.path.exists(directory.log):
        raise Failure(f"Node {node} has no log yet.", f"Expected it at {directory.log}.")
    while True:
        with open(directory.log, "rb") as file:
            _print_rest(file)
            if not follow:
                return
            while not _is_rotated(file):
                time.sleep(FOLLOW_INTERVAL_S)
                _print_rest(file)
            _print_rest(file)


def _print_rest(file: BinaryIO) -> None:
    while data := file.read(READ_BYTES):
        click.echo(data, nl=False)  # noqa: TID251 - the bytes of a file


def _is_rotated(file: BinaryIO) -> bool:
    """Return whether another file has taken the name of this one."""
    try:
        return not os.path.samestat(os.fstat(file.fileno()), os.stat(file.name))
    except FileNotFoundError:  # the node has not created the next file yet
        return False


def _signal_nodes(
    path: str | None, nodes: Sequence[int], send_signal: Callable[[NodeDirectory], bool], result: str
) -> Report:
    cluster = existing_cluster(path)
    text = ""
    with cluster.locked():
        for directory in chosen_nodes(cluster, nodes):
            if not send_signal(directory):
                raise Failure(f"Node {directory.node} is not running: it is {directory.state().status}.")
            text += f"Node {directory.node} {result}.\n"
    return cluster_directory.report(cluster, text)
