"""kcli log-dirs: show what the log directories of the brokers contain (bin/kafka-log-dirs.sh).

Beyond Kafka: without --describe it prints tables, with the largest topic first.
"""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.option_types import ListOf
from kcli.command_line.options import GivenOptions
from kcli.commands.log_dirs.disk_usage import UsageRequest
from kcli.report import Report

EXAMPLES = """
    kcli log-dirs
    kcli log-dirs --describe
    kcli log-dirs --describe --broker-list 0,1 --topic-list orders,pays
    kcli log-dirs --output json
"""
ACTIONS = {
    "describe": options.Action(
        "Describe every replica on one line of JSON, like Kafka's tool.",
        "disk_usage.report_disk_usage",
        UsageRequest,
        schema="describe",
    )
}
CLIENT_ID = {"client.id": "log-dirs-tool"}


def check_options(given: GivenOptions) -> None:
    """Require --describe with --topic-list or --broker-list, as Kafka's tool does."""
    if given.has("topic-list") or given.has("broker-list"):
        given.need("describe")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    actions=ACTIONS,
    kafka=options.KafkaTool(checks_action=True),
)
@click.option(
    "--topic-list",
    type=ListOf("TOPIC"),
    shell_complete=options.topic_names,
    help="With --describe: only these topics. Default: all.",
)
@click.option("--broker-list", type=ListOf("ID"), help="With --describe: only these brokers. Default: all.")
@options.connection(defaults=CLIENT_ID)
@options.output
@options.dispatched
def command(admin: Admin, action: options.ChosenAction) -> Report:
    """Show the disk usage of the brokers' log directories.

    Without --describe, prints tables of topics and log directories, sorted by size. So does 'describe' on a terminal.
    BEHIND counts the replicas that are out of sync, or are moving to another directory.
    """
    return action(admin)
