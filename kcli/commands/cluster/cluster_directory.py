"""The shared options of the subcommands, the cluster and nodes that they refer to, and the report after a change."""

from collections.abc import Callable, Sequence
from typing import Any

import click

from kcli import server_files
from kcli.client.connection import contexts
from kcli.cluster import container_node, known_clusters, node_configs, status_text
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import DIR_VARIABLE, LocalCluster, default_path
from kcli.cluster.node_commands import TIMEOUT_S
from kcli.cluster.node_directory import NodeDirectory
from kcli.cluster.own_client import own_connection
from kcli.command_line import completed_names, options, protection
from kcli.command_line.option_types import DIRECTORY, Duration, Seconds
from kcli.errors import ConfigurationError, Failure
from kcli.report import Report

Function = Callable[..., Any]

timeout_option = click.option(
    "--timeout",
    "timeout_s",
    type=Duration("seconds", Seconds(min=0)),
    default=TIMEOUT_S,
    help=f"How long to wait. Default: {TIMEOUT_S:g} s.",
)


def dir_option(function: Function) -> Function:
    """Add the --dir option to a command, whose function receives the value as `path`."""
    return click.option(
        "--dir",
        "path",
        type=DIRECTORY,
        help=f"The cluster's directory. Default: ${DIR_VARIABLE}, or $XDG_STATE_HOME/kcli-kafka/clusters/default.",
    )(function)


def config_option(function: Function) -> Function:
    """Add --config; the function gets a sequence of NAME=VALUE as `config`."""
    option = click.option(
        "--config",
        metavar="NAME=VALUE",
        multiple=True,
        callback=lambda _context, _option, pairs: server_files.without_units_in_pairs(pairs),
        help="A broker config; repeatable.",
    )
    return option(function)


def nodes_argument(function: Function) -> Function:
    """Add NODE...; the function gets the ids as `nodes`."""
    return click.argument("nodes", metavar="NODE...", nargs=-1, required=True, type=int)(function)


def local_topics(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Return shell completions for a topic name in the local cluster that --dir selects."""
    return _local_names(ctx, incomplete, completed_names.topics)


def local_partitions(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Return shell completions for a partition, such as orders-0, in the local cluster that --dir selects."""
    return _local_names(ctx, incomplete, completed_names.partitions)


def local_groups(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete the name of a group in the cluster of --dir."""
    return _local_names(ctx, incomplete, completed_names.groups)


def _local_names(ctx: click.Context, incomplete: str, list_names: completed_names.Names) -> list[str]:
    return completed_names.complete(
        ctx, incomplete, list_names, lambda: own_connection(cluster_at(options.value_of("path", ctx)))
    )


def cluster_at(path: str | None) -> LocalCluster:
    """Return the local cluster in directory `path` (None: the default), which need not exist yet.

    Raises Failure if the directory cannot be used.
    """
    if path == "":  # from a variable that is not set: it must not mean the default cluster
        raise Failure("--dir is empty.", "Is a shell variable unset?")
    return LocalCluster(default_path() if path is None else path)


def existing_cluster(path: str | None) -> LocalCluster:
    """Return the local cluster in directory `path` (None: the default). Raises Failure if there is none."""
    cluster = cluster_at(path)
    if not cluster.directories():
        raise Failure(
            f"There is no cluster in {cluster.path}.",
            f"Create one with: kcli cluster up{local.dir_option(cluster)}\n{other_target_note('')}".rstrip("\n"),
        )
    return cluster


def cluster_under_test(path: str | None) -> LocalCluster:
    """Return the local cluster in directory `path`, for commands that neither start nor stop nodes.

    Inside kcli's container image, fall back to the container's server if `path` is None and there is no default
    cluster.
    """
    is_default_missing = path is None and not cluster_at(None).directories()
    return (is_default_missing and container_node.container_cluster()) or existing_cluster(path)


def cluster_to_change(path: str | None) -> LocalCluster:
    """Return the cluster of --dir, for a change to its data or nodes.

    Raises Failure if it is missing or a context forbids that.
    """
    cluster = existing_cluster(path)
    approve_change(cluster)
    return cluster


def approve_change(cluster: LocalCluster) -> None:
    """Raise ChangeNotAllowed if a read-only or protected context forbids changing this local cluster."""
    protection.approve_cluster(next(filter(None, (directory.cluster_id for directory in cluster.directories())), None))


def other_target_note(bootstrap: str) -> str:
    """Return a note if the user's other commands connect to a different cluster, otherwise an empty string.

    bootstrap  the addresses of this cluster
    """
    try:
        source = contexts.cluster_source()
    except ConfigurationError:  # a command that connects reports it
        return ""
    if source.description == contexts.BY_DEFAULT or source.bootstrap is None:
        return ""
    if not {*source.bootstrap.split(",")}.isdisjoint(bootstrap.split(",")):
        return ""
    return f"Other commands use {source.bootstrap} ({source.description}). To list its brokers: kcli brokers\n"


def chosen_nodes(cluster: LocalCluster, ids: Sequence[int]) -> list[NodeDirectory]:
    """Return the directory of each node in `ids`, without duplicates. Raises Failure for an unknown id."""
    directories = {directory.node: directory for directory in cluster.directories()}
    for node in ids:
        if node not in directories:
            known = ", ".join(map(str, directories))
            raise Failure(
                f"The cluster has no node {node}: it has {known}.",
                f"See: kcli cluster status{local.dir_option(cluster)}",
            )
    return [directories[node] for node in dict.fromkeys(ids)]


def report(cluster: LocalCluster, text: str, **more_data: object) -> Report:
    """Build the report of a command that changed nodes.

    The text output is `text`; the JSON output is the cluster's status plus `more_data`.
    """
    known_clusters.note_cluster(cluster)
    rows = local.node_rows(cluster)
    bootstrap = node_configs.bootstrap_servers([row.node for row in rows])
    data = status_text.status_data(rows, cluster.path, bootstrap, cluster.partition_text()) | more_data
    return Report(text, data, advice=_note_on_default_cluster(cluster, bootstrap, text))


def _note_on_default_cluster(cluster: LocalCluster, bootstrap: str, text: str) -> str | None:
    """Return a note that this command changed the default local cluster, if other commands connect to a different one.

    Return None if --dir was given, or if `text` already has the note.
    """
    note = other_target_note(bootstrap) if options.value_of("path") is None else ""
    return f"This is the local cluster in {cluster.path}. {note.rstrip()}" if note and note not in text else None
