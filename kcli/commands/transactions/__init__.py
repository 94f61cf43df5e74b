"""kcli transactions: list, describe, abort transactions, find hanging ones (bin/kafka-transactions.sh)."""

import click

from kcli import KAFKA_VERSION
from kcli.command_line import argparse4j, options
from kcli.command_line.jopt_simple import may_omit_action
from kcli.command_line.list_options import has_list_option
from kcli.commands.transactions.descriptions import describe, describe_producers, list_
from kcli.commands.transactions.hanging import find_hanging
from kcli.commands.transactions.termination import abort, force_terminate
from kcli.presentation import Syntax
from kcli.text.spelling import did_you_mean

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
SUBCOMMANDS = (list_, describe, describe_producers, abort, find_hanging, force_terminate)


def _with_subcommand(args: list[str]) -> list[str]:
    """Read `transactions ID` as describe, unless the word is a subcommand that is abbreviated or misspelled."""
    if not args or args[0].startswith("-") or not may_omit_action(Syntax.KCLI):
        return args
    names = [str(subcommand.name) for subcommand in SUBCOMMANDS]
    if any(name.startswith(args[0]) for name in names) or did_you_mean(args[0], names):
        return args
    return ["list" if has_list_option(args) else "describe", *args]


@click.group(
    cls=argparse4j.ToolGroup,
    commands=SUBCOMMANDS,
    examples=EXAMPLES,
    spellings=options.Spellings(lists_by_default=True, rewrite=_with_subcommand),
    kafka=options.KafkaTool(version=VERSION),
)
@argparse4j.connection_of_group
def command() -> None:
    """List and describe transactions, and abort hanging ones.

    Connection options can come before or after the subcommand.
    """
