"""kcli log-dirs: show what the log directories of the brokers contain (bin/kafka-log-dirs.sh).

Beyond Kafka: without --describe it prints tables, with the largest topic first.
"""

from collections.abc import Collection, Mapping

import click

from kcli.client.admin import Admin
from kcli.client.model.moves import LogDirectory
from kcli.client.model.results import require
from kcli.command_line import options
from kcli.command_line.options import GivenOptions
from kcli.commands.log_dirs import plan, render
from kcli.errors import Failure, Unreachable
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report

EXAMPLES = """
    kcli log-dirs
    kcli log-dirs --describe
    kcli log-dirs --describe --broker-list 0,1 --topic-list orders,pays
    kcli log-dirs --output json
"""
CLIENT_ID = {"client.id": "log-dirs-tool"}


def check_options(given: GivenOptions) -> None:
    """Require --describe with --topic-list or --broker-list, as Kafka's tool does."""
    if given.has("topic-list") or given.has("broker-list"):
        given.need("describe")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    actions={"describe": options.Action("Describe every replica on one line of JSON, like Kafka's tool.")},
    kafka=options.KafkaTool(checks_action=True),
)
@click.option(
    "--topic-list",
    metavar="TOPIC,...",
    shell_complete=options.topic_names,
    help="With --describe: only these topics. Default: all.",
)
@click.option("--broker-list", metavar="ID,...", help="With --describe: only these brokers. Default: all.")
@options.connection(defaults=CLIENT_ID)
@options.output
@options.presented
def command(
    admin: Admin, presentation: Presentation, action: str | None, topic_list: str | None, broker_list: str | None
) -> Report:
    """Show the disk usage of the brokers' log directories.

    Without --describe, prints tables of topics and log directories, sorted by size. So does 'describe' on a terminal.
    """
    describe = action is not None and not presentation.is_terminal_view
    registered = admin.describe_cluster(fenced=not describe and not broker_list).brokers
    brokers = plan.brokers(broker_list or "", [broker.id for broker in registered if not broker.fenced])
    if describe:
        print_message(render.QUERYING, on_stdout=True)
    directories, unreachable = _describe_log_dirs(admin, brokers, remote=describe)
    if unreachable and (describe or not directories):
        raise next(iter(unreachable.values()))
    directories = plan.with_topics(directories, plan.split(topic_list or ""))
    text = render.description(directories) if describe else render.tables(plan.by_topic(directories), directories)
    failures = tuple(f"Broker {id_} is not included: {reason.message}" for id_, reason in unreachable.items())
    notes = [f"Broker {broker.id} is not included, because it is down." for broker in registered if broker.fenced]
    return Report(text, render.data(directories, unreachable), failures, advice="\n".join(notes) or None)


def _describe_log_dirs(
    admin: Admin, brokers: Collection[int], *, remote: bool
) -> tuple[Mapping[int, tuple[LogDirectory, ...]], Mapping[int, Failure]]:
    """Return the log directories by broker, and the errors of the brokers that are unreachable."""
    results = admin.describe_log_dirs(brokers, remote=remote)
    unreachable = {broker: error for broker, error in results.items() if isinstance(error, Unreachable)}
    return {broker: require(results[broker]) for broker in brokers if broker not in unreachable}, unreachable
