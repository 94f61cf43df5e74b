"""kcli dead-letters: show why the records of a dead letter topic have failed, and send them back.

Kafka has no such tool. Nothing is ever deleted from the topic.
"""

from contextlib import ExitStack
from itertools import pairwise
from typing import NamedTuple

import click

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.options import GivenOptions
from kcli.commands.dead_letters import plan, render
from kcli.commands.dead_letters.dead_letter_topic import DeadLetterTopic, Selection
from kcli.commands.dead_letters.replay import Replay, ReplayRules
from kcli.errors import UsageError
from kcli.printing import print_message
from kcli.records.plan.dead_letter_headers import HeaderReader
from kcli.records.plan.record_filter import record_filter
from kcli.records.ranges import options as range_options
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource
from kcli.records.serialization.decoder import Decoded, RecordDecoder, record_decoder
from kcli.report import Report
from kcli_protocol.records.batch import Record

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


class SelectionOptions(NamedTuple):
    """The options that specify the dead letter topic and select its records."""

    topics: tuple[str, ...]
    topic: str | None
    reason: tuple[str, ...]
    origin: tuple[str, ...]
    letter: tuple[str, ...]
    key: str | None
    key_regex: str | None
    grep: tuple[str, ...]
    ignore_case: bool
    header: tuple[str, ...]
    since: str | None
    until: str | None
    origin_header: str | None
    reason_header: str | None

    @property
    def is_filtered(self) -> bool:
        has_list = any((self.reason, self.origin, self.letter, self.grep, self.header))
        return has_list or any(value is not None for value in (self.key, self.key_regex, self.since, self.until))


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
        "--letter",
        metavar="PARTITION/OFFSET",
        multiple=True,
        help="Only the record at this partition and offset of the DLQ, such as 0/96; repeatable.",
    ),
    range_options.filters,
    range_options.since,
    range_options.until,
    click.option("--origin-header", metavar="NAME", help="A custom header that contains the origin topic."),
    click.option("--reason-header", metavar="NAME", help="A custom header that contains the exception."),
    options.yes,
)


def check_options(given_options: GivenOptions) -> None:
    # An empty value comes from an unset shell variable, and must not select all records.
    for name in ("reason", "origin", "grep", "origin-header", "reason-header"):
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
    "--overwrite", is_flag=True, help="Replay to a compacted topic even if the key has since been updated or deleted."
)
@options.dry_run
@options.connection(opened=False, defaults=DEFAULTS)
@options.output
@options.gathered(typed=SelectionOptions, rules=ReplayRules)
def replay(connection: Connection, typed: SelectionOptions, rules: ReplayRules, dry_run: bool, yes: bool) -> Report:
    """Replay DLQ records to their original topics and partitions.

    Each record is replayed once: later runs on this machine skip it. Nothing is deleted.
    """
    selection = _selection(typed, record_decoder(connection), changes=True)
    with ExitStack() as stack:
        run = Replay(connection, selection, rules, stack, yes=yes)
        return run.dry_run() if dry_run else run.run()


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
    decoder = record_decoder(connection)
    selection = _selection(typed, decoder)
    with ReadProgressBar() as bar, RangeSource(connection, committed=True, notice=print_message) as source:
        dead_letters = DeadLetterTopic(source, selection, bar, yes=yes)
        with options.open_admin(connection) as admin:
            journal = dead_letters.journal(admin)
        journal.load()
        groups = plan.group_dead_letters(
            (dead_letter, journal.is_replayed(*dead_letter.position)) for dead_letter in dead_letters
        )
    examples = [
        _example(group.example.record, group.example.cause.origin or selection.topic, decoder) for group in groups
    ]
    text = render.summary_text(selection.topic, groups, examples, is_filtered=selection.is_filtered)
    has_unknown = any(group.example.cause.origin is None for group in groups)
    advice = "\n".join([*decoder.problems(), *([render.UNKNOWN_HEADERS] if has_unknown else [])])
    data = render.summary_data(selection.topic, groups, examples)
    return Report(text, data, tuple(dead_letters.unreadable.values()), advice=advice or None)


def _selection(typed: SelectionOptions, decoder: RecordDecoder, *, changes: bool = False) -> Selection:
    topics = [*typed.topics, *([] if typed.topic is None else [typed.topic])]
    if len(topics) != 1:
        advice = "replay must come before the topic: kcli dead-letters replay TOPIC" if "replay" in topics else None
        raise UsageError("Specify one dead letter topic", advice)
    records = record_filter(
        typed.key,
        typed.key_regex,
        typed.grep,
        typed.header,
        ignore_case=typed.ignore_case,
        decoder=decoder,
    )
    return Selection(
        topic=topics[0],
        bounds=range_options.parse_bounds(typed.since, typed.until, changes=changes),
        positions=plan.parse_positions(typed.letter),
        filter=plan.DeadLetterFilter(typed.reason, typed.origin),
        records=records,
        headers=HeaderReader(typed.origin_header, typed.reason_header),
        is_filtered=typed.is_filtered,
    )


def _example(record: Record, topic: str, decoder: RecordDecoder) -> render.Example:
    def text(data: bytes | None, decoded: Decoded | None) -> str | None:
        return None if data is None else (decoded.text if decoded else data).decode("utf-8", "backslashreplace")

    key = decoder.key(record.key, record.headers, topic)
    value = decoder.value(record.value, record.headers, topic)
    return render.Example(text(record.key, key), text(record.value, value))
