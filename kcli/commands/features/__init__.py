"""kcli features: describe and change the features of a cluster (bin/kafka-features.sh).

Beyond Kafka: the previous levels are written to a journal before each change, and `undo` restores them.
"""

import click

from kcli.command_line import argparse4j, options
from kcli.commands.features.descriptions import describe, feature_dependencies, version_mapping
from kcli.commands.features.level_changes import disable, downgrade, history, undo, upgrade
from kcli.errors import Failure, UsageError

EXAMPLES = """
    kcli features describe
    kcli features upgrade --release-version 4.4 --dry-run
    kcli features upgrade --feature group.version=1
    kcli features disable --feature share.version
    kcli features undo
"""


def _on_one_line(failure: Failure, given: options.GivenOptions) -> None:
    """Format a usage error as a single line, as Kafka's tool does."""
    if isinstance(failure, UsageError):
        failure.message = f"Command line error: {failure.message}. Type --help for help."


@click.group(
    cls=argparse4j.ToolGroup,
    commands=[describe, upgrade, downgrade, disable, history, undo, version_mapping, feature_dependencies],
    examples=EXAMPLES,
    default_subcommand="describe",
    name_subcommand="describe",
    spellings=options.Spellings(lists_by_default=True),
    kafka=options.KafkaTool(reword_usage=_on_one_line, reword=_on_one_line),
)
@argparse4j.connection_of_group
def command() -> None:
    """Describe, upgrade or downgrade the feature levels of a cluster, such as metadata.version.

    Connection options can come before or after the subcommand.
    """
