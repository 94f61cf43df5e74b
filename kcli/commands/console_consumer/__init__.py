"""kcli console-consumer: print the records of a topic (bin/kafka-console-consumer.sh).

Without --group partitions are read directly, without a consumer group. Beyond Kafka: --output json, --format, the last
N records, ranges of times and offsets, filters by key, header and text; keys and values with a schema are decoded.
"""

import re
import shlex
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import click

from kcli import guard
from kcli.client.connection import Connection
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.pipeline.client_configs import FetchConfig, TypedConfigs
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.nonblocking_output import CHECK_MS, NonblockingOutput
from kcli.client.pipeline.stop_signals import DeferredStop, Stopped, stop_on_signals
from kcli.command_line import options, protection
from kcli.command_line.confluent_scripts import FORMATTERS
from kcli.command_line.notices import PendingNotices
from kcli.command_line.options import INT, LONG, GivenOptions
from kcli.commands.console_consumer.direct_reader import DirectReader
from kcli.commands.console_consumer.printer import STDOUT
from kcli.commands.console_consumer.read_range import ReadRange
from kcli.commands.console_consumer.reader import ReadTask
from kcli.commands.console_consumer.spellings import SPELLINGS
from kcli.errors import ConfigurationError, UsageError
from kcli.printing import print_message
from kcli.records.consoles import formatter_options
from kcli.records.consoles import options as shared
from kcli.records.consoles.format_options import FormatOptions
from kcli.records.consoles.options import PrintingOptions
from kcli.records.plan import console as plan
from kcli.records.plan.record_filter import record_filter
from kcli.records.ranges import options as range_options
from kcli.records.ranges.source import RangeSource
from kcli.records.serialization import InvalidValue
from kcli.records.serialization.formats import Format
from kcli.text import parse_timestamps as timestamps
from kcli.text.patterns import compile_pattern
from kcli_protocol.records import fast_reader

CLIENT_ID = "console-consumer"
EXAMPLES = """
    kcli consume orders --last 5 --follow
    kcli consume orders -g billing --until latest
    kcli consume orders --grep 4711 --since -1d --until latest
    kcli consume users --key d7 --newest 1
    kcli consume orders --from-beginning --until latest --json
    kcli consume orders -p 0 -o 1000 --max 1
    kcli consume orders --last 5 --format '%T %p/%o %k %h %s\\n'
    kcli consume orders --last 5 --value-schema order.proto
    kcli console-consumer --topic orders --formatter-property print.key=true
"""
DEPRECATED = {
    "property": "formatter-property",
    "consumer-property": "command-property",
    "consumer.config": "command-config",
}
# The key formats for which the serialized bytes can be derived from --key.
NUMBER_FORMATS = ("int", "long", "double")
TEXT_FORMATS = (None, "auto", "text", "bytes", "uuid")
# These records are held in memory until the search ends.
MAX_NEWEST = 1_000_000
GROUP_ADVICE = "A group consumer starts at its committed offsets. To stop at the end of its backlog: --until latest"


class ConsumerRequest(NamedTuple):
    """The options of `kcli console-consumer`."""

    topic: str | None
    include: str | None
    partition: int | None
    group: str | None
    offset: str | None
    from_beginning: bool
    since: str | None
    until: str | None
    last: int | None
    newest: int | None
    follow: bool
    from_offset: int | None
    until_offset: int | None
    isolation_level: str | None
    key: str | None
    key_regex: str | None
    grep: tuple[str, ...]
    ignore_case: bool
    header: tuple[str, ...]
    skip_message_on_error: bool
    bootstrap_server: str | None
    command_property: tuple[str, ...]
    consumer_property: tuple[str, ...]
    command_config: str | None
    consumer_config: str | None
    max_messages: int | None
    timeout_ms: int | None
    enable_systest_events: bool
    printing: PrintingOptions

    @property
    def has_end(self) -> bool:
        """Whether an option sets an end for reading. If so, reading starts at the beginning by default."""
        return any(bound is not None for bound in (self.until, self.until_offset, self.last, self.newest))

    @property
    def selects_records(self) -> bool:
        """Whether the line has a range or a filter."""
        selectors = (self.offset, self.since, self.from_offset, self.key, self.key_regex, *self.grep, *self.header)
        return self.has_end or any(selector is not None for selector in selectors)

    @property
    def until_time(self) -> str | None:
        """The value of --until, unless it is the end of the log."""
        return None if self.until is None or plan.position_word(self.until) == plan.LATEST else self.until


def check_options(given: GivenOptions) -> None:
    """Validate the options in the same order as Kafka's tool."""
    if given.has("topic") == given.has("include"):
        raise UsageError("Exactly one of the following arguments is required: [topic], [include]")
    if given.has("partition") and not given.has("topic"):
        raise UsageError("The topic is required when partition is specified.")
    if given.has("from-beginning") and given.has("offset"):
        raise UsageError("Options from-beginning and offset cannot be specified together.")
    given.exclude(("since", "from-beginning", "offset", "from-offset"))
    given.forbid("last", "offset")
    given.forbid("newest", "last", "offset", "include")
    given.forbid("follow", "until", "until-offset")
    offset = given.values("offset")
    if offset and not (given.has("partition") or options.is_short_form()) and plan.is_offset_of_kafka(offset[0]):
        everywhere = f"--from-offset {offset[0]}" if offset[0].isdigit() else f"--since {offset[0]}"
        raise UsageError(
            "The partition is required when offset is specified.", f"Add -p N. For all partitions: {everywhere}"
        )
    shared.check_output(given)
    for old, new in DEPRECATED.items():
        if given.has(new) and given.has(old):
            raise UsageError(f"Options --{old} and --{new} cannot be specified together.")
        if given.has(old) and not options.is_short_form_on_terminal():
            notice = f"Option --{old} is deprecated and will be removed in a future version. Use --{new} instead."
            if {*given.values("formatter")} & {*FORMATTERS}:
                # These formatters print JSON.
                print_message(notice)
            else:
                given.print_deprecation(notice)


def _check_offsets(first: int | None, end: int | None) -> None:
    """Raise ConfigurationError unless --from-offset and --until-offset make a range."""
    for option, offset in (("--from-offset", first), ("--until-offset", end)):
        if offset is not None and offset < 0:
            raise ConfigurationError(f"{option} {offset} is not an offset", f"For the last records: --offset {offset}")
    if first is not None and end is not None and first >= end:
        raise ConfigurationError(f"--from-offset {first} is not before --until-offset {end}", "The range is empty.")


def _group(request: ConsumerRequest) -> str | None:
    """The group to join, if any. Raises UsageError: options contradict each other."""
    pairs = (*request.consumer_property, *request.command_property)
    # People borrow an application's properties file for its credentials. A search must not move that group.
    config_file = None if request.selects_records else request.consumer_config or request.command_config
    group = shared.group_id(request.group, config_file, pairs)
    if group is not None and request.partition is not None:
        raise UsageError("Options group and partition cannot be specified together.")
    bounds = {
        "offset": request.offset,
        "since": request.since,
        "until": request.until_time,
        "last": request.last,
        "newest": request.newest,
        "from-offset": request.from_offset,
        "until-offset": request.until_offset,
    }
    for option, bound in bounds.items():
        if group is not None and bound is not None:
            raise UsageError(f"Options group and {option} cannot be specified together.", GROUP_ADVICE)
    return group


def _explain_topics(words: Sequence[str]) -> str:
    return f"For several: --include {shlex.quote('|'.join(words))}"


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--topic", explain_surplus=_explain_topics),
    spellings=SPELLINGS,
    kafka=options.KafkaTool(
        purpose="This tool helps to read data from Kafka topics and outputs it to standard output.",
        wait_ms=float("inf"),
        wait_option="timeout_ms",
    ),
)
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help="The topic to consume.")
@click.option(
    "--include",
    metavar="REGEX",
    shell_complete=options.topic_names,
    help="Consume all topics that match this regular expression, including new ones.",
)
@click.option("--bootstrap-server", metavar="HOST:PORT,...", help=options.BOOTSTRAP_HELP)
@click.option("--partition", type=INT, metavar="N", help="Consume only this partition. Default: all.")
@click.option(
    "--offset",
    metavar="OFFSET",
    help="Where to start in each partition: earliest (beginning), latest (end), an offset, -N for the last N records, "
    "or @TIME (UTC unless it has a zone; epoch milliseconds; or -5m for five minutes ago). Default: latest.",
)
@click.option("--last", type=LONG, metavar="N", help="Print the last N records of each partition, and exit.")
@click.option(
    "--newest",
    type=click.IntRange(1, MAX_NEWEST),
    metavar="N",
    help="Print the N newest matching records of the whole topic, and exit.",
)
@click.option("--follow", is_flag=True, help="After --last or --newest, continue with new records.")
@click.option("--from-beginning", is_flag=True, help="Start at the first record.")
@click.option(
    "--since", metavar="TIME", help=f"Start at the first record at or after this time: {timestamps.EXAMPLES}."
)
@click.option(
    "--until",
    metavar="TIME",
    help="Stop before the first record at or after this time; latest (or -e) stops at the current end offsets. "
    "Without a start option, reads from the beginning, or from the offsets of --group.",
)
@click.option("--from-offset", type=LONG, metavar="N", help="Start at this offset or the next one, in each partition.")
@click.option(
    "--until-offset",
    type=LONG,
    metavar="N",
    help="Stop before this offset in each partition, or at its end. Without a start option, reads from the beginning.",
)
@shared.ends
@click.option(
    "--isolation-level",
    metavar="LEVEL",
    help="read_committed (default with --newest) or read_uncommitted (default otherwise).",
)
@range_options.filters
@shared.printing_options(
    "One of Kafka's formatters, such as OffsetsMessageFormatter, GroupMetadataMessageFormatter or "
    "TransactionLogMessageFormatter."
)
@click.option("--skip-message-on-error", is_flag=True, help="Skip records that cannot be formatted.")
@click.option(
    "--group",
    metavar="GROUP",
    shell_complete=options.group_names,
    help="Join this consumer group, and commit the offsets of printed records.",
)
@shared.client
@click.option("--consumer.config", "consumer_config", metavar="FILE", help="Deprecated: --command-config.")
@click.option("--enable-systest-events", is_flag=True, help="Print shutdown_complete at the end.")
@options.gathered(formats=FormatOptions, printing=PrintingOptions, request=ConsumerRequest)
def command(request: ConsumerRequest) -> int:
    """Consume records from a topic, and print them."""
    _check_offsets(request.from_offset, request.until_offset)
    range_options.check_last(request.last)
    group = _group(request)
    connection = options.connect_to(
        request.bootstrap_server,
        request.command_config or request.consumer_config,
        (*request.command_property, *request.consumer_property),
    )
    connection = connection._replace(configs=_configs(connection.configs, request))
    if group is not None:
        guard.approve_change(connection)
    return _run(_task(request, connection, group), connection, request.newest)


def _run(task: ReadTask, connection: Connection, newest: int | None) -> int:
    """Read and print; return the exit code. Raises Failure."""
    fast_reader.postpone_rest_of_aiokafka()
    try:
        with stop_on_signals():
            if newest is not None:
                from kcli.commands.console_consumer.newest_reader import NewestReader  # few runs need it

                with RangeSource(connection, committed=task.configs.committed, notice=print_message) as source:
                    return NewestReader(task, source, newest).run()
            if task.group is None:
                with Network(connection, notice=print_message, check_metadata=task.formatter.note_metadata) as network:
                    network.start()
                    return DirectReader(task, network).run()
            from kcli.commands.console_consumer.group_reader import MemberReader  # slow to import

            notices = PendingNotices()
            with Network(connection, notice=notices.warn, check_metadata=task.formatter.note_metadata) as network:
                network.start()
                with DeferredStop(network.wake) as stop:
                    try:
                        return MemberReader(task, network, task.group, NonblockingOutput(STDOUT), stop.check).run()
                    finally:
                        while notices.write_pending(CHECK_MS):
                            stop.check()
    except Stopped as stopped:
        return stopped.exit_code


def _task(request: ConsumerRequest, connection: Connection, group: str | None) -> ReadTask:
    config = FetchConfig.of(connection.configs)
    flag = TypedConfigs(connection.configs).flag
    selection = TopicSelection(
        request.topic,
        _expression(request.include) if request.include is not None else None,
        request.partition,
        internal=not flag("exclude.internal.topics", True),
        # Reading needs no approval, so it must not create a topic in a cluster that is marked as protected.
        create=flag("allow.auto.create.topics", False) and protection.current_mark() is None,
    )
    max_records, timeout_ms = shared.limits(request.max_messages, request.timeout_ms)
    until_end = request.has_end and not request.follow
    starts_at_time = (request.offset or "").startswith(plan.TIME_PREFIXES)
    formatter = formatter_options.create_formatter(
        request.printing, connection, request.topic, starts_at_time=starts_at_time
    )
    conditions = (request.key, request.key_regex, request.grep, request.header)
    is_own_view = request.has_end or any(conditions) or options.is_short_form_on_terminal()
    return ReadTask(
        selection,
        config,
        range=ReadRange(
            _start(request, config),
            until_end=until_end,
            until_time=request.until_time,
            until_offset=request.until_offset,
            last=request.last,
            committed=config.committed,
            key=_key_bytes(request),
        ),
        formatter=formatter,
        filter=record_filter(*conditions, ignore_case=request.ignore_case, decoder=formatter.decoder),
        max_records=max_records,
        timeout_ms=timeout_ms,
        skip=request.skip_message_on_error,
        warns_of_transactions=is_own_view and "isolation.level" not in connection.configs,
        until_end=until_end,
        systest=request.enable_systest_events,
        group=None if group is None else GroupConfig.of(connection.configs, group),
    )


def _key_bytes(request: ConsumerRequest) -> bytes | None:
    """The bytes of --key, by which a producer chooses the partition, or None if they are not known."""
    typed = request.key
    named = request.printing.formats
    if typed is None or named.key_schema is not None:
        return None
    if named.key_format is None or named.key_format not in NUMBER_FORMATS:
        return typed.encode() if named.key_format in TEXT_FORMATS else None
    from kcli.records.serialization.encoder import format_encoder

    encoder = format_encoder(Format(named.key_format))
    try:
        return encoder.encode_text(typed.encode()) if encoder else None
    except InvalidValue as error:
        raise ConfigurationError(error.describe("--key")) from error


def _configs(configs: Mapping[str, str], request: ConsumerRequest) -> dict[str, str]:
    merged = {"client.id": CLIENT_ID} | dict(configs)
    if request.isolation_level is not None:
        merged["isolation.level"] = request.isolation_level
    if request.newest is not None:
        # The newest record of a key is its current value only if it is committed.
        merged.setdefault("isolation.level", "read_committed")
    reset = merged.get("auto.offset.reset")
    if request.from_beginning and reset not in (None, "earliest"):
        raise ConfigurationError(
            f"Can't simultaneously specify --from-beginning and 'auto.offset.reset={reset}', please remove one option"
        )
    if request.from_beginning:
        merged["auto.offset.reset"] = "earliest"
    has_start = any(bound is not None for bound in (request.since, request.from_offset))
    has_start |= request.has_end and request.offset is None
    if has_start or (request.offset or "").startswith((*plan.TIME_PREFIXES, "-")):
        # If records are deleted meanwhile, the remaining records are still read.
        merged.setdefault("auto.offset.reset", "earliest")
    return merged


def _start(request: ConsumerRequest, config: FetchConfig) -> plan.StartOffset:
    if request.since is not None:
        word = plan.position_word(request.since)
        return (
            plan.StartOffset(word=word)
            if word in (plan.EARLIEST, plan.LATEST)
            else plan.StartOffset(when=request.since)
        )
    if request.offset is not None:
        start = plan.parse_start_offset(request.offset)
        # Not every partition has this offset.
        return (
            start if start.offset is None or request.partition is not None else plan.StartOffset(at_least=start.offset)
        )
    if request.from_offset is not None or (request.has_end and not request.from_beginning):
        return plan.StartOffset(at_least=request.from_offset or 0)
    if request.partition is not None:
        # With a partition, Kafka's tool ignores auto.offset.reset.
        return plan.StartOffset(word=plan.EARLIEST if request.from_beginning else plan.LATEST)
    return plan.StartOffset(word=plan.LATEST if config.reset == "none" else config.reset)


def _expression(text: str) -> re.Pattern[str]:
    try:
        return compile_pattern(text)
    except re.error as error:
        raise ConfigurationError(f"--include: '{text}' is not a regular expression: {error}") from error
