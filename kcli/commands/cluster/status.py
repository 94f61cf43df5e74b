"""kcli cluster status."""

import os

import click

from kcli.client import admin as admin_client
from kcli.cluster import api_versions, availability, fault_text, faults, known_clusters, node_configs, status_text
from kcli.cluster import nodes as local
from kcli.cluster.cluster_health import STATUS_TIMEOUT_MS, describe_quorum, describe_topics
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_directory import CRASHED, RUNNING, STOPPED
from kcli.command_line import argparse4j, options
from kcli.command_line.list_options import ListOptions
from kcli.commands.cluster.cluster_directory import dir_option, existing_cluster, other_target_note
from kcli.errors import Failure
from kcli.presentation import Presentation
from kcli.report import Report

STARTING = "starting"
EXAMPLES = """
    kcli cluster status
    kcli cluster status --all
    kcli cluster status --output json
"""
ONE_CLUSTER_OPTIONS = ("--dir", "--bootstrap-server", "--bootstrap-controller", "--context")


@click.command(cls=argparse4j.Tool, examples=EXAMPLES, exclusive=[("--all", option) for option in ONE_CLUSTER_OPTIONS])
@dir_option
@click.option("--all", "all_clusters", is_flag=True, help="List all local clusters on this machine instead.")
@argparse4j.connection(optional=True)
@options.output
@options.presented
def status(
    admin: admin_client.Admin | None,
    controllers: bool,
    path: str | None,
    all_clusters: bool,
    presentation: Presentation,
) -> Report:
    """Show the state of the nodes, the active controller (*), and how many partitions each node leads.

    This shows the local cluster in --dir. With --bootstrap-server, it lists that cluster's brokers, like kcli brokers.

    States: running, starting (not responding yet), paused, stopping, stopped, crashed (failed or killed). PORT is the
    broker port, and CONTROLLER the controller port. UNDER-REPL counts the under-replicated partitions that the node
    leads. A dash means that the value does not apply or is unknown.
    """
    if all_clusters:
        return _list_clusters()
    if admin is not None:
        from kcli.broker_views.overview import list_brokers  # a local cluster's status does not need it

        return list_brokers(admin, presentation, ListOptions())
    cluster = existing_cluster(path)
    responding = local.responding_nodes(cluster.directories())
    quorum = describe_quorum(responding, STATUS_TIMEOUT_MS)
    ids = {node.id for node in responding}
    health = availability.health(
        quorum, describe_topics(responding, quorum.leader if quorum else None, STATUS_TIMEOUT_MS), ids
    )
    rows = [_with_health(row, health, responds=row.node.id in ids) for row in local.node_rows(cluster)]
    bootstrap = node_configs.bootstrap_servers([row.node for row in rows])
    summary = status_text.summary(
        health.active,
        None if health.leaders is None else health.partitions,
        sum((health.under_replicated or {}).values()),
        health.without_leader,
        sum(row.state not in (STOPPED, CRASHED) for row in rows),
        start_command=f"kcli cluster up{local.dir_option(cluster)}",
    )
    summary += other_target_note(bootstrap) + api_versions.status_line(cluster)
    if partition := cluster.partition_text():
        summary += f"network partition: {partition} (end it with: kcli cluster heal{local.dir_option(cluster)})\n"
    data = status_text.status_data(rows, cluster.path, bootstrap, partition)
    failures = list[str]()
    try:
        rules = faults.list_rules(cluster)
        summary += fault_text.status_lines(rules, local.dir_option(cluster))
        data |= fault_text.status_data(rules)
    except Failure as failure:
        failures.extend(failure.lines)
    return Report(status_text.status(rows, _with_tilde(cluster.path), bootstrap, summary), data, tuple(failures))


def _list_clusters() -> Report:
    """Report the process states of all local clusters. No node is queried, so a hung node causes no delay."""
    rows_by_path = {}
    data = []
    failures = []
    for path in known_clusters.cluster_directories():
        try:
            cluster = LocalCluster(path)
            rows = local.node_rows(cluster)
        except Failure as failure:
            failures.append(failure.message)
            continue
        if rows:
            rows_by_path[_with_tilde(path)] = rows
            bootstrap = node_configs.bootstrap_servers([row.node for row in rows])
            data.append(status_text.status_data(rows, path, bootstrap, cluster.partition_text()))
    if not rows_by_path:
        advice = None if failures else "There is no local cluster. Create one with: kcli cluster up"
        return Report("", {"clusters": []}, tuple(failures), advice=advice)
    return Report(status_text.clusters(rows_by_path), {"clusters": data}, tuple(failures))


def _with_health(
    row: status_text.NodeRow, health: availability.ClusterHealth, *, responds: bool
) -> status_text.NodeRow:
    """Return the status row with the node's health added: its state, partition counts and controller role."""
    has_partitions = health.leaders is not None and row.node.port is not None
    return row._replace(
        state=STARTING if row.state == RUNNING and not responds else row.state,
        leaders=(health.leaders or {}).get(row.node.id, 0) if has_partitions else None,
        under_replicated=(health.under_replicated or {}).get(row.node.id, 0) if has_partitions else None,
        active=row.node.id == health.active,
    )


def _with_tilde(path: str) -> str:
    """Abbreviate a path below the home directory as ~/..."""
    home = os.path.expanduser("~")
    return f"~{path.removeprefix(home)}" if os.path.isabs(home) and path.startswith(f"{home}/") else path
