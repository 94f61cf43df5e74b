"""kcli consumer-groups: list, describe, reset and delete consumer groups (bin/kafka-consumer-groups.sh).

Beyond Kafka: exit code 1 for every failure; a reset shows what it skips and repeats before it prompts, and can be
undone; offsets can be copied to another group; errors in CSV files are reported with line and column.
"""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.list_options import LIST_OPTIONS, list_options
from kcli.command_line.option_types import ListOf, OptionType
from kcli.command_line.options import GivenOptions
from kcli.commands.consumer_groups.subcommands import SUBCOMMANDS
from kcli.errors import Failure, UsageError
from kcli.groups import options as shared
from kcli.groups.connected import group_connection
from kcli.groups.plan import groups as groups_plan
from kcli.groups.plan.resets import SCENARIOS
from kcli.printing import print_message
from kcli.report import Report

EXAMPLES = """
    kcli consumer-groups list --state --type
    kcli consumer-groups describe billing
    kcli consumer-groups describe --all-groups --members --verbose
    kcli consumer-groups reset-offsets billing -t orders --to-earliest --execute
    kcli consumer-groups reset-offsets billing --all-topics --by-duration 6h
    kcli consumer-groups delete-offsets billing -t orders
    kcli consumer-groups delete billing
    kcli consumer-groups copy billing billing-2
    kcli consumer-groups undo
"""
_ANYWHERE = (*shared.RESET_OPTIONS, "all-topics", "dry-run", "yes")
ACTIONS = {
    "list": options.Action(
        "List the groups.",
        "list_and_describe.list_",
        shared.ListRequest,
        schema="list",
        ignored=(*_ANYWHERE, "all-groups"),
    ),
    "describe": options.Action(
        "Describe the offsets and lag of groups, or their --members or --state.",
        "list_and_describe.describe",
        shared.DescribeRequest,
        schema="describe",
        ignored=_ANYWHERE,
        option_help={"state": "Describe the group's state."},
    ),
    "delete": options.Action(
        "Delete groups that have no members.",
        "delete.delete_groups",
        shared.DeleteRequest,
        schema="delete",
        changes=True,
        ignored=("all-topics", "execute"),
    ),
    "reset-offsets": options.Action(
        "Reset the offsets of inactive groups; a dry run unless you add --execute.",
        "reset.reset_offsets",
        shared.ResetRequest,
        schema="reset-offsets",
        changes=True,
    ),
    "delete-offsets": options.Action(
        "Delete a group's committed offsets for the specified topics.",
        "delete.delete_offsets",
        shared.DeleteOffsetsRequest,
        schema="delete-offsets",
        changes=True,
        ignored=("all-topics", "execute"),
    ),
    "validate-regex": options.Action(
        "Check whether brokers accept a regular expression (RE2).",
        "list_and_describe.validate",
        shared.ValidateRequest,
        schema="validate-regex",
        ignored=(*_ANYWHERE, "all-groups", "group", "topic"),
        value_type=OptionType("REGEX"),
    ),
}
NO_EXECUTE = (
    "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require "
    "either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if you are "
    "scripting this command and want to keep the current default behavior without prompting."
)
SPELLINGS = options.Spellings(
    lists_by_default=True,
    listing_options=LIST_OPTIONS,
    old={"--new-consumer": None},
    hints={"--to": "For the new position: --to-earliest, --to-latest, --to-offset N or --to-datetime TIME"},
)


def check_usage(given_options: GivenOptions) -> None:
    """Like Kafka's tool, check some options before the number of actions."""
    shared.check_views(given_options)
    if sum(map(given_options.has, ACTIONS)) != 1:
        raise UsageError(f"Command must include exactly one action: {', '.join(f'--{name}' for name in ACTIONS)}")
    check_options(given_options)


def check_options(given_options: GivenOptions) -> None:
    """Check the options against the usage rules of Kafka's tool, in the same order; --bootstrap-server is optional."""
    if given_options.has("describe"):
        shared.check_describe(given_options)
    if given_options.has("delete"):
        shared.check_groups(given_options, "delete", "[group], [all-groups]")
        if given_options.has("topic"):
            raise UsageError("The consumer does not support topic-specific offset deletion from a consumer group.")
    if given_options.has("delete-offsets") and not (given_options.has("topic") and given_options.has("group")):
        raise UsageError("Option [delete-offsets] takes the following options: [topic], [group]")
    if given_options.has("delete-offsets") and len(given_options.values("group")) > 1:
        raise Failure("Found multiple arguments for option group, but you asked for only one")
    if given_options.has("reset-offsets"):
        _check_reset(given_options)
    given_options.forbid("group", "all-groups")
    given_options.reject_foreign("group", "topic")
    shared.reject_options(given_options, ("export", *SCENARIOS))
    groups_plan.parse_scopes(given_options.values("topic"))


def _check_reset(given_options: GivenOptions) -> None:
    if not shared.has_execute_or_dry_run(given_options) and given_options.presentation.has_kafka_notices:
        print_message(NO_EXECUTE)
    shared.check_groups(given_options, "reset-offsets", "[all-groups], [group]")
    given_options.exclude(shared.EXCLUSIVE_SCENARIOS)
    if not (given_options.has("all-topics") or given_options.has("topic") or given_options.has("from-file")):
        raise UsageError("One of the reset scopes should be defined: --all-topics, --topic.")
    shared.require_scenario(given_options, SCENARIOS)


@click.command(
    cls=options.Tool,
    actions=ACTIONS,
    subcommands=SUBCOMMANDS,
    examples=EXAMPLES,
    positional=options.Positional("--group", default_action="describe"),
    spellings=SPELLINGS,
    check=check_usage,
    kafka=options.KafkaTool(
        purpose="This tool helps to list, describe, delete and manage the offsets of consumer groups.",
        envelope="\nError: Executing consumer group command failed due to ",
        checks_action=True,
        wait_ms=30_000,
    ),
)
@shared.group
@click.option("--all-groups", is_flag=True, help="All consumer groups.")
@shared.topics("topic", "A topic, or some of its partitions; repeatable.")
@click.option("--all-topics", is_flag=True, help="All topics with committed offsets.")
@shared.views()
@click.option(
    "--type",
    "type_",
    cls=options.OptionalValue,
    bare="",
    type=ListOf(),
    metavar="[TYPE,...]",
    help="Show types, or filter by these types: classic, consumer.",
)
@shared.verbose
@options.dry_run
@click.option("--execute", is_flag=True, help="Commit the new offsets. The old ones are saved for undo.")
@shared.export
@shared.scenarios
@options.yes
@list_options("kcli.groups.render.group_list:GROUPS")
@options.output
@group_connection
@options.dispatched
def command(admin: Admin, action: options.ChosenAction) -> Report:
    """List, describe, reset, copy, delete consumer groups."""
    return action(admin)
