"""kcli hosts remove: take a host out of the cluster, even if the host is lost."""

from collections.abc import Sequence

import click

from kcli.client import admin as admin_client
from kcli.client.model import Topic
from kcli.cluster.cluster_health import describe_topics
from kcli.command_line import argparse4j, options
from kcli.commands.hosts import apply_changes
from kcli.commands.hosts.confirmation import change_options, confirm, resumable
from kcli.commands.hosts.description_file import DescriptionChange, read_document
from kcli.errors import BrokerError, Failure, few_of
from kcli.hosts import render
from kcli.hosts.cluster_client import connection
from kcli.hosts.model import Host, HostsCluster, HostState
from kcli.hosts.plan import host_files, lost_partitions
from kcli.hosts.plan.data_directories import FORMATTED
from kcli.hosts.plan.description import choose_hosts, parse_description
from kcli.hosts.plan.membership import remove_host
from kcli.hosts.sessions import Sessions, connect
from kcli.polling import Polling
from kcli.reassignments import cordons, fencing
from kcli.reassignments.rules.partition_status import partitions_of
from kcli.reassignments.runs.policy import forget_brokers
from kcli.report import Report
from kcli.waits import Wait
from kcli_protocol.errors import ErrorCode

RETIRE_S = 240.0
LEADER_S = 30.0
POLL_S = 0.1
EXAMPLES = """
    kcli hosts drain h2; kcli hosts remove h2
    kcli hosts remove h2 --accept-data-loss
"""


@click.command(cls=argparse4j.Tool, examples=EXAMPLES)
@click.argument("name", metavar="HOST")
@click.option(
    "--accept-data-loss",
    is_flag=True,
    help="For a failed host: accept the loss of records that no other host has. Their partitions are recreated empty.",
)
@change_options
@options.output
def remove(name: str, accept_data_loss: bool, dry_run: bool, yes: bool, timeout_s: int, path: str) -> Report:
    """Decommission a host that has no partitions. First reassign them with kcli hosts drain.

    Its nodes are stopped permanently and unregistered, and it is removed from the inventory; its files are kept. If it
    is a controller, another host replaces it, if one is available. You can also remove a host that has failed.
    """
    document = read_document(path)
    (host,) = choose_hosts(parse_description(document), [name])
    new_document, successor = remove_host(document, name)
    description = DescriptionChange(path, new_document)
    with connect(parse_description(new_document)) as sessions:
        if not dry_run:
            sessions.lock_cluster()
        states, silent = sessions.states([host])
        lost_topics = _lost_topics(sessions.cluster, host, is_lost=bool(silent), accept_data_loss=accept_data_loss)
        changes = apply_changes.plan_changes(sessions, leaving=host.brokers)
        reason = silent[name].message if silent else None
        text = changes.text + render.removal(host, successor, reason, lost_partitions.names(lost_topics))
        if dry_run:
            return Report(text, changes.data)
        confirm(text, yes=yes)
        with resumable():
            # The host may get new partitions during the prompt, and while the other hosts restart.
            _check_again(sessions.cluster, host, lost_topics, is_lost=bool(silent))
            failures = apply_changes.apply(sessions, changes, timeout_s)
            lost_topics = _check_again(sessions.cluster, host, lost_topics, is_lost=bool(silent))
            if states:
                _lift_cordons(sessions.cluster, host)
                _retire(sessions, host, states[name])
            if lost_topics:
                _recreate_partitions(sessions.cluster, lost_topics)
            _unregister(sessions.cluster, host)
        description.write()
    return Report(render.removed(host, sessions.cluster.directory, is_reachable=bool(states)), changes.data, failures)


def _lost_topics(cluster: HostsCluster, host: Host, *, is_lost: bool, accept_data_loss: bool) -> Sequence[Topic]:
    """Return the topics that lose data if the host is removed, each with only its affected partitions.

    Raises Failure if the host has replicas that must be moved first, if the data loss was not accepted, or if no other
    broker responds.
    """
    topics = describe_topics(cluster.nodes)
    if topics is None:
        raise Failure(
            f"Cannot check the replicas of {host.name}, because no other broker responds.",
            "See:",
            command=("hosts", "status"),
        )
    count, only_there = lost_partitions.partitions_on(topics, host.brokers)
    names = lost_partitions.names(only_there)
    if count > len(names) or (count and not is_lost) or _has_responding_leader(host, only_there):
        raise Failure(
            f"{host.name} holds replicas of {count} partitions.", "First:", command=("hosts", "drain", host.name)
        )
    if names and not accept_data_loss:
        raise Failure(
            f"{host.name} is unreachable, and no other host has all records of {few_of(names)}.",
            "Bring it back or, if it is permanently lost, add --accept-data-loss.",
        )
    return only_there


def _has_responding_leader(host: Host, topics: Sequence[Topic]) -> bool:
    """Whether a broker of the host leads one of these partitions, and responds. It can then be drained without SSH."""
    leaders = {partition.leader for topic in topics for partition in topic.partitions}
    return describe_topics([member.node for member in host.members if member.node.id in leaders]) is not None


def _check_again(cluster: HostsCluster, host: Host, confirmed: Sequence[Topic], *, is_lost: bool) -> Sequence[Topic]:
    """Return the topics that lose data now. Raises Failure if the host has more replicas than the user has seen."""
    topics = _lost_topics(cluster, host, is_lost=is_lost, accept_data_loss=True)
    if unconfirmed := sorted({*lost_partitions.names(topics)} - {*lost_partitions.names(confirmed)}):
        raise Failure(
            f"{host.name} was not removed: meanwhile, it has become the only host with all records of "
            f"{few_of(unconfirmed)}.",
            "Repeat the command.",
        )
    return topics


def _lift_cordons(cluster: HostsCluster, host: Host) -> None:
    """Undo the cordon (no new replicas) that `kcli hosts drain` set on the host's brokers.

    Dynamic configs are stored by broker id, so the cordon would otherwise apply to a later broker with the same id.
    """
    with admin_client.connect(connection(cluster)) as admin:
        cordons.restore_cordons(admin, cordons.restorations(admin, dict.fromkeys(host.brokers, ())))


def _retire(sessions: Sessions, host: Host, state: HostState) -> None:
    """Stop the nodes of a host permanently. Raises Failure."""
    cluster = sessions.cluster
    unit = host_files.UNIT if state.uses_systemd else None
    forget = [cluster.path(FORMATTED)]
    sessions.on(host).request(
        "retire", timeout_s=RETIRE_S, home=cluster.directory, cluster=cluster.id, unit=unit, forget=forget
    )


def _recreate_partitions(cluster: HostsCluster, topics: Sequence[Topic]) -> None:
    """Move partitions whose records are lost to other brokers, and elect leaders without these records.

    Raises Failure: a partition gets no leader.
    """
    polling = Polling(LEADER_S, POLL_S)
    names = [topic.name for topic in topics]
    with admin_client.connect(connection(cluster)) as admin:
        fencing_guard = fencing.FencingGuard(admin)
        checked = None
        while checked is None:
            replicas = lost_partitions.new_replicas(topics, [broker.id for broker in admin.describe_cluster().brokers])
            checked = fencing_guard.check(replicas, partitions_of(admin.describe_topics(names)), moves={})
        fencing.reassign(admin, checked)
        with Wait("the partitions to get leaders"):
            while leaderless := lost_partitions.leaderless(admin.describe_topics(names), replicas):
                if polling.has_timed_out():
                    raise Failure(f"{few_of(leaderless)}: no leader after {LEADER_S:.0f} s.")
                admin.elect_leaders("UNCLEAN", replicas)
                polling.pause()


def _unregister(cluster: HostsCluster, host: Host) -> None:
    with admin_client.connect(connection(cluster)) as admin:
        for broker in host.brokers:
            try:
                admin.unregister_broker(broker)
            except BrokerError as error:
                if error.code != ErrorCode.BROKER_ID_NOT_REGISTERED:
                    raise
        forget_brokers(cluster.id, host.brokers)
        if host.is_voter:
            _unregister_controller(admin, host.members[0].node.id)


def _unregister_controller(admin: admin_client.Admin, node: int) -> None:
    """Unregister a controller, which would otherwise block feature upgrades. Not possible before Kafka 4.4."""
    try:
        admin.unregister_controller(node)
    except BrokerError as error:
        if error.code not in (ErrorCode.CONTROLLER_ID_NOT_REGISTERED, ErrorCode.UNSUPPORTED_VERSION):
            raise
