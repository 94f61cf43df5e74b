"""kcli client-metrics: choose which metrics clients send to the brokers (bin/kafka-client-metrics.sh).

Beyond Kafka: --dry-run, --received. --describe exits with 1 for a name that does not exist, where Kafka's tool exits
with 0.
"""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.options import GivenOptions
from kcli.commands.client_metrics.subscriptions import manage_subscriptions
from kcli.errors import UsageError
from kcli.report import Report

ACTIONS = {
    "alter": options.Action(
        "Create or change a subscription.", {"name", "generate-name", "interval", "match", "metrics", "dry-run", "yes"}
    ),
    "delete": options.Action("Delete a subscription.", {"name", "dry-run", "yes"}),
    "describe": options.Action("Describe one subscription, or all.", {"name"}),
    "list": options.Action("List the names of subscriptions."),
    "received": options.Action("Show the last metrics of each client (only kcli's brokers keep them).", {"metrics"}),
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
    if given_options.has("received"):
        given_options.forbid("received", "alter", "delete", "describe", "list")
        given_options.forbid("received", "name", "generate-name", "interval", "match", "dry-run")
        return
    if sum(map(given_options.has, ACTIONS)) != 1:
        raise UsageError("Command must include exactly one action: --alter, --delete, --describe or --list.")
    given_options.forbid("list", "name", "generate-name", "interval", "match", "metrics")
    given_options.forbid("describe", "generate-name", "interval", "match", "metrics")
    given_options.forbid("delete", "generate-name", "interval", "match", "metrics")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--name", may_be_action=True),
    actions=ACTIONS,
    kafka=options.KafkaTool(
        purpose="This tool helps to manipulate and describe client metrics configurations.",
        envelope="Error while executing client metrics command : ",
        checks_action=True,
    ),
)
@click.option("--name", metavar="NAME", help="The subscription.")
@click.option("--generate-name", is_flag=True, help="With --alter: generate a new name.")
@click.option("--interval", metavar="MS", help="How often clients send metrics; empty: every 5 minutes.")
@click.option("--match", metavar="KEY=REGEX,...", help="The clients to match, e.g. client_id=shop-.*; empty: all.")
@click.option("--metrics", metavar="PREFIX,...", help="Metric name prefixes; empty: none.")
@options.dry_run
@options.connection
@options.output
def command(
    admin: Admin,
    action: str,
    name: str | None,
    generate_name: bool,
    interval: str | None,
    match: str | None,
    metrics: str | None,
    dry_run: bool,
) -> Report:
    """Manage the subscriptions that select which metrics clients push to the brokers (KIP-714)."""
    return manage_subscriptions(
        admin, action, name, interval, generate_name=generate_name, match=match, metrics=metrics, dry_run=dry_run
    )
