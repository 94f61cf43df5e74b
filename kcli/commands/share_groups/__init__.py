"""kcli share-groups: list, describe, reset and delete share groups (bin/kafka-share-groups.sh).

Beyond Kafka: every failure gives exit code 1; a reset shows a preview before it prompts, and can be undone.
"""

from collections.abc import Sequence

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.list_options import LIST_OPTIONS, list_options
from kcli.command_line.options import GivenOptions
from kcli.commands.share_groups import subcommands
from kcli.errors import Failure, UsageError
from kcli.groups import lookup
from kcli.groups import options as shared
from kcli.groups.connected import group_connection
from kcli.report import Report

EXAMPLES = """
    kcli share-groups list --state
    kcli share-groups describe workers
    kcli share-groups describe --all-groups --members --verbose
    kcli share-groups reset-offsets workers -t orders --to-earliest --dry-run
    kcli share-groups reset-offsets workers -t orders:0 --to-offset 1200 --execute
    kcli share-groups delete-offsets workers -t orders
    kcli share-groups delete workers
    kcli share-groups undo
"""
_ANYWHERE = (*shared.RESET_OPTIONS, "all-topics", "dry-run", "yes")
ACTIONS = {
    "list": options.Action(
        "List the groups.",
        "describe.list_groups",
        shared.ListRequest,
        schema="list",
        ignored=(*_ANYWHERE, "all-groups"),
        option_help={"state": "Show states, or filter by these states: empty, stable, dead."},
    ),
    "describe": options.Action(
        "Describe the offsets and lag of groups, or their --members or --state.",
        "describe.describe",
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
        ignored=shared.RESET_OPTIONS,
    ),
    "reset-offsets": options.Action(
        "Reset the start offsets of an inactive group; requires --dry-run or --execute.",
        "reset.reset_offsets",
        shared.ResetRequest,
        schema="reset-offsets",
        changes=True,
    ),
    "delete-offsets": options.Action(
        "Delete an inactive group's offsets for entire topics.",
        "delete.delete_offsets",
        shared.DeleteOffsetsRequest,
        schema="delete-offsets",
        changes=True,
        ignored=_ANYWHERE,
        option_help={"topic": "A topic; repeatable."},
    ),
}
# In the order in which Kafka checks these options for conflicts.
SCOPES = ("topic", "all-topics", "from-file")
SCENARIOS = ("from-file", "to-current", "to-datetime", "to-earliest", "to-latest", "to-offset")


def check_usage(given: GivenOptions) -> None:
    """Like Kafka's tool, check some options before the number of actions."""
    check_options(given)
    if sum(map(given.has, ACTIONS)) != 1:
        actions = ", ".join(f"--{name}" for name in ACTIONS)
        raise UsageError(f"Command must include exactly one action: {actions}.")


def check_options(given: GivenOptions) -> None:
    """Apply Kafka's usage checks, in Kafka's order. Unlike in Kafka, --bootstrap-server has a default."""
    shared.check_views(given)
    if given.has("describe"):
        shared.check_describe(given)
    if given.has("delete"):
        _check_delete(given)
    if given.has("delete-offsets") and not (given.has("group") and given.has("topic")):
        raise UsageError("Option [delete-offsets] takes the following options: [group], [topic]")
    if given.has("reset-offsets"):
        _check_reset(given)
    given.forbid("group", "all-groups", "list")
    given.forbid("topic", "list", "describe")
    if (given.has("delete-offsets") or given.has("reset-offsets")) and len(given.values("group")) > 1:
        raise Failure("Found multiple arguments for option group, but you asked for only one")


def _check_delete(given: GivenOptions) -> None:
    if not (given.has("group") or given.has("all-groups")):
        raise UsageError("Option [delete] takes the options [group] or [all-groups].")
    if given.has("group") and given.has("all-groups"):
        raise UsageError("Option [delete] takes either [group] or [all-groups], not both.")
    if given.has("topic") or given.has("all-topics"):
        raise UsageError("Option [delete] does not take the options [topic] or [all-topics].")


def _check_reset(given: GivenOptions) -> None:
    shared.require_execute_or_dry_run(given)
    if not given.has("group"):
        raise UsageError("Option [reset-offsets] takes the option: [group]")
    _require_one_of(given, SCOPES)
    given.exclude(SCOPES)
    _require_one_of(given, SCENARIOS)
    given.exclude(shared.EXCLUSIVE_SCENARIOS)


def _require_one_of(given: GivenOptions, names: Sequence[str]) -> None:
    if not any(map(given.has, names)):
        choices = ", ".join(f"[{name}]" for name in sorted(names))
        raise UsageError(f"Option [reset-offsets] takes one of these options: {choices}")


@click.command(
    cls=options.Tool,
    actions=ACTIONS,
    subcommands=subcommands.SUBCOMMANDS,
    examples=EXAMPLES,
    positional=options.Positional("--group"),
    spellings=options.Spellings(lists_by_default=True, listing_options=LIST_OPTIONS),
    check=check_usage,
    kafka=options.KafkaTool(
        purpose="This tool helps to list, describe, delete and manage the offsets of share groups.",
        envelope="\nError: Executing share group command failed due to ",
        checks_action=True,
        wait_ms=30_000,
    ),
)
@shared.group
@click.option("--all-groups", is_flag=True, help="All share groups.")
@shared.topics("topic", "A topic, or some of its partitions; repeatable.")
@click.option("--all-topics", is_flag=True, help="All topics that the group has consumed.")
@shared.views()
@shared.verbose
@options.dry_run
@click.option("--execute", is_flag=True, help="Set the new offsets. The old ones are saved for undo.")
@shared.export
@shared.scenarios_of_share_groups
@options.yes
@list_options("kcli.groups.render.group_list:GROUPS")
@options.output
@group_connection
@options.dispatched
def command(admin: Admin, action: options.ChosenAction) -> Report:
    """List, describe, reset, delete share groups."""
    with lookup.explain_unsupported(lookup.SHARE):
        return action(admin)
