"""kcli cluster partition, heal: a network partition between nodes."""

from collections.abc import Sequence

import click

from kcli.cluster import network_partition
from kcli.cluster import nodes as local
from kcli.command_line import argparse4j, options
from kcli.commands.cluster import cluster_directory
from kcli.commands.cluster.cluster_directory import dir_option, existing_cluster
from kcli.report import Report


@click.command(
    cls=argparse4j.Tool,
    examples="kcli cluster partition 0,1 2,3\nkcli cluster partition '0,1 | 2,3'\nkcli cluster partition 0 1 2",
)
@click.argument("sides", metavar="A,B C,D ...", nargs=-1, required=True)
@dir_option
@options.output
def partition(sides: Sequence[str], path: str | None) -> Report:
    """Simulate a network partition between sets of nodes, until kcli cluster heal.

    Connections across the partition hang instead of being refused. Clients still reach every node, and a node that is
    in no set reaches all others. The nodes simulate this themselves, so it needs no privileges. It persists across
    restarts, until the next partition or heal.
    """
    cluster = cluster_directory.cluster_to_change(path)
    with cluster.locked():
        nodes = [local.read_node(directory) for directory in cluster.directories()]
        groups = network_partition.parse_sides(sides, {node.id for node in nodes})
        local.set_partition(cluster, groups, nodes)
    return cluster_directory.report(cluster, f"Cut off from one another: {network_partition.format_sides(groups)}\n")


@click.command(cls=argparse4j.Tool, examples="kcli cluster heal")
@dir_option
@options.output
def heal(path: str | None) -> Report:
    """End the network partition."""
    cluster = existing_cluster(path)
    with cluster.locked():
        had_partition = cluster.partition_text()
        local.set_partition(cluster, (), ())
    text = "All nodes reach one another again.\n" if had_partition else "There is no partition.\n"
    return cluster_directory.report(cluster, text)
