"""kcli hosts: run a cluster on several hosts over ssh, from one inventory file."""

import click

from kcli.command_line import argparse4j
from kcli.commands.hosts import init_import, logs_run_copy, start_stop
from kcli.commands.hosts.add import add
from kcli.commands.hosts.check import check
from kcli.commands.hosts.drain import drain
from kcli.commands.hosts.remove import remove
from kcli.commands.hosts.status import status
from kcli.commands.hosts.up import up
from kcli.commands.hosts.upgrade import upgrade

EXAMPLES = """
    kcli hosts init h1 h2 h3 > cluster.yaml
    kcli hosts import h1.properties h2.properties h3.properties > cluster.yaml
    kcli hosts check
    kcli hosts up --dry-run
    kcli hosts up
    kcli hosts status
    kcli hosts restart --rolling
    kcli hosts stop h2; kcli hosts start h2
    kcli hosts add h4
    kcli hosts drain h2; kcli hosts remove h2
    kcli hosts upgrade --rolling --to 3.1.0
    kcli hosts logs h2 -f
    kcli hosts run 'df -h'
    kcli hosts copy client.properties /etc/kafka
"""


@click.group(cls=argparse4j.ToolGroup, examples=EXAMPLES, abbreviated=())
def command() -> None:
    """Deploy and manage a cluster on several hosts over SSH, from the inventory cluster.yaml.

    kcli uses this machine's ssh client, with its configuration, agent and known hosts. It must connect without a
    password.
    """


for _subcommand in (
    init_import.init,
    init_import.import_,
    check,
    up,
    status,
    start_stop.start,
    start_stop.stop,
    start_stop.restart,
    add,
    drain,
    remove,
    upgrade,
    logs_run_copy.logs,
    logs_run_copy.run,
    logs_run_copy.copy,
):
    command.add_command(_subcommand)
