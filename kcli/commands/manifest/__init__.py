"""kcli manifest: the topics, ACLs, users and quotas of a cluster as a file."""

import click

from kcli.command_line import options
from kcli.commands.manifest import apply, convert, export, undo

EXAMPLES = """
    kcli manifest export > kafka.yaml
    kcli manifest check kafka.yaml
    kcli manifest diff kafka.yaml
    kcli manifest apply kafka.yaml --dry-run
    kcli manifest apply kafka.yaml
    kcli manifest undo
    kcli manifest import strimzi topics.yaml users.yaml > kafka.yaml
"""


@click.group(cls=options.ToolGroup, examples=EXAMPLES)
def command() -> None:
    """Manage a cluster's topics, ACLs, users and quotas declaratively, in YAML files.

    Only apply and undo change the cluster. Both show a plan and ask for confirmation, and apply deletes nothing without
    --prune.
    """


for _subcommand in (export.export, apply.check, apply.diff, apply.apply, undo.undo, undo.history, convert.import_):
    command.add_command(_subcommand)
