"""kcli hosts add."""

from collections.abc import Sequence

import click

from kcli.cluster import node_configs
from kcli.command_line import argparse4j, options
from kcli.commands.hosts import apply_changes
from kcli.commands.hosts.confirmation import change_options, confirm, resumable
from kcli.commands.hosts.description_file import DescriptionChange, read_document
from kcli.errors import Failure, few_of
from kcli.hosts.plan.description import parse_description
from kcli.hosts.plan.membership import add_hosts
from kcli.hosts.sessions import connect
from kcli.report import Report
from kcli.text import shell_commands

EXAMPLES = """
    kcli hosts add h4
    kcli hosts add h4 h5 --rack b --dry-run
"""


@click.command(cls=argparse4j.Tool, examples=EXAMPLES)
@click.argument("names", metavar="HOST...", nargs=-1, required=True)
@click.option("--rack", metavar="RACK", help="The rack of the new hosts (broker.rack).")
@click.option("--ssh", metavar="TARGET", help="The SSH destination, such as admin@h4. Default: the host name.")
@click.option("--controller", is_flag=True, help="Also make the new hosts controllers.")
@change_options
@options.output
def add(
    names: Sequence[str],
    rack: str | None,
    ssh: str | None,
    controller: bool,
    dry_run: bool,
    yes: bool,
    timeout_s: int,
    path: str,
) -> Report:
    """Add hosts to the inventory, and set them up as `up` does.

    New hosts have no partitions until you run kcli reassign balance. Unreachable hosts are skipped, so a new host can
    replace a failed one.
    """
    if ssh is not None and len(names) > 1:
        raise Failure("--ssh applies to a single host.", "Add one host at a time, or edit the inventory.")
    fields = {name: value for name, value in (("rack", rack), ("ssh", ssh)) if value is not None}
    document = add_hosts(read_document(path), names, fields, controller=controller)
    description = DescriptionChange(path, document)
    with connect(parse_description(document)) as sessions:
        if not dry_run:
            sessions.lock_cluster()
        changes = apply_changes.plan_changes(sessions, joining=names)
        if dry_run:
            return apply_changes.dry_run_report(sessions.cluster, changes)
        apply_changes.check_ports(sessions.cluster, changes)
        if changes:
            confirm(changes.text, yes=yes)
        description.write()
        with resumable():
            failures = apply_changes.apply(sessions, changes, timeout_s)
        bootstrap = node_configs.bootstrap_servers(sessions.cluster.nodes)
    balance = shell_commands.line(["reassign", "balance", "--execute", "--bootstrap-server", bootstrap])
    return Report(f"In the cluster: {few_of(names)}.\nTo give them partitions: {balance}\n", changes.data, failures)
