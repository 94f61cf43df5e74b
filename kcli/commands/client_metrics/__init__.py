"""kcli client-metrics: choose which metrics clients send to the brokers (bin/kafka-client-metrics.sh).

Beyond Kafka: --dry-run, --received. --describe exits with 1 for a name that does not exist, where Kafka's tool exits
with 0.
"""

import base64
import uuid
from collections.abc import Mapping

import click

from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, ConfigResource
from kcli.client.model.results import require_all
from kcli.client.model.telemetry import ClientMetric, ClientTelemetry
from kcli.command_line import options
from kcli.command_line.options import GivenOptions
from kcli.commands.client_metrics import otlp_metrics, plan, render
from kcli.errors import BrokerError, ConfigurationError, Failure, UsageError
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
KIND = "client-metrics"
SOURCE = "DYNAMIC_CLIENT_METRICS_CONFIG"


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
    if action == "received":
        return _received(admin, metrics)
    delete = action == "delete"
    plan.check(name, alter=action == "alter", delete=delete, generated=generate_name, interval=interval)
    if action == "list":
        names = admin.list_config_resources(KIND)
        return Report(render.listing(names), {"subscriptions": [{"name": subscription} for subscription in names]})
    if action == "describe":
        return _describe(admin, name)
    changed: Mapping[str, str | None]
    if delete:
        exists = name in admin.list_config_resources(KIND)
        configs = _configs(admin, name or "") if exists else ()
        changed = {config.name: None for config in configs if config.source == SOURCE}
    else:
        if generate_name:
            name = base64.urlsafe_b64encode(uuid.uuid4().bytes).rstrip(b"=").decode()
        changed = plan.configs(interval, match, metrics)
    resource = ConfigResource(KIND, name or "")
    # A lagging broker may not report all configs of a subscription.
    values = {**dict.fromkeys(plan.CONFIGS), **changed} if delete else changed
    rejected = admin.incremental_alter_configs({resource: plan.changes(values)}, validate_only=dry_run)[resource]
    if rejected:
        raise rejected
    text = render.changed(resource.name, deleted=delete, dry_run=dry_run)
    return Report(text, {"changed": not dry_run, "name": name, "settings": changed})


def _received(admin: Admin, prefixes: str | None) -> Report:
    responses = require_all(admin.read_telemetry([broker.id for broker in admin.describe_cluster().brokers])).values()
    if all(pushes is None for pushes in responses):
        raise ConfigurationError(
            "These brokers do not report the metrics that clients send.",
            "kcli's own brokers do, if there is a subscription:",
            command=("client-metrics", "--alter", "--name", "all", "--metrics", "*"),
        )
    latest = plan.latest(push for pushes in responses for push in pushes or ())
    readable: list[tuple[ClientTelemetry, list[ClientMetric]]] = []
    unreadable: list[tuple[ClientTelemetry, Failure]] = []
    for push in latest:
        try:
            readable.append((push, plan.with_prefixes(otlp_metrics.metrics(push), prefixes)))
        except Failure as failure:  # the metrics of the other clients are still shown
            unreadable.append((push, failure))
    data = {
        "clients": [render.client(push, metrics) for push, metrics in readable],
        "failed": [render.unreadable(push, failure.message) for push, failure in unreadable],
    }
    text = render.received(readable) if readable or not unreadable else ""
    return Report(text, data, tuple(failure.message for _, failure in unreadable))


def _configs(admin: Admin, name: str) -> tuple[ConfigEntry, ...]:
    resource = ConfigResource(KIND, name)
    result = admin.describe_configs([resource])[resource]
    if isinstance(result, BrokerError):
        raise result
    return result


def _describe(admin: Admin, name: str | None) -> Report:
    names = admin.list_config_resources(KIND)
    if name is not None and name not in names:
        return Report(render.not_found(name), {"subscriptions": []}, failed=True)
    subscriptions = {
        subscription: sorted(_configs(admin, subscription)) for subscription in (names if name is None else [name])
    }
    text = "".join(render.description(subscription, configs) for subscription, configs in subscriptions.items())
    data = [
        {"name": subscription, "settings": {config.name: config.value for config in configs}}
        for subscription, configs in subscriptions.items()
    ]
    return Report(text, {"subscriptions": data})
