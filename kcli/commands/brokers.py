"""kcli brokers: list the brokers of a cluster."""

import click

from kcli.brokers import overview as brokers
from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.report import Report


@click.command(cls=options.Tool, examples="kcli brokers\nkcli brokers --bootstrap-server localhost:9092 --output json")
@options.connection
@options.output
def command(admin: Admin) -> Report:
    """List the brokers of a cluster with their addresses and states. A star marks the active controller."""
    return brokers.list_brokers(admin)
