"""kcli get-offsets: show the offset of each partition at a position or a time (bin/kafka-get-offsets.sh)."""

from collections.abc import Sequence
from typing import NamedTuple

import click

from kcli.client.admin import Admin
from kcli.client.admin.time_lookup import corrected
from kcli.client.model import TopicPartition, item_errors
from kcli.client.model.offsets import LogPosition
from kcli.client.model.results import successes
from kcli.clock import wall_clock_ms
from kcli.command_line import options
from kcli.command_line.option_types import ListOf
from kcli.command_line.options import GivenOptions
from kcli.errors import BrokerError, ConfigurationError, Failure, UsageError, few_of
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report
from kcli.text import parse_timestamps as timestamps
from kcli.text.spelling import similar_topics
from kcli.topics import lookup
from kcli.topics.plan import offsets as plan
from kcli.topics.render import offsets as render

EXAMPLES = """
    kcli get-offsets --topic orders
    kcli get-offsets --topic 'orders|pays' --time earliest
    kcli get-offsets --topic orders --partitions 0,1 --time 1700000000000
    kcli get-offsets --topic-partitions 'orders:0-3,pays,audit:5-' --exclude-internal-topics
    kcli get-offsets --time max-timestamp --output json
"""
PURPOSE = "An interactive shell for getting topic-partition offsets."
MAX_LINES = 100  # the maximum number of failed partitions that each get a line
PREFIX = "Error occurred: "
PLACES = ", ".join(f"{word} ({number})" for word, number in plan.PLACES.items())
HINTS = {
    "|".join(plan.PLACES): "For that position: --time {}",
    r"\d+(,\d+)*": "For a partition: --partitions {}",
    r".+:[\d-]+": "For a topic's partitions: --topic-partitions {}",
}
SPELLINGS = options.Spellings(
    old={"--broker-list": "--bootstrap-server"},
    guessed={"--earliest": "--time=earliest", "--latest": "--time=latest", "--at": "--time={}"},
)


class OffsetsRequest(NamedTuple):
    """The options of `kcli get-offsets`."""

    topic: tuple[str, ...]
    partitions: str | None
    topic_partitions: str | None
    time: str
    exclude_internal_topics: bool


def _add_prefix(failure: Failure, given: options.GivenOptions) -> None:
    """Prefix a usage error like all other errors, as kafka-get-offsets.sh does."""
    if given.arguments and given.presentation.has_kafka_notices:
        failure.message = PREFIX + failure.message


def check_options(given_options: GivenOptions) -> None:
    if given_options.has("topic-partitions") and (given_options.has("topic") or given_options.has("partitions")):
        raise UsageError("--topic-partitions cannot be used with --topic or --partitions")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--topic", is_typed_once=True),
    spellings=SPELLINGS,
    kafka=options.KafkaTool(purpose=PURPOSE, reword_usage=_add_prefix),
)
@click.option(
    "--topic",
    metavar="REGEX",
    multiple=True,
    shell_complete=options.topic_names,
    help="The topics, as a regular expression. Default: all.",
)
@click.option("--partitions", type=ListOf(), help="Only these partitions of the topics.")
@click.option(
    "--topic-partitions",
    type=ListOf("PATTERN"),
    shell_complete=options.topic_names,
    help="Patterns [REGEX][:N | :N-M | :N- | :-M], instead of --topic and --partitions. M is exclusive. "
    "Without REGEX, a pattern matches all topics.",
)
@click.option(
    "--time",
    default="latest",
    metavar="POSITION|MS",
    help=f"The position: {PLACES}; or the first record at or after a timestamp: "
    f"epoch milliseconds, {timestamps.EXAMPLES}. "
    "Default: latest.",
)
@click.option("--exclude-internal-topics", is_flag=True, help="Exclude Kafka's internal topics.")
@options.connection
@options.output
@options.gathered(request=OffsetsRequest)
@options.presented
def command(admin: Admin, request: OffsetsRequest, presentation: Presentation) -> Report:
    """Show the latest or earliest offset of each partition, or its offset at a timestamp."""
    try:
        return _get_offsets(admin, request, presentation)
    except Failure as failure:
        failure.message = PREFIX + failure.message if presentation.has_kafka_notices else failure.message
        raise


def _get_offsets(admin: Admin, request: OffsetsRequest, presentation: Presentation) -> Report:
    position = plan.parse_time(request.time, wall_clock_ms())
    expression = ",".join(request.topic) if request.topic else None
    if request.topic_partitions is not None:
        is_requested = plan.rule_filter(request.topic_partitions, exclude_internal=request.exclude_internal_topics)
    else:
        is_requested = plan.partition_filter(
            expression, request.partitions, exclude_internal=request.exclude_internal_topics
        )
    options.check_timestamp(request.time, position)
    if request.topic[1:]:
        topics = lookup.select_topics(admin, request.topic, choose=lookup.matching_names, hints=HINTS)
    else:
        topics = admin.describe_topics()  # Kafka's tool has its own words for a filter that matches nothing
    partitions = [
        TopicPartition(described.name, partition.id) for described in topics for partition in described.partitions
    ]
    partitions = [tp for tp in partitions if is_requested(*tp)]
    if not partitions:
        names = [described.name for described in topics]
        suggestion = similar_topics(expression, names) if expression and expression not in names else None
        raise ConfigurationError(
            "Could not match any topic-partitions with the specified filters",
            suggestion or "See which topics exist:",
            command=() if suggestion else ("topics", "--list"),
        )
    results = admin.list_offsets(dict.fromkeys(partitions, position.ms))
    failed = {tp: result for tp, result in results.items() if isinstance(result, BrokerError)}
    if position.ms >= 0:
        _report_missing_records(
            admin, [tp for tp, result in successes(results).items() if result.offset < 0], position.ms
        )
    rows = [
        (tp, result)
        for tp in plan.sort_as_text(results)
        if not isinstance(result := results[tp], BrokerError) and result.offset >= 0
    ]
    failures = tuple(render.skipped_partition(tp, failed[tp]) for tp in plan.sort_as_text(failed))
    if len(failures) > MAX_LINES or presentation.is_terminal_view:
        failures = item_errors.error_lines(failed)
    text = render.offsets_table(rows) if presentation.is_terminal_view else render.offsets(rows)
    return Report(text, render.offsets_data(rows, failed), failures)


def _report_missing_records(admin: Admin, partitions: Sequence[TopicPartition], time_ms: int) -> None:
    """Explain the partitions that Kafka's output omits, because their brokers have found no record."""
    without_record = []
    missed = []
    for (partition, _), result in corrected(admin, {(tp, time_ms): LogPosition(-1) for tp in partitions}).items():
        if isinstance(result, BrokerError):
            missed.append(str(partition))
        elif result.offset >= 0:
            missed.append(f"{partition} (offset {result.offset})")
        else:
            without_record.append(str(partition))
    if without_record:
        print_message(f"Brokers find no record at or after that timestamp in: {few_of(without_record)}")
    if missed:
        message = "These partitions have a record at or after that timestamp, although their brokers have found none"
        print_message(f"{message}: {few_of(missed)}")
