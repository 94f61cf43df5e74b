"""kcli acls: list, add, remove ACLs (bin/kafka-acls.sh).

Beyond Kafka: --dry-run; `check`, which says whether a principal is allowed to do something; and a journal of all
changes, from which `undo` reverts them.
"""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.list_options import LIST_OPTIONS, list_options
from kcli.command_line.options import GivenOptions
from kcli.commands.acls import change, check_access, plan
from kcli.errors import UsageError
from kcli.report import Report

ACTIONS = {
    "list": options.Action(
        "List ACLs: all, or those of the given resources.",
        "listing.list_acls",
        plan.ListRequest,
        schema="list",
        ignored=("operation", "force", "yes"),
        positional=options.Positional("--for", default_action="list"),
    ),
    "add": options.Action(
        "Add ACLs.",
        "change.add_acls",
        plan.AddRequest,
        schema="add",
        changes=True,
        ignored=("force",),
        option_help={"operation": "Read, Write, ... Default: All."},
    ),
    "remove": options.Action(
        "Remove ACLs; without a principal, all ACLs of the resources.",
        "change.remove_acls",
        plan.RemoveRequest,
        schema="remove",
        changes=True,
    ),
}
EXAMPLES = """
    kcli acls list --topic orders
    kcli acls list ann --where access=deny
    kcli acls add --allow-principal User:ann --operation Read --topic orders
    kcli acls add --allow-principal User:bill --consumer -t orders -g billing
    kcli acls remove --allow-principal User:ann --operation Read -t orders --dry-run
    kcli acls check --principal User:ann --operation Write --topic orders
    kcli acls undo
"""
SUBCOMMANDS = {"check": check_access.check, "history": change.history, "undo": change.undo}
SELECTORS = ("topic", "group", "transactional-id", "delegation-token", "user-principal", "principal", "cluster")
ENVELOPE = "Error while executing ACL command: "


def check_options(given: GivenOptions) -> None:
    """Validate the options in the same order as Kafka's tool. Unlike there, --bootstrap-server has a default."""
    if given.has("bootstrap-server") and given.has("bootstrap-controller"):
        raise UsageError("Only one of --bootstrap-server or --bootstrap-controller must be specified")
    if sum(map(given.has, ACTIONS)) != 1:
        raise UsageError("Command must include exactly one action: --list, --add, --remove. ")
    if given.has("for") and (selector := next(filter(given.has, SELECTORS), None)):
        advice = f"Repeat --{selector} for each value. If the shell has expanded a star, quote it."
        raise UsageError(f"'{given.values('for')[0]}' is not a valid argument here", advice)
    given.reject_foreign("producer", "consumer", "allow-host", "allow-principal", "deny-host", "deny-principal")
    given.forbid("producer", "operation", "deny-principal", "deny-host")
    given.forbid("consumer", "operation", "deny-principal", "deny-host")
    if "principal" in given.foreign:
        alternative = "Write --allow-principal or --deny-principal." if given.action_words else None
        raise UsageError("The --principal option is only available if --list is set", alternative)
    if given.has("producer") and not given.has("topic"):
        raise UsageError("With --producer you must specify a --topic")
    if given.has("idempotent") and not given.has("producer"):
        raise UsageError("The --idempotent option is only available if --producer is set")
    other_resources = not given.has("producer") and (given.has("cluster") or given.has("transactional-id"))
    if given.has("consumer") and (not given.has("topic") or not given.has("group") or other_resources):
        raise UsageError(
            "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option "
            "should be specified."
        )


@click.command(
    cls=options.Tool,
    subcommands=SUBCOMMANDS,
    check=check_options,
    examples=EXAMPLES,
    spellings=options.Spellings(
        guessed={"--user": "--principal={}"}, lists_by_default=True, listing_options=LIST_OPTIONS
    ),
    actions=ACTIONS,
    kafka=options.KafkaTool(
        purpose="This tool helps to manage acls on kafka.",
        envelope=ENVELOPE,
        foreign_option=options.ACTION_AND_OPTION,
        checks_action=True,
        flag_values={"--cluster": "kafka-cluster"},
    ),
)
@click.option(
    "--topic", metavar="TOPIC", multiple=True, shell_complete=options.topic_names, help="A topic; '*' for all."
)
@click.option("--group", metavar="GROUP", multiple=True, shell_complete=options.group_names, help="A group.")
@click.option("--transactional-id", metavar="ID", multiple=True, help="A transactional id.")
@click.option("--delegation-token", metavar="ID", multiple=True, help="A delegation token.")
@click.option("--user-principal", metavar="TYPE:NAME", multiple=True, help="The tokens of a user.")
@click.option("--cluster", is_flag=True, help="The cluster itself.")
@click.option(
    "--resource-pattern-type",
    metavar="TYPE",
    help="literal: exact names; prefixed: name prefixes. To list and remove, also any (both) and "
    "match (all that apply to the name). Default: literal; for 'list' on a terminal, match.",
)
@click.option(
    "--operation",
    metavar="NAME",
    multiple=True,
    default=["All"],
    help="Read, Write, ... Default: All, which is an operation of its own, and matches only the ACLs for All.",
)
@click.option("--allow-principal", metavar="TYPE:NAME", multiple=True, help="The principal to allow, e.g. User:ann.")
@click.option("--deny-principal", metavar="TYPE:NAME", multiple=True, help="The principal to deny.")
@click.option("--allow-host", metavar="ADDRESS", multiple=True, help="The client's IP address or range. Default: any.")
@click.option("--deny-host", metavar="ADDRESS", multiple=True, help="The client's IP address or range. Default: any.")
@click.option(
    "--principal",
    cls=options.OptionalValue,
    bare="",
    metavar="TYPE:NAME",
    multiple=True,
    help="Only ACLs for these principals.",
)
@click.option(
    "--for",
    "names",
    metavar="NAME",
    multiple=True,
    shell_complete=options.topic_names,
    help="Only the ACLs that apply to a principal, topic or other resource with this name.",
)
@list_options("kcli.commands.acls.table:ACLS")
@click.option(
    "--producer", is_flag=True, help="All permissions that a producer needs for its topics and transactional ids."
)
@click.option("--idempotent", is_flag=True, help="With --producer: for clusters before Kafka 2.8.")
@click.option("--consumer", is_flag=True, help="All permissions that a consumer needs for its topics and groups.")
@click.option("--force", is_flag=True, help="Remove ACLs without a confirmation prompt.")
@options.yes
@options.dry_run
@options.connection(controllers=True)
@options.output
@options.dispatched
def command(admin: Admin, action: options.ChosenAction) -> Report:
    """List, add or remove ACLs, which grant or deny permissions on topics, groups and the cluster."""
    return action(admin)
