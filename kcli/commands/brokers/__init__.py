"""kcli brokers: list the brokers of a cluster."""

import click

from kcli.brokers import overview as brokers
from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.catalog import LazySubcommands
from kcli.report import Report

EXAMPLES = """
    kcli brokers
    kcli brokers --bootstrap-server localhost:9092 --output json
    kcli brokers can-stop 2
"""
SUBCOMMANDS = LazySubcommands({"can-stop": f"{__package__}.can_stop"})


@click.command(cls=options.Tool, subcommands=SUBCOMMANDS, examples=EXAMPLES)
@options.connection
@options.output
def command(admin: Admin) -> Report:
    """List the brokers with their addresses and states. An asterisk marks the active controller."""
    return brokers.list_brokers(admin)
