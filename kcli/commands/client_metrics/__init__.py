"""kcli client-metrics: choose which metrics clients send to the brokers (bin/kafka-client-metrics.sh).

Beyond Kafka: --dry-run, --received. --describe exits with 1 for a name that does not exist, where Kafka's tool exits
with 0.
"""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.option_types import Duration, ListOf
from kcli.command_line.options import GivenOptions
from kcli.commands.client_metrics import plan
from kcli.errors import UsageError
from kcli.report import Report

ACTIONS = {
    "alter": options.Action(
        "Create or change a subscription.", "subscriptions.alter", plan.AlterRequest, schema="change", changes=True
    ),
    "delete": options.Action(
        "Delete a subscription.", "subscriptions.delete", plan.DeleteRequest, schema="change", changes=True
    ),
    "describe": options.Action(
        "Describe one subscription, or all.",
        "subscriptions.describe",
        plan.DescribeRequest,
        schema="subscriptions",
        ignored=("yes",),
    ),
    "list": options.Action(
        "List the names of subscriptions.",
        "subscriptions.list_names",
        plan.ListRequest,
        schema="subscriptions",
        ignored=("yes",),
    ),
    "received": options.Action(
        "Show the last metrics of each client (only kcli's brokers keep them).",
        "pushed_metrics.received_metrics",
        plan.ReceivedRequest,
        schema="received",
        ignored=("yes",),
        option_help={"metrics": "Show only the metrics with these prefixes."},
    ),
}
EXAMPLES = """
    kcli client-metrics --list
    kcli client-metrics --alter --name latency --metrics org.apache.kafka.producer. --interval 60000
    kcli client-metrics --alter --name latency --match client_software_name=apache-kafka-java
    kcli client-metrics --describe --name latency
    kcli client-metrics --delete --name latency
    kcli client-metrics --received --metrics org.apache.kafka.producer.request.latency
"""


def check_options(given_options: GivenOptions) -> None:
    """Check the options against the usage rules of Kafka's tool, in the same order."""
    given_options.forbid("received", "alter", "delete", "describe", "list")
    if sum(map(given_options.has, ACTIONS)) != 1:
        raise UsageError("Command must include exactly one action: --alter, --delete, --describe or --list.")
    given_options.reject_foreign("name", "generate-name", "interval", "match", "metrics")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--name", may_be_action=True),
    actions=ACTIONS,
    kafka=options.KafkaTool(
        purpose="This tool helps to manipulate and describe client metrics configurations.",
        envelope="Error while executing client metrics command : ",
        foreign_option=options.ACTION_AND_OPTION,
        checks_action=True,
    ),
)
@click.option("--name", metavar="NAME", help="The subscription.")
@click.option("--generate-name", is_flag=True, help="Generate a new name.")
@click.option("--interval", type=Duration("ms", str), help="How often clients send metrics; empty: every 5 minutes.")
@click.option("--match", type=ListOf("KEY=REGEX"), help="The clients to match, e.g. client_id=shop-.*; empty: all.")
@click.option("--metrics", type=ListOf("PREFIX"), help="Metric name prefixes; empty: none.")
@options.dry_run
@options.connection
@options.output
@options.dispatched
def command(admin: Admin, action: options.ChosenAction) -> Report:
    """Manage the subscriptions that select which metrics clients push to the brokers (KIP-714)."""
    return action(admin)
