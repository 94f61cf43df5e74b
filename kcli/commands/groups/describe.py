"""kcli groups describe: the state, the offsets and the members of groups, whatever their type."""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.groups import lookup, overview
from kcli.groups import options as shared
from kcli.groups.connected import own_connection
from kcli.groups.plan.groups import incomplete_list_errors
from kcli.report import Report

EXAMPLES = """
    kcli groups describe billing
    kcli groups describe billing --members
    kcli groups describe billing audit --json
"""
SPELLINGS = options.Spellings(
    guessed=dict.fromkeys(("--all", "--all-groups", "--offsets", "--lag", "--state", "-v", "--verbose"), "")
)


@click.command(cls=options.Tool, examples=EXAMPLES, positional=options.Positional("--group"), spellings=SPELLINGS)
@shared.group
@click.option("--members", is_flag=True, help="Show members instead of partitions.")
@options.output
@own_connection
def describe(admin: Admin, group: tuple[str, ...], members: bool) -> Report:
    """Show the state, offsets and lag of groups of any type. Default: all groups."""
    missing: lookup.Failed = {}
    listed = admin.list_groups(missing)
    types = overview.types_of_groups(listed, group or [listing.id for listing in listed])
    failed = {} if group else incomplete_list_errors(missing)
    return overview.describe(admin, types, overview.MEMBERS if members else overview.OFFSETS, failed)
