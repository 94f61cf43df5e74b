"""kcli connect-internal-topics: create the topics of a Kafka Connect cluster (bin/connect-internal-topics.sh).

If the user may not create a topic, Kafka's tool says that the topic exists. This command says so only if it does.
"""

import click

from kcli.command_line import argparse4j
from kcli.commands.connect_internal_topics.creation import EXAMPLES, create


@click.group(cls=argparse4j.ToolGroup, commands=[create], examples=EXAMPLES)
def command() -> None:
    """Create the internal topics in which Kafka Connect stores offsets, configs and status."""
