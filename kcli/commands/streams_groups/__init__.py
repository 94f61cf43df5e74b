"""kcli streams-groups: list, describe, reset and delete groups of Kafka Streams (bin/kafka-streams-groups.sh).

Beyond Kafka: every failure gives exit code 1; a reset shows what it skips or repeats before prompting, and can be
undone.
"""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.list_options import LIST_OPTIONS, list_options
from kcli.command_line.options import GivenOptions
from kcli.errors import UsageError
from kcli.groups import lookup
from kcli.groups import options as shared
from kcli.groups.connected import group_connection
from kcli.report import Report

EXAMPLES = """
    kcli streams-groups list --state
    kcli streams-groups describe word-count --members --verbose
    kcli streams-groups describe word-count --topology
    kcli streams-groups reset-offsets word-count --all-input-topics --to-earliest --execute --delete-all-internal-topics
    kcli streams-groups delete-offsets word-count --input-topic lines
    kcli streams-groups delete word-count
"""
_ANYWHERE = (*shared.RESET_OPTIONS, "yes")
ACTIONS = {
    "list": options.Action(
        "List the groups.",
        "describe.list_groups",
        shared.ListRequest,
        schema="list",
        ignored=(*_ANYWHERE, "all-input-topics", "all-groups"),
    ),
    "describe": options.Action(
        "Describe the offsets and lag of groups, or their --members, --state or --topology.",
        "describe.describe",
        shared.DescribeRequest,
        schema="describe",
        ignored=(*_ANYWHERE, "all-input-topics"),
        option_help={"state": "Describe the group's state."},
    ),
    "delete": options.Action(
        "Delete groups that have no members.",
        "delete.delete_groups",
        shared.DeleteRequest,
        schema="delete",
        changes=True,
        ignored=(*_ANYWHERE, "delete-internal-topic"),
    ),
    "reset-offsets": options.Action(
        "Reset the offsets of inactive groups; requires --dry-run or --execute.",
        "reset.reset_offsets",
        shared.ResetRequest,
        schema="reset-offsets",
        changes=True,
    ),
    "delete-offsets": options.Action(
        "Delete the committed offsets of a group for its input topics.",
        "delete.delete_offsets",
        shared.DeleteInputOffsetsRequest,
        schema="delete-offsets",
        changes=True,
        ignored=_ANYWHERE,
    ),
}
# In the order of Kafka's message.
SCENARIOS = (
    "to-earliest", "to-current", "to-latest", "by-duration", "to-datetime", "from-file", "shift-by", "to-offset"
)  # fmt: skip
ALL_INTERNAL = "delete-all-internal-topics"
INTERNAL = "delete-internal-topic"


def check_usage(given: GivenOptions) -> None:
    """Like Kafka's tool, check some options before the number of actions."""
    check_options(given)
    if sum(map(given.has, ACTIONS)) != 1:
        *first, last = (f"--{name}" for name in ACTIONS)
        raise UsageError(f"Command must include exactly one action: {', '.join(first)}, or {last}.")


def check_options(given: GivenOptions) -> None:
    """Apply Kafka's usage checks, in Kafka's order. Unlike in Kafka, --bootstrap-server has a default."""
    shared.check_views(given)
    if given.has("describe"):
        shared.check_describe(given, shared.STREAMS_VIEWS)
    if given.has("delete"):
        shared.check_groups(given, "delete", "[all-groups], [group]")
        if given.has("input-topic") or given.has("all-input-topics"):
            raise UsageError("Kafka Streams does not support topic-specific offset deletion from a streams group.")
    if given.has("delete-offsets"):
        _check_delete_offsets(given)
    if given.has("reset-offsets"):
        _check_reset(given)
    _check_internal(given)
    if "dry-run" in given.foreign or (given.has("execute") and not given.has("reset-offsets")):
        raise UsageError("Only Option [reset-offsets] accepts [execute] or [dry-run]")
    given.forbid("group", "all-groups", "list")
    given.forbid("input-topic", "list", "describe", "delete")
    if given.has("reset-offsets"):
        _check_scope(given)


def _check_scope(given: GivenOptions) -> None:
    if not (given.has("all-input-topics") or given.has("input-topic") or given.has("from-file")):
        raise UsageError("One of the reset scopes should be defined: --all-input-topics, --input-topic.")
    shared.require_scenario(given, SCENARIOS)


def _check_delete_offsets(given: GivenOptions) -> None:
    topics = given.has("input-topic") or given.has("all-input-topics")
    if not (topics and given.has("group")):
        raise UsageError(
            "Option [delete-offsets] takes the [group] and one of these options: [all-input-topics], [input-topic]"
        )
    groups = given.values("group")
    if len(groups) > 1:
        raise UsageError(
            f"Option [delete-offsets] supports only one [group] at a time, but found: [{', '.join(groups)}]"
        )


def _check_reset(given: GivenOptions) -> None:
    shared.require_execute_or_dry_run(given)
    shared.check_groups(given, "reset-offsets", "[all-groups], [group]")
    given.exclude(shared.EXCLUSIVE_SCENARIOS)


def _check_internal(given: GivenOptions) -> None:
    if given.has(ALL_INTERNAL):
        if not (given.has("reset-offsets") or given.has("delete")):
            raise UsageError(f"Option [{ALL_INTERNAL}] takes one of these options: [delete], [reset-offsets]")
        if given.has("reset-offsets") and not given.has("execute"):
            raise UsageError(f"Option [{ALL_INTERNAL}] takes [execute] when [reset-offsets] is used.")
    elif given.has(INTERNAL) and not (given.has("reset-offsets") and given.has("execute")):
        raise UsageError(f"Option [{INTERNAL}] takes [reset-offsets] when [execute] is used.")


@click.command(
    cls=options.Tool,
    actions=ACTIONS,
    examples=EXAMPLES,
    positional=options.Positional("--group"),
    spellings=options.Spellings(lists_by_default=True, listing_options=LIST_OPTIONS),
    check=check_usage,
    kafka=options.KafkaTool(
        purpose="This tool helps to list, describe, delete and manage the offsets of streams groups.",
        envelope="\nError: Executing streams group command failed due to ",
        checks_action=True,
        wait_ms=30_000,
    ),
)
@shared.group
@click.option("--all-groups", is_flag=True, help="All streams groups.")
@shared.topics("input-topic", "An input topic, or some of its partitions; repeatable.")
@click.option(
    "--all-input-topics",
    "all_topics",
    is_flag=True,
    help="All input topics of the application, excluding its internal topics.",
)
@shared.views(members="Describe the group's members and their tasks.")
@click.option("--topology", is_flag=True, help="Describe the application's topology, if the brokers store it.")
@shared.verbose
@options.dry_run
@click.option(
    "--execute",
    is_flag=True,
    help="Commit the new offsets. kcli undo reverts this.",
)
@shared.export
@click.option(
    f"--{INTERNAL}",
    metavar="TOPIC",
    multiple=True,
    shell_complete=options.topic_names,
    help="Also delete this internal topic of the application.",
)
@click.option(f"--{ALL_INTERNAL}", is_flag=True, help="Also delete all internal topics of the application.")
@shared.scenarios
@options.yes
@list_options("kcli.groups.render.group_list:GROUPS")
@options.output
@group_connection
@options.dispatched
def command(admin: Admin, action: options.ChosenAction) -> Report:
    """List, describe, reset, delete Kafka Streams groups."""
    with lookup.explain_unsupported(lookup.STREAMS):
        return action(admin)
