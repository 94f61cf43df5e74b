"""kcli leader-election: elect preferred leaders, or any available ones (bin/kafka-leader-election.sh).

Beyond Kafka: the election type may be a positional argument, which selects all partitions, or all of one topic.
--dry-run shows which leaders would change. --batch-size elects a few leaders at a time, and skips and reports the
partitions whose election would fail.
"""

import time
from contextlib import suppress
from typing import NamedTuple

import click

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import ElectionPreview
from kcli.command_line import confirmation, options, prompts
from kcli.command_line.options import GivenOptions
from kcli.command_line.suggestions import failure_text
from kcli.commands.leader_election import plan, render
from kcli.errors import BrokerError, Failure, UsageError
from kcli.files import documents
from kcli.printing import print_message
from kcli.reassignments import queries
from kcli.report import Report
from kcli.text.spelling import did_you_mean
from kcli.waits import Wait
from kcli_protocol.errors import ErrorCode

EXAMPLES = """
    kcli leader-election preferred            # all partitions that need it
    kcli leader-election preferred orders -p 0
    kcli leader-election preferred --batch-size 100 --dry-run
    kcli leader-election preferred --path-to-json-file partitions.json
    kcli leader-election unclean orders -p 3  # shows what may be lost
    kcli leader-election unclean --all --dry-run
"""
SELECTORS = ("topic", "all-topic-partitions", "path-to-json-file")
FAILURES: dict[int, str] = {
    ErrorCode.REQUEST_TIMED_OUT: "Timeout waiting for election results",
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED: "Not authorized to perform leader election",
}
LEADER_NOT_AVAILABLE = (ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE, ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE)
MISSING_TYPE = "Begin with the type, preferred or unclean: kcli leader-election preferred [TOPIC]"
TIMEOUTS = {"default.api.timeout.ms": "30000", "request.timeout.ms": "15000"}
PAUSE_MS = 1000


class PartitionOptions(NamedTuple):
    """The command-line options that select the partitions for a leader election."""

    all_topic_partitions: bool
    topic: str | None
    partition: int | None
    path_to_json_file: str | None


def check_options(given: GivenOptions) -> None:
    """Apply Kafka's usage checks, in Kafka's order. If the election type is positional, fewer options are required."""
    if not given.has("election-type"):
        raise UsageError("Missing required option(s): election-type", MISSING_TYPE)
    (election_type,) = (value.lower() for value in given.values("election-type"))
    selectors = sum(map(given.has, SELECTORS))
    if selectors > 1 or not (selectors or given.action_words):
        message = f"One and only one of the following options is required: {', '.join(SELECTORS)}"
        raise UsageError(message, None if selectors else "For all partitions, add --all.")
    if not selectors and election_type == plan.UNCLEAN.lower():
        raise UsageError(
            "An unclean election can lose data, so it requires a topic or --all",
            "To see the partitions that have no leader:",
            command=("leader-election", "unclean", "--all", "--dry-run"),
        )
    if given.has("topic") and not (given.has("partition") or given.action_words):
        whole_topic = ("leader-election", election_type, *given.values("topic"))
        raise UsageError(
            "Missing required option(s): partition", "For all partitions of the topic:", command=whole_topic
        )
    if given.has("partition") and not given.has("topic"):
        raise UsageError("Option partition is only allowed if topic is used")
    if given.has("batch-pause-ms") and not given.has("batch-size"):
        raise UsageError("Option batch-pause-ms is only allowed if batch-size is used")
    if given.has("admin.config"):
        if given.has("command-config"):
            raise UsageError("Options admin.config and command-config cannot be used together")
        given.print_deprecation(options.deprecation_notice("admin.config", "command-config"))


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    purpose="This tool attempts to elect a new leader for a set of topic partitions. The type of elections supported "
    "are preferred replicas and unclean replicas.",
)
@click.option(
    "--election-type",
    type=click.Choice([plan.PREFERRED, plan.UNCLEAN], case_sensitive=False),
    help=(
        "preferred: elect the first replica if it is in sync. unclean: elect any live replica of a leaderless "
        "partition, which can lose data."
    ),
)
@click.option("--all-topic-partitions", "--all", is_flag=True, help="All partitions that need an election.")
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help="Only this topic.")
@click.option("--partition", type=options.INT, metavar="N", help="Only this partition of the topic.")
@click.option(
    "--path-to-json-file",
    metavar="FILE",
    help='A JSON file that lists the partitions: {"partitions": [{"topic": "orders", "partition": 0}]}',
)
@options.dry_run
@click.option(
    "--batch-size",
    type=click.IntRange(1),
    metavar="N",
    help="Elect N leaders at a time, and skip partitions whose election would fail.",
)
@click.option(
    "--batch-pause-ms",
    type=click.IntRange(0),
    default=PAUSE_MS,
    metavar="MS",
    help=f"The pause between batches. Default: {PAUSE_MS}.",
)
@options.yes
@options.connection(defaults=TIMEOUTS, old_config="admin.config")
@options.output
@options.gathered(partitions=PartitionOptions)
def command(
    admin: Admin,
    election_type: str,
    partitions: PartitionOptions,
    dry_run: bool,
    batch_size: int | None,
    batch_pause_ms: int,
    yes: bool,
) -> Report:
    """Run a preferred or unclean leader election."""
    requested = _requested_partitions(admin, partitions)
    is_unclean = election_type == plan.UNCLEAN
    must_prompt = is_unclean and not (yes or dry_run) and prompts.can_prompt()
    shows_losses = must_prompt or (is_unclean and options.is_short_form())
    if not (dry_run or shows_losses or batch_size):
        return _report(admin, election_type, _elect(admin, election_type, requested), None)
    topics = admin.describe_topics(None if requested is None else sorted({topic for topic, _ in requested}))
    preview = plan.preview(election_type, topics, requested, _live_brokers(admin))
    if must_prompt and preview.turns:
        subject = confirmation.Subject(admin, {turn.topic for turn in preview.turns})
        confirmation.require_confirmation(
            render.losses(preview, topics), "Elect these leaders?", yes=yes, subject=subject
        )
    elif shows_losses and preview.turns:
        confirmation.show_plan(render.losses(preview, topics))
    if not (dry_run or batch_size):
        return _report(admin, election_type, _elect(admin, election_type, requested), None)
    for line in render.skipped_by_reason(preview) if options.shows_terminal_view() else render.skipped(preview):
        print_message(line)
    results = dict[TopicPartition, BrokerError | None](plan.unknown_partitions(topics, requested or ()))
    if dry_run:
        text = render.elected(election_type, results) + render.preview(election_type, preview)
        return Report(text, render.data(election_type, results, preview, dry_run=True), _failures(admin, results))
    assert batch_size is not None
    for number, batch in enumerate(plan.batches(preview.turns, batch_size)):
        if number:
            with Wait("the end of the pause between two batches"):
                time.sleep(batch_pause_ms / 1000)
        results |= _elect(admin, election_type, batch)
    return _report(admin, election_type, results, preview)


def _requested_partitions(admin: Admin, partitions: PartitionOptions) -> tuple[TopicPartition, ...] | None:
    """The partitions on the command line or in the file; None stands for all partitions."""
    if partitions.topic is not None and partitions.partition is not None:
        return (TopicPartition(partitions.topic, partitions.partition),)
    if partitions.topic is not None:
        (topic,) = queries.describe_topics(admin, [partitions.topic])
        return tuple(TopicPartition(topic.name, partition.id) for partition in topic.partitions)
    if partitions.path_to_json_file is None:
        return None
    document = documents.load(
        partitions.path_to_json_file,
        "leader-election",
        empty="Replica election data is empty",
        lacking={"partitions": 'Replica election data is missing "partitions" field'},
    )
    return plan.partitions_of(document)


def _elect(admin: Admin, election_type: str, partitions: tuple[TopicPartition, ...] | None) -> render.PartitionErrors:
    if partitions == ():
        return {}
    try:
        return admin.elect_leaders(election_type, partitions)
    except BrokerError as error:
        if error.code not in FAILURES:
            raise
        # Kafka prints it on both streams.
        print_message(FAILURES[error.code], on_stdout=True)
        raise Failure(FAILURES[error.code]) from error


def _live_brokers(admin: Admin) -> set[int]:
    return {broker.id for broker in admin.describe_cluster().brokers if not broker.fenced}


def _report(
    admin: Admin, election_type: str, results: render.PartitionErrors, preview: ElectionPreview | None
) -> Report:
    data = render.data(election_type, results, preview, dry_run=False)
    if not options.shows_terminal_view():
        return Report(render.elected(election_type, results), data, _failures(admin, results))
    text = render.summary(election_type, results, _failure_reasons(admin, election_type, results))
    return Report(text, data, _failures(admin, results))


def _failure_reasons(admin: Admin, election_type: str, results: render.PartitionErrors) -> dict[TopicPartition, str]:
    """Return why each election failed.

    The controller does not report which broker is unavailable, so this reads metadata.
    """
    failed = render.failures(results)
    reasons = {partition: rejected.message for partition, rejected in failed.items()}
    unavailable = [partition for partition, error in failed.items() if error.code in LEADER_NOT_AVAILABLE]
    if unavailable:
        # Elections do not require the permission to describe topics. Without it, the controller's messages remain.
        with suppress(BrokerError):
            topics = admin.describe_topics(sorted({partition.topic for partition in unavailable}))
            preview = plan.preview(election_type, topics, unavailable, _live_brokers(admin))
            reasons |= {skipped.topic_partition: skipped.why for skipped in preview.skipped}
    return reasons


def _failures(admin: Admin, results: render.PartitionErrors) -> tuple[str, ...]:
    failed = render.failures(results)
    summary = Failure(f"{len(failed)} replica(s) could not be elected")
    failures: tuple[str, ...] = (failure_text(summary),) if failed else ()
    unknown = sorted(
        topic for (topic, _), error in failed.items() if error.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    )
    if unknown:
        existing = [topic.name for topic in admin.list_topics()]
        suggestion = None if unknown[0] in existing else did_you_mean(unknown[0], existing)
        failures = (*failures, suggestion) if suggestion else failures
    return failures
