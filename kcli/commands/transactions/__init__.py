"""kcli transactions: list, describe, abort transactions, find hanging ones (bin/kafka-transactions.sh)."""

import click

from kcli import KAFKA_VERSION
from kcli.command_line import argparse4j, options
from kcli.commands.transactions.descriptions import describe, describe_producers, list_
from kcli.commands.transactions.hanging import find_hanging
from kcli.commands.transactions.termination import abort, force_terminate

EXAMPLES = """
    kcli transactions --sort open-for
    kcli transactions payments-1
    kcli transactions describe --transactional-id payments-1
    kcli transactions describe-producers --topic orders --partition 0
    kcli transactions find-hanging --broker-id 0
    kcli transactions abort --topic orders --partition 0 --start-offset 1234
"""
# This is the only one of Kafka's tools that prints the commit.
VERSION = f"{KAFKA_VERSION} (Commit:1156b2752aaa28ea)"


@click.group(
    cls=argparse4j.ToolGroup,
    commands=[list_, describe, describe_producers, abort, find_hanging, force_terminate],
    examples=EXAMPLES,
    name_subcommand="describe",
    spellings=options.Spellings(lists_by_default=True),
    kafka=options.KafkaTool(version=VERSION),
)
@argparse4j.connection_of_group
def command() -> None:
    """List and describe transactions, and abort hanging ones.

    Connection options can come before or after the subcommand.
    """
