"""kcli metadata-shell: browse the metadata log of a cluster like files (bin/kafka-metadata-shell.sh)."""

from collections.abc import Sequence

import click

from kcli.command_line import argparse4j, options
from kcli.command_line.option_types import DIRECTORY, FILE
from kcli.command_line.options import GivenOptions
from kcli.commands.metadata_shell.browsing import browse_metadata
from kcli.errors import UsageError
from kcli.presentation import Presentation
from kcli.report import Report

EXAMPLES = """
    kcli metadata-shell
    kcli metadata-shell ls /image/topics/byName
    kcli metadata-shell --directory /var/lib/kafka/data tree /image/cluster
    kcli metadata-shell --snapshot 00000000000000000211-0000000002.checkpoint cat /image/provenance
    kcli metadata-shell --output json tree /image/configs
"""


def check_options(given_options: GivenOptions) -> None:
    if given_options.has("snapshot") and given_options.has("directory"):
        raise UsageError("argument --directory/-d: not allowed with argument --snapshot/-s")


@click.command(cls=argparse4j.Tool, check=check_options, examples=EXAMPLES)
@click.option("--snapshot", "-s", type=FILE, help="A snapshot (.checkpoint) or a segment (.log) of the metadata log.")
@click.option(
    "--directory",
    "-d",
    type=DIRECTORY,
    help="The log directory of a node, which may be running. Default: the local cluster's.",
)
@click.argument("words", metavar="[COMMAND [PATH...]]", nargs=-1)
@options.output
@options.presented
def command(presentation: Presentation, snapshot: str | None, directory: str | None, words: Sequence[str]) -> Report:
    """Browse KRaft metadata like a file system, with ls, cat, find and tree. Without a command, start a shell.

    Paths may contain *, ? and {a,b}. The shell also has cd, pwd, man, history, help and exit, and tab completion.
    """
    return browse_metadata(presentation, snapshot, directory, words)
