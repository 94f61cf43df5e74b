"""kcli brokers: list the brokers of a cluster."""

import click

from kcli.brokers import overview as brokers
from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.catalog import LazySubcommands
from kcli.presentation import Presentation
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
@options.presented
def command(admin: Admin, presentation: Presentation) -> Report:
    """List the brokers with their addresses and states. An asterisk marks the active controller.

    A terminal and JSON also show each broker's replicas, leaders and failed disks, and whether it is catching up. SIZE
    is the size of its replicas, and DISK the usage of its fullest volume. A dash means that the value is unknown.
    """
    return brokers.list_brokers(admin, presentation)
