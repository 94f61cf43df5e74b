"""kcli hosts up: set up the hosts as the inventory file specifies."""

from typing import TYPE_CHECKING

import click

from kcli.cluster.node_configs import bootstrap_servers
from kcli.command_line import argparse4j, options
from kcli.commands.hosts import apply_changes
from kcli.commands.hosts.confirmation import change_options, confirm, resumable
from kcli.commands.hosts.description_file import read_cluster
from kcli.hosts import cluster_client, render
from kcli.hosts.sessions import connect
from kcli.manifests.option import manifest_option
from kcli.printing import print_message
from kcli.report import Report

if TYPE_CHECKING:
    from kcli.manifests.initial_manifest import InitialManifest


@click.command(cls=argparse4j.Tool, examples="kcli hosts up --dry-run\nkcli hosts up --yes --manifest kafka.yaml")
@change_options
@manifest_option
@options.output
def up(dry_run: bool, yes: bool, timeout_s: int, path: str, initial_manifest: InitialManifest | None) -> Report:
    """Create the cluster on the hosts, or update it to match the inventory.

    The command checks all hosts and shows what would change. After confirmation, it copies the program, writes the
    configs, formats empty directories and starts the nodes. Nodes with outdated configs get a rolling restart. To
    resume after an interruption, run the command again.
    """
    with connect(read_cluster(path)) as sessions:
        if not dry_run:
            sessions.lock_cluster()
        changes = apply_changes.plan_changes(sessions)
        if dry_run:
            return apply_changes.dry_run_report(sessions.cluster, changes)
        apply_changes.check_ports(sessions.cluster, changes)
        if changes:
            confirm(changes.text, yes=yes)
        else:
            unknown_brokers = render.unknown_brokers(changes.unknown_brokers, changes.bootstrap)
            print_message(f"Nothing to change.\n{unknown_brokers}".rstrip("\n"), on_stdout=True)
        with resumable():
            failures = apply_changes.apply(sessions, changes, timeout_s)
        bootstrap = bootstrap_servers(sessions.cluster.nodes)
    report = Report(f"The cluster is up.\n  brokers  {bootstrap}\n", changes.data, failures)
    if initial_manifest is None:
        return report
    if failures:
        return report._replace(advice="The manifest has not been applied.")
    return initial_manifest.apply_to_hosts(report, cluster_client.connection(sessions.cluster), yes=yes)
