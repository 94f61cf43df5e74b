"""kcli hosts check: whether the hosts can run the cluster."""

import click

from kcli.cluster.node_configs import MAX_CONTROLLERS
from kcli.command_line import argparse4j, options
from kcli.command_line.suggestions import suggest_command
from kcli.commands.hosts.description_file import file_option, read_cluster
from kcli.hosts import render
from kcli.hosts.sessions import connect
from kcli.hosts.survey import survey
from kcli.report import Report

STATIC_QUORUM = (
    "This cluster has a static quorum, so a failed controller cannot be replaced by another host. To change that, set "
    "'quorum: dynamic' in the inventory while all hosts are running, then: {}\n"
)


@click.command(cls=argparse4j.Tool, examples="kcli hosts check")
@file_option
@options.output
def check(path: str) -> Report:
    """Check whether all hosts can run the cluster, without changing anything.

    The checks cover SSH, Python, permissions, disks, clocks, and whether each host can reach the cluster's ports on the
    others. The exit code is 1 if there is a problem.
    """
    with connect(read_cluster(path)) as sessions:
        result = survey(sessions)
    has_note = not sessions.cluster.dynamic and len(sessions.cluster.voters) >= MAX_CONTROLLERS
    return Report(
        render.checked(result.states, result.findings)
        + (STATIC_QUORUM.format(suggest_command("hosts", "up")) if has_note else ""),
        render.checked_data(result.states, result.findings),
        failed=any(findings.wrong for findings in result.findings.values()),
    )
