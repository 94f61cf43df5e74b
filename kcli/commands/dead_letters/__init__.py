"""kcli dead-letters: show why the records of a dead letter topic have failed, and send them back.

Kafka has no such tool. Nothing is ever deleted from the topic.
"""

from contextlib import ExitStack
from itertools import pairwise
from typing import Any, NamedTuple

import click

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.options import Given
from kcli.commands.dead_letters import plan, render
from kcli.commands.dead_letters.letters import LetterTopic, Selection
from kcli.commands.dead_letters.replay import Replay, ReplayRules
from kcli.errors import Usage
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
    """The options that name the topic and choose letters."""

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
        help="Only letters with this text in their exception, message or stage, in any case; repeatable.",
    ),
    click.option(
        "--origin",
        metavar="TOPIC",
        multiple=True,
        shell_complete=options.topic_names,
        help="Only letters from this topic; repeatable.",
    ),
    click.option(
        "--letter",
        metavar="PARTITION/OFFSET",
        multiple=True,
        help="Only the letter at this place of the dead letter topic, such as 0/96; repeatable.",
    ),
    range_options.filters,
    range_options.since,
    range_options.until,
    click.option("--origin-header", metavar="NAME", help="The header that names the origin topic, if kcli knows none."),
    click.option("--reason-header", metavar="NAME", help="The header that names the exception, if kcli knows none."),
    options.yes,
)


def check_options(given: Given) -> None:
    # An empty value comes from a variable that is not set, and must not choose all letters.
    for name in ("reason", "origin", "grep", "origin-header", "reason-header"):
        if "" in given.values(name):
            raise Usage(f"The value of --{name} is empty")


@click.command(cls=options.Tool, check=check_options, examples=REPLAY_EXAMPLES)
@_selecting
@click.option("--max", "max_records", type=click.IntRange(1), metavar="N", help="Replay at most so many letters.")
@click.option(
    "--max-attempts",
    type=click.IntRange(1),
    default=MAX_ATTEMPTS,
    metavar="N",
    help=f"Leave records that have failed after so many replays. Default: {MAX_ATTEMPTS}.",
)
@click.option("--again", is_flag=True, help="Also send the letters that were replayed from this machine before.")
@click.option("--overwrite", is_flag=True, help="Also send letters whose key has changed since in a compacted origin.")
@options.dry_run
@options.connection(opened=False, defaults=DEFAULTS)
@options.output
@options.gathered(typed=SelectionOptions, rules=ReplayRules)
def replay(connection: Connection, typed: SelectionOptions, rules: ReplayRules, dry_run: bool, yes: bool) -> Report:
    """Send dead letters back to the topics and partitions that they came from.

    Each letter is sent once: a second run leaves out what this machine has replayed. Nothing is deleted.
    """
    selection = _selection(typed, record_decoder(connection), changes=True)
    with ExitStack() as stack:
        run = Replay(connection, selection, rules, stack, yes=yes)
        return run.dry_run() if dry_run else run.run()


class _DeadLettersTool(options.ToolWithSubcommands):
    """The word `replay` may also follow the topic, or the value of an option."""

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        for index, (previous, word) in enumerate(pairwise(args), start=1):
            if word in self.subcommands and not previous.startswith("-") and args[0] not in self.subcommands:
                args = [word, *args[:index], *args[index + 1 :]]
                break
        return super().make_context(info_name, args, parent, **extra)


@click.command(cls=_DeadLettersTool, check=check_options, examples=EXAMPLES, subcommands={"replay": replay})
@_selecting
@options.connection(opened=False, defaults=DEFAULTS)
@options.output
@options.gathered(typed=SelectionOptions)
def command(connection: Connection, typed: SelectionOptions, yes: bool) -> Report:
    """Group the records of a dead letter topic by origin, exception and stage.

    The headers of Kafka Connect, Kafka Streams, share groups, Spring and Spring Cloud Stream are known.
    """
    decoder = record_decoder(connection)
    selection = _selection(typed, decoder)
    with ReadProgressBar() as bar, RangeSource(connection, committed=True, notice=print_message) as source:
        letters = LetterTopic(source, selection, bar, yes=yes)
        with options.open_admin(connection) as admin:
            journal = letters.journal(admin)
        journal.load()
        groups = plan.group_letters((letter, journal.is_replayed(*letter.position)) for letter in letters)
    examples = [
        _example(group.example.record, group.example.cause.origin or selection.topic, decoder) for group in groups
    ]
    text = render.summary_text(selection.topic, groups, examples, is_filtered=selection.is_filtered)
    has_unknown = any(group.example.cause.origin is None for group in groups)
    advice = "\n".join([*decoder.problems(), *([render.UNKNOWN_HEADERS] if has_unknown else [])])
    data = render.summary_data(selection.topic, groups, examples)
    return Report(text, data, tuple(letters.unreadable.values()), advice=advice or None)


def _selection(typed: SelectionOptions, decoder: RecordDecoder, *, changes: bool = False) -> Selection:
    topics = [*typed.topics, *([] if typed.topic is None else [typed.topic])]
    if len(topics) != 1:
        advice = "replay has to come first: kcli dead-letters replay TOPIC" if "replay" in topics else None
        raise Usage("Name one dead letter topic", advice)
    records = record_filter(
        typed.key,
        typed.key_regex,
        typed.grep,
        typed.header,
        ignore_case=typed.ignore_case,
        decoder=decoder,
    )
    return Selection(
        topics[0],
        range_options.parse_bounds(typed.since, typed.until, changes=changes),
        plan.parse_positions(typed.letter),
        plan.LetterFilter(typed.reason, typed.origin),
        records,
        HeaderReader(typed.origin_header, typed.reason_header),
        is_filtered=typed.is_filtered,
    )


def _example(record: Record, topic: str, decoder: RecordDecoder) -> render.Example:
    def text(data: bytes | None, decoded: Decoded | None) -> str | None:
        return None if data is None else (decoded.text if decoded else data).decode("utf-8", "backslashreplace")

    key, value = decoder.key(record.key, record.headers, topic), decoder.value(record.value, record.headers, topic)
    return render.Example(text(record.key, key), text(record.value, value))
