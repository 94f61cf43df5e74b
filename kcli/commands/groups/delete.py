"""kcli groups delete: delete groups without members, whatever their type."""

import click

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.options import GivenOptions
from kcli.commands.groups import tools
from kcli.errors import UsageError
from kcli.groups import options as shared
from kcli.report import Report

EXAMPLES = """
    kcli groups delete billing
    kcli groups delete test-1 test-2 --dry-run
"""


def check_options(given_options: GivenOptions) -> None:
    if not given_options.has("group"):
        raise UsageError("Specify the groups to delete", "For example: kcli groups delete billing")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--group"),
    spellings=options.Spellings(guessed={"--force": "--yes"}),
)
@shared.group
@options.dry_run
@options.connection(opened=False)
@options.output
def delete(connection: Connection, group: tuple[str, ...], dry_run: bool) -> Report:
    """Delete groups that have no members. kcli undo restores their offsets."""
    words = ["delete", *(f"--group={name}" for name in group), *(["--dry-run"] if dry_run else [])]
    return tools.run_tool(tools.tool_for(connection, group), words)
