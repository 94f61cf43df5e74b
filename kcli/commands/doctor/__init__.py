"""kcli doctor: find problems in a cluster, with their severity and the commands that fix them.

Kafka has no such tool. One snapshot of the cluster has all that the checks in `kcli/doctor/plan` need. The exit code is
2 if there are problems, and 1 if none were found but parts of the snapshot are missing. Data that a cluster does not
support does not count as missing.
"""

import click

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.option_types import Duration
from kcli.command_line.options import GivenOptions
from kcli.commands.doctor.examination import DoctorRequest, examine_cluster
from kcli.doctor import plan
from kcli.errors import UsageError
from kcli.report import Report

EXAMPLES = """
    kcli doctor
    kcli doctor leaders disks
    kcli doctor --skip racks --skip skew
    kcli doctor capacity unused
    kcli doctor --interval 30
    kcli doctor --fix
    kcli doctor --output json || alert
"""


def check_options(given_options: GivenOptions) -> None:
    for flag in ("yes", "dry-run"):
        if given_options.has(flag) and not given_options.has("fix"):
            raise UsageError(f"--{flag} requires --fix")
    if given_options.has("fix") and (given_options.values("output") or ["text"])[-1] != "text":
        raise UsageError("--fix prints only text and cannot be used with --output")


def complete_check(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete the name of a check."""
    return [name for name in plan.CHECKS if name.startswith(incomplete)]


@click.command(cls=options.Tool, check=check_options, examples=EXAMPLES)
@click.argument("checks", metavar="[CHECK]...", nargs=-1, shell_complete=complete_check)
@click.option(
    "--skip",
    metavar="CHECK",
    multiple=True,
    shell_complete=complete_check,
    help="Skip this check; repeatable.",
)
@click.option("--list", "listing", is_flag=True, help="List all checks without connecting to a cluster.")
@click.option(
    "--interval",
    type=Duration("seconds", click.IntRange(1)),
    metavar="SECONDS",
    help="Check twice, this many seconds apart, to detect stalled consumer groups and (from 3600) growing disk usage.",
)
@click.option("--fix", is_flag=True, help="Run the safe fixes, with a confirmation prompt for each.")
@options.dry_run
@options.yes
@options.connection(opened=False)
@options.output
@options.gathered(request=DoctorRequest)
def command(connection: Connection, request: DoctorRequest) -> Report:
    """Run health checks on a cluster, and list the problems by severity with the commands that fix them.

    By default, runs every check except 'unused'. Changes nothing without --fix.
    """
    return examine_cluster(connection, request)
