"""kcli cluster status."""

import os

import click

from kcli.brokers import overview as brokers
from kcli.client import admin as admin_client
from kcli.cluster import availability, node_settings, status_text
from kcli.cluster import nodes as local
from kcli.cluster.cluster_health import describe_quorum, describe_topics
from kcli.cluster.node_folder import CRASHED, RUNNING, STOPPED
from kcli.command_line import argparse4j, options
from kcli.commands.cluster.cluster_folder import dir_option, existing_cluster, other_target
from kcli.report import Report

STARTING = "starting"


@click.command(cls=argparse4j.Tool, examples="kcli cluster status\nkcli cluster status --output json")
@dir_option
@argparse4j.connection(optional=True)
@options.output
def status(admin: admin_client.Admin | None, controllers: bool, path: str | None) -> Report:
    """Show the state of the nodes, the active controller (*), and how many partitions each node leads.

    This is about the local cluster in --dir. With --bootstrap-server it lists the brokers there, as kcli brokers does.

    States: running, starting (it does not answer yet), paused, stopping, stopped, crashed (ended by itself, or killed).
    PORT is the broker's, CONTROLLER the controller's. UNDER-REPL counts the partitions that the node leads and whose
    ISR lacks replicas. A dash: there is no such value, or no broker can report it.
    """
    if admin is not None:
        return brokers.list_brokers(admin)
    cluster = existing_cluster(path)
    responding = local.responding_nodes(cluster.folders())
    quorum = describe_quorum(responding)
    ids = {node.id for node in responding}
    health = availability.health(quorum, describe_topics(responding, quorum.leader if quorum else None), ids)
    rows = [_with_health(row, health, responds=row.node.id in ids) for row in local.node_rows(cluster)]
    bootstrap = node_settings.bootstrap_servers([row.node for row in rows])
    summary = status_text.summary(
        health.active,
        None if health.leaders is None else health.partitions,
        sum((health.under_replicated or {}).values()),
        health.without_leader,
        sum(row.state not in (STOPPED, CRASHED) for row in rows),
    )
    summary += other_target(bootstrap)
    if partition := cluster.partition_text():
        summary += f"network partition: {partition} (end it with: kcli cluster heal{local.dir_option(cluster)})\n"
    return Report(
        status_text.status(rows, _with_tilde(cluster.path), bootstrap, summary),
        status_text.status_data(rows, cluster.path, bootstrap, partition),
    )


def _with_health(
    row: status_text.NodeRow, health: availability.ClusterHealth, *, responds: bool
) -> status_text.NodeRow:
    """A row with what the cluster reports about the node."""
    has_partitions = health.leaders is not None and row.node.port is not None
    return row._replace(
        state=STARTING if row.state == RUNNING and not responds else row.state,
        leaders=(health.leaders or {}).get(row.node.id, 0) if has_partitions else None,
        under_replicated=(health.under_replicated or {}).get(row.node.id, 0) if has_partitions else None,
        active=row.node.id == health.active,
    )


def _with_tilde(path: str) -> str:
    """A path below the home directory as ~/..."""
    home = os.path.expanduser("~")
    return f"~{path.removeprefix(home)}" if os.path.isabs(home) and path.startswith(f"{home}/") else path
