"""kcli hosts status."""

import click

from kcli.cluster import availability, node_configs, status_text
from kcli.cluster.cluster_health import STATUS_TIMEOUT_MS, describe_quorum, describe_topics
from kcli.command_line import argparse4j, options
from kcli.command_line.suggestions import suggest_command
from kcli.commands.hosts.description_file import file_option, read_cluster
from kcli.errors import Failure
from kcli.hosts import render
from kcli.hosts.cluster_client import query_unknown_brokers
from kcli.hosts.model import Host, HostNode, HostState
from kcli.hosts.sessions import connect
from kcli.report import Report


@click.command(cls=argparse4j.Tool, examples="kcli hosts status\nkcli hosts status --output json")
@file_option
@options.output
def status(path: str) -> Report:
    """Show the state of hosts and nodes, the active controller (*), and how many partitions each node leads.

    UNDER-REPL counts the under-replicated partitions that the node leads. A dash means that the value does not apply or
    is unknown. The exit code is 1 if a host is unreachable or a node is not running.
    """
    with connect(read_cluster(path)) as sessions:
        cluster = sessions.cluster
        states, unreachable = sessions.states(cluster.hosts)
    members = [(host, member) for host in cluster.hosts for member in host.members]
    running = [
        member.node
        for host, member in members
        if host.name in unreachable or member.properties in states[host.name].servers
    ]
    quorum = describe_quorum(running, STATUS_TIMEOUT_MS)
    topics = describe_topics(running, quorum.leader if quorum else None, STATUS_TIMEOUT_MS)
    health = availability.health(quorum, topics, {node.id for node in running})
    rows = [_row(host, member, states.get(host.name), unreachable.get(host.name), health) for host, member in members]
    summary = status_text.summary(
        health.active,
        None if health.leaders is None else health.partitions,
        sum((health.under_replicated or {}).values()),
        health.without_leader,
        len(running),
        start_command=suggest_command("hosts", "start"),
    )
    bootstrap = node_configs.bootstrap_servers(cluster.nodes)
    unknown_brokers = query_unknown_brokers(cluster) if quorum else ()
    return Report(
        render.status(rows, bootstrap, summary + render.unknown_brokers(unknown_brokers, bootstrap)),
        render.status_data(rows, bootstrap, unknown_brokers),
        failed=any(row.state != render.RUNNING for row in rows),
    )


def _row(
    host: Host,
    member: HostNode,
    host_state: HostState | None,
    failure: Failure | None,
    health: availability.ClusterHealth,
) -> render.HostNodeRow:
    """Return a node's status table row, with what its host and the cluster report about the node."""
    node_id = member.node.id
    has_partitions = health.leaders is not None and member.node.port is not None
    return render.HostNodeRow(
        host=host,
        member=member,
        host_state=host_state,
        failure=failure.message if failure else None,
        leaders=(health.leaders or {}).get(node_id, 0) if has_partitions else None,
        under_replicated=(health.under_replicated or {}).get(node_id, 0) if has_partitions else None,
        active=node_id == health.active,
    )
