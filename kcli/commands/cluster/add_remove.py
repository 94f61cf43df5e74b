"""kcli cluster add, remove: add brokers to a cluster, and remove them."""

from collections.abc import Sequence

import click

from kcli.cluster import membership, node_settings
from kcli.cluster import nodes as local
from kcli.command_line import argparse4j, dry_runs, options
from kcli.commands.cluster import cluster_folder
from kcli.commands.cluster.cluster_folder import chosen_nodes, cluster_to_change, dir_option, existing_cluster
from kcli.report import Report
from kcli.text.units import count_of

ADD_EXAMPLES = """
    kcli cluster add; kcli reassign balance --execute
    kcli cluster add --count 2 --rack b
"""
REMOVE_EXAMPLES = "kcli reassign drain 3 --execute; kcli cluster remove 3"


@click.command(cls=argparse4j.Tool, examples=ADD_EXAMPLES)
@click.option("--count", type=options.INT, metavar="N", default=1, help="How many brokers to add. Default: 1.")
@click.option("--rack", metavar="RACK", help="Their rack (broker.rack).")
@click.option(
    "--port",
    type=options.INT,
    metavar="P",
    help="Port of the first. Default: the one after the last broker's, or any.",
)
@dir_option
@cluster_folder.config_option
@options.dry_run
@options.output
def add(
    count: int, rack: str | None, port: int | None, path: str | None, config: Sequence[str], dry_run: bool
) -> Report:
    """Add brokers to a cluster, with the settings of the existing ones, and start them.

    They have no partitions at first; kcli reassign balance gives them some. If the cluster is down, they start with it.
    """
    cluster = existing_cluster(path) if dry_run else cluster_to_change(path)
    settings = ({} if rack is None else {"broker.rack": rack}) | node_settings.parse_config(config)
    if dry_run:
        membership.check_count(count)
        return dry_runs.report([f"add {count_of(count, 'broker')} to the cluster in {cluster.path}"])
    with cluster.locked():
        is_running = any(folder.is_alive for folder in cluster.folders())
        brokers = membership.add_brokers(cluster, count, port, settings)
        if is_running:
            local.start_nodes(brokers)
    state = (
        "is up"
        if is_running
        else f"will start with the others in {cluster.path} (kcli cluster up{local.dir_option(cluster)})"
    )
    lines = [
        f"Node {folder.node} {state}: {node_settings.bootstrap_servers([local.read_node(folder)])}\n"
        for folder in brokers
    ]
    return cluster_folder.report(cluster, "".join(lines))


@click.command(cls=argparse4j.Tool, examples=REMOVE_EXAMPLES)
@cluster_folder.nodes_argument
@click.option("--force", is_flag=True, help="Also brokers that hold replicas, even the last ones of a partition.")
@options.dry_run
@dir_option
@options.output
def remove(nodes: Sequence[int], force: bool, dry_run: bool, path: str | None) -> Report:
    """Stop brokers that hold no replicas, unregister them, and delete their files.

    To move the replicas away first: kcli reassign drain. The ids of removed brokers are not used again.
    """
    cluster = existing_cluster(path) if dry_run else cluster_to_change(path)
    with cluster.locked():
        brokers = chosen_nodes(cluster, nodes)
        if dry_run:
            return dry_runs.report(membership.planned_removal(cluster, brokers, force=force))
        remarks = membership.remove_brokers(cluster, brokers, force=force)
    return cluster_folder.report(cluster, "".join(f"Node {folder.node} removed.\n" for folder in brokers) + remarks)
