"""kcli streams-application-reset: reset a Kafka Streams application (bin/kafka-streams-application-reset.sh).

Commits new offsets for the application's input topics, and deletes its internal topics. Beyond Kafka: the internal
topics of other applications whose ids begin with this application's id are kept; a dry run removes no members, even
with --force; an interactive user sees which records would be lost and must confirm; `kcli undo` restores the offsets.
"""

import click

from kcli.client.admin import Admin
from kcli.command_line import argparse4j, options
from kcli.command_line.option_types import FILE, ISO_DURATION, TIME, ListOf
from kcli.command_line.options import GivenOptions
from kcli.commands.streams_application_reset.reset import ResetRequest, reset_application
from kcli.errors import UsageError
from kcli.groups.plan.resets import ScenarioOptions
from kcli.report import Report

EXAMPLES = """
    kcli streams-application-reset --application-id counts --input-topics words --dry-run
    kcli streams-application-reset --application-id counts --input-topics words
    kcli streams-application-reset --application-id counts --input-topics words --by-duration PT6H
"""
SCENARIOS = ("to-offset", "to-datetime", "by-duration", "to-earliest", "to-latest", "from-file", "shift-by")


def check_options(given: GivenOptions) -> None:
    """Apply Kafka's usage checks, in Kafka's order."""
    if not given.has("application-id"):
        raise UsageError("Missing required option(s) [application-id]")
    given.exclude(SCENARIOS)
    argparse4j.check_config(given, "config-file")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--application-id"),
    spellings=options.Spellings(old={"--bootstrap-servers": "--bootstrap-server"}),
    kafka=options.KafkaTool(wait_ms=10_000),
)
@click.option(
    "--application-id",
    metavar="ID",
    shell_complete=options.group_names,
    help="The application.id, which is also the group ID.",
)
@click.option(
    "--input-topics",
    type=ListOf("TOPIC"),
    shell_complete=options.topic_names,
    help="The input topics. By default, they are reset to the earliest offset.",
)
@click.option(
    "--intermediate-topics",
    type=ListOf("TOPIC"),
    shell_complete=options.topic_names,
    help="Topics to reset to the latest offset. Deprecated.",
)
@click.option(
    "--internal-topics",
    type=ListOf("TOPIC"),
    shell_complete=options.topic_names,
    help="Delete only these internal topics. Default: all.",
)
@click.option("--to-earliest", is_flag=True, help="Reset the input topics to the earliest offset.")
@click.option("--to-latest", is_flag=True, help="Reset the input topics to the latest offset.")
@click.option("--to-offset", type=options.LONG, metavar="N", help="Reset the input topics to this offset.")
@click.option("--shift-by", type=options.LONG, metavar="N", help="Shift the offsets by N, which can be negative.")
@click.option("--to-datetime", type=TIME, help="Reset to this time: YYYY-MM-DDTHH:mm:SS.sss, or -1h, now.")
@click.option("--by-duration", type=ISO_DURATION, help="Reset to this duration before now.")
@click.option("--from-file", type=FILE, help="Reset to the offsets in a CSV file: topic,partition,offset.")
@click.option(
    "--force",
    is_flag=True,
    help="Remove active members from the group; delete topics even if there is no such group.",
)
@options.dry_run
@options.yes
@options.connection(old_config="config-file")
@options.output
@options.gathered(scenario=ScenarioOptions, request=ResetRequest)
def command(admin: Admin, request: ResetRequest) -> Report:
    """Reset a Kafka Streams application: commit new offsets, and delete its internal topics.

    Without --dry-run, the reset takes effect. Stop the application first, and clean up its local state separately. If
    another application's ID starts with this ID, its topics are kept as long as its group exists.
    """
    return reset_application(admin, request)
