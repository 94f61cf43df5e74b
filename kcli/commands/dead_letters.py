"""kcli dead-letters: show why the records of a dead letter topic have failed, and send them back.

Kafka has no such tool. Nothing is ever deleted from the topic.
"""

from contextlib import ExitStack
from itertools import pairwise

import click

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.option_types import PAST_TIME, TIME
from kcli.command_line.options import GivenOptions
from kcli.dead_letters.replay import Replay, ReplayRules
from kcli.dead_letters.selection_options import SelectionOptions, select_records
from kcli.dead_letters.summary import summarize_queue
from kcli.errors import UsageError
from kcli.printing import print_message
from kcli.records.consoles import format_options
from kcli.records.ranges import options as range_options
from kcli.records.serialization.decoder import record_decoder
from kcli.records.serialization.formats import Format
from kcli.report import Report
from kcli.text.parse_timestamps import EXAMPLES as TIME_EXAMPLES

EXAMPLES = """
    kcli dead-letters orders.DLT
    kcli dead-letters orders.DLT --since -1d --reason timeout
    kcli dead-letters failed --origin-header source-topic --reason-header error
    kcli dead-letters replay orders.DLT --dry-run
"""
REPLAY_EXAMPLES = """
    kcli dead-letters replay orders.DLT --reason TimeoutException --dry-run
    kcli dead-letters replay orders.DLT --origin orders --max 1
    kcli dead-letters replay orders.DLT --letter 0/96
"""
DEFAULTS = {"client.id": "kcli-dead-letters", "max.partition.fetch.bytes": str(1 << 18)}
MAX_ATTEMPTS = 3


_selecting = options.together(
    click.argument("topics", metavar="TOPIC", nargs=-1, shell_complete=options.topic_names),
    click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help="The same as TOPIC."),
    click.option(
        "--reason",
        metavar="TEXT",
        multiple=True,
        help="Only records whose exception, message or stage contains this string (case-insensitive); repeatable.",
    ),
    click.option(
        "--origin",
        metavar="TOPIC",
        multiple=True,
        shell_complete=options.topic_names,
        help="Only records that came from this topic; repeatable.",
    ),
    click.option(
        "--cause",
        metavar="ID",
        multiple=True,
        help="Only the records of one row of the summary, whose JSON has this cause; repeatable.",
    ),
    click.option(
        "--letter",
        metavar="PARTITION/OFFSET",
        multiple=True,
        help="Only the record at this partition and offset of the DLQ, such as 0/96; repeatable.",
    ),
    range_options.filters,
    format_options.key_format,
    click.option("--since", type=PAST_TIME, help=f"Only records with this timestamp or a later one: {TIME_EXAMPLES}."),
    click.option("--until", type=TIME, help="Only records with an earlier timestamp."),
    range_options.read_to_end,
    range_options.no_read_to_end,
    click.option("--origin-header", metavar="NAME", help="A custom header that contains the origin topic."),
    click.option("--reason-header", metavar="NAME", help="A custom header that contains the exception."),
    options.yes,
)


def check_options(given_options: GivenOptions) -> None:
    # An empty value comes from an unset shell variable, and must not select all records.
    for name in ("reason", "origin", "cause", "grep", "origin-header", "reason-header"):
        if "" in given_options.values(name):
            raise UsageError(f"The value of --{name} is empty")


@click.command(cls=options.Tool, check=check_options, examples=REPLAY_EXAMPLES)
@_selecting
@click.option(
    "--max", "max_records", type=click.IntRange(1), metavar="N", help="The maximum number of records to replay."
)
@click.option(
    "--max-attempts",
    type=click.IntRange(1),
    default=MAX_ATTEMPTS,
    metavar="N",
    help=f"Skip records that still fail after N replays. Default: {MAX_ATTEMPTS}.",
)
@click.option("--again", is_flag=True, help="Include records that were already replayed from this machine.")
@click.option(
    "--overwrite",
    is_flag=True,
    help="Replay to a compacted topic even if the key has since been updated or deleted, and to an origin that may "
    "be inherited.",
)
@options.dry_run
@options.connection(opened=False, defaults=DEFAULTS)
@options.output
@options.gathered(typed=SelectionOptions, rules=ReplayRules)
def replay(connection: Connection, typed: SelectionOptions, rules: ReplayRules, dry_run: bool, yes: bool) -> Report:
    """Replay DLQ records to their original topics and partitions.

    Each record is replayed once: later runs on this machine skip it. Nothing is deleted.
    """
    decoder = record_decoder(connection, Format(typed.key_format))
    selection = select_records(typed, decoder, changes=True)
    with ExitStack() as stack:
        run = Replay(connection, selection, rules, stack, yes=yes)
        report = run.dry_run() if dry_run else run.run()
    for line in decoder.failure_reasons():
        print_message(line)
    return report


def _replay_first(args: list[str]) -> list[str]:
    """Accept the subcommand `replay` also after the topic or an option's value."""
    for index, (previous, word) in enumerate(pairwise(args), start=1):
        if word == "replay" and not previous.startswith("-") and args[0] != word:
            return [word, *args[:index], *args[index + 1 :]]
    return args


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    subcommands={"replay": replay},
    spellings=options.Spellings(rewrite=_replay_first),
)
@_selecting
@options.connection(opened=False, defaults=DEFAULTS)
@options.output
@options.gathered(typed=SelectionOptions)
def command(connection: Connection, typed: SelectionOptions, yes: bool) -> Report:
    """Summarize a dead letter queue (DLQ) by origin topic, exception and stage.

    kcli understands the error headers of Kafka Connect, Kafka Streams, share groups, Spring and Spring Cloud Stream.
    """
    return summarize_queue(connection, typed, yes=yes)
