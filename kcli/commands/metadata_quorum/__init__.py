"""kcli metadata-quorum: describe and change the quorum of controllers (bin/kafka-metadata-quorum.sh)."""

import click

from kcli.command_line import argparse4j
from kcli.commands.metadata_quorum.status import describe
from kcli.commands.metadata_quorum.voters import add_controller, remove_controller

EXAMPLES = """
    kcli metadata-quorum describe --status
    kcli metadata-quorum describe --replication --human-readable
    kcli metadata-quorum --bootstrap-controller localhost:19092 describe --status
    kcli metadata-quorum --command-config controller.properties add-controller --dry-run
"""


@click.group(cls=argparse4j.ToolGroup, commands=[describe, add_controller, remove_controller], examples=EXAMPLES)
@argparse4j.connection_of_group
def command() -> None:
    """Describe the KRaft controller quorum, and add or remove controllers.

    Connection options can come before or after the subcommand.
    """
