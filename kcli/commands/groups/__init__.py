"""kcli groups: list the groups of a cluster, of every type (bin/kafka-groups.sh).

Beyond Kafka: subcommands that work on a group of any type.
"""

import click

from kcli.client.admin import Admin
from kcli.client.model.groups import FailedItem
from kcli.command_line import options, unknown
from kcli.command_line.lazy_subcommands import LazySubcommands
from kcli.command_line.options import GivenOptions
from kcli.errors import BrokerError, ConfigurationError, UsageError
from kcli.groups.plan import groups as plan
from kcli.groups.render import groups as render
from kcli.groups.render import overview
from kcli.presentation import Presentation
from kcli.report import Report

EXAMPLES = """
    kcli groups list
    kcli groups describe billing
    kcli groups reset billing --to -1h
    kcli groups --list --consumer
    kcli groups --list --group-type classic --protocol consumer
    kcli groups --list --output json
"""
KINDS = ("consumer", "share", "streams")
SPELLINGS = options.Spellings(
    lists_by_default=True,
    guessed={"--type": "--group-type={}", **dict.fromkeys(("-a", "--all", "-l", "-v", "--verbose"), "")},
    hints=dict.fromkeys(("-t", "--topic"), "For the groups of a topic: kcli lag -t TOPIC"),
)


def check_options(given_options: GivenOptions) -> None:
    """Check the options against the usage rules of Kafka's tool, in the same order."""
    if not given_options.has("list"):
        raise UsageError("Command must include exactly one action: --list.")
    for index, kind in enumerate(KINDS):
        given_options.forbid(kind, "group-type", "protocol", *KINDS[index + 1 :])


@click.command(
    cls=options.Tool,
    subcommands=LazySubcommands({name: f"kcli.commands.groups.{name}" for name in ("describe", "reset", "delete")}),
    check=check_options,
    examples=EXAMPLES,
    spellings=SPELLINGS,
    actions={"list": options.Action("List the groups.")},
    kafka=options.KafkaTool(
        purpose="This tool helps to list groups of all types.",
        envelope="Error while executing groups command : ",
        checks_action=True,
    ),
)
@click.option("--group-type", metavar="TYPE", help="Only groups of this type: classic, consumer, share, streams.")
@click.option(
    "--state", cls=options.OptionalValue, bare="", metavar="[STATE,...]", help="Show states, or filter by these states."
)
@click.option("--protocol", metavar="TEXT", help="Only groups of this protocol type.")
@click.option(
    "--consumer", is_flag=True, help="Only consumer groups (either protocol), including those that only commit offsets."
)
@click.option("--share", is_flag=True, help="Only share groups.")
@click.option("--streams", is_flag=True, help="Only streams groups.")
@options.connection
@options.output
@options.presented
def command(
    presentation: Presentation,
    admin: Admin,
    action: str,
    group_type: str | None,
    state: str | None,
    protocol: str | None,
    consumer: bool,
    share: bool,
    streams: bool,
) -> Report:
    """List, describe, reset, delete groups of any type."""
    if group_type is not None and group_type.capitalize() not in plan.TYPES:
        raise ConfigurationError(
            "--group-type must be a valid group type.", f"Choose from {', '.join(map(str.lower, plan.TYPES))}."
        )
    states = sorted({*plan.STATES, *plan.STREAMS_STATES})
    requested_states = plan.parse_states(state, states) if state else None
    missing: dict[FailedItem, BrokerError] = {}
    groups = admin.list_groups(missing)
    failed = plan.incomplete_list_errors(missing)
    if consumer:
        groups = plan.only_consumer_groups(groups)
    else:
        groups = plan.filter_by_type(groups, "share" if share else "streams" if streams else group_type, protocol)
    groups = tuple(group for group in groups if requested_states is None or group.state in requested_states)
    # Kafka's table has no states.
    if presentation.is_terminal_view or state is not None:
        text = overview.listing(groups, is_filtered=any((group_type, state, protocol, consumer, share, streams)))
    else:
        text = render.listing(groups)
    return Report(text, render.listing_data(groups, failed), unknown.error_lines(failed))
