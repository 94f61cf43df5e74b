"""kcli schemas: manage the subjects of a schema registry (Confluent, Karapace, Apicurio, or a local cluster's)."""

import click

from kcli.command_line import options
from kcli.commands.schemas import change, read

EXAMPLES = """
    kcli schemas list
    kcli schemas show orders-value
    kcli schemas diff orders-value --version 3
    kcli schemas check orders-value order.avsc
    kcli schemas register orders-value order.avsc
    kcli schemas compatibility orders-value --set FULL
    kcli schemas delete orders-value --version 1
"""
SUBCOMMANDS = [read.list_, read.show, read.diff, read.check, change.register, change.compatibility, change.delete]


@click.group(
    cls=options.ToolGroup,
    name_subcommand="show",
    commands=SUBCOMMANDS,
    examples=EXAMPLES,
    spellings=options.Spellings(lists_by_default=True),
)
def command() -> None:
    """List, show, compare, check, register and delete schemas in a schema registry.

    kcli takes the registry URL from --schema-registry, schema.registry.url in the client properties, the context, or a
    local cluster, in that order.
    """
