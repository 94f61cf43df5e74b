"""kcli perf max: find the highest throughput at which a cluster stays within a latency limit."""

import secrets
from math import inf
from typing import NamedTuple

import click

from kcli import guard
from kcli.client.admin import Admin
from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import FetchConfig, ProducerConfig
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.command_line import confirmation, options
from kcli.command_line.option_types import FILE, INT, Size
from kcli.command_line.options import GivenOptions
from kcli.errors import ConfigurationError, Failure, UsageError
from kcli.perf import disk_check, json_results, limit_options, payloads, plot, record_options, target_topics
from kcli.perf.disk_use import is_codec
from kcli.perf.latency_kinds import MAX_TOOL
from kcli.perf.limit_options import DURATION, LATENCY, RATE, RATE_HELP
from kcli.perf.limits import MISSED, Limits, Rate, format_amount, with_checks
from kcli.perf.max_rate import render
from kcli.perf.max_rate.clients import Workload
from kcli.perf.max_rate.curve import draw_curve
from kcli.perf.max_rate.model import Goal
from kcli.perf.max_rate.plan.search import Search
from kcli.perf.max_rate.probes import cpu_count
from kcli.perf.max_rate.steps import StepRunner
from kcli.perf.max_rate.topic import PARTITIONS_PER_BROKER, SearchTopic
from kcli.perf.payloads import RECORD_BYTES, Payloads
from kcli.perf.producer_run import CLIENT_ID
from kcli.perf.progress import ProgressBar
from kcli.perf.workers import MAX_WORKERS
from kcli.presentation import Presentation
from kcli.printing import print_message, terminal_columns
from kcli.report import Report
from kcli.text.units import count_of

RUN_ID_HEADER = "run"
HEADER_FRAME_BYTES = 4  # at most this many bytes encode the lengths of a header's name and value
MAX_GROUPS = 16
MAX_PARTITIONS = 10_000
MAX_REPLICAS = 100
# The search begins with the lower of these rates, in records and in bytes per second.
FIRST_RECORDS = 1000
FIRST_BYTES = 10**6
# Producers that wait for distant brokers leave their CPUs idle.
PRODUCERS_PER_PROCESSOR = 4
QUOTA_WINDOWS = 11
QUOTA_WINDOW_S = 1
EXAMPLES = """
    kcli perf max --p99 50ms
    kcli perf max --p99 50ms --groups 2 --record-size 1KB --partitions 24
    kcli perf max --groups 1 --end-to-end-p99 100ms
    kcli perf max --keys 1000 --payload-file payloads.txt --command-property compression.type=zstd
    kcli perf max --p99 20ms --max-rate 100MB/s --png curve.png
    kcli perf max --p99 50ms --min-rate 100000 --output json > max.json
"""


class MaxRequest(NamedTuple):
    """The options of `kcli perf max`. Times are in ms."""

    p99: float
    groups: int
    end_to_end_p99: float | None
    record_size: int
    payload_file: str | None
    payload_delimiter: str
    keys: int
    headers: int
    header_size: int
    record_key_range: int | None
    key_distribution: str
    transactional_id: str | None
    transaction_duration_ms: int | None
    partitions: int | None
    replication_factor: int | None
    topic: str | None
    producers: int | None
    duration: float
    step_duration: float
    max_rate: Rate | None
    min_rate: Rate | None
    png: str | None
    yes: bool


def check_options(given: GivenOptions) -> None:
    given.forbid("topic", "partitions", "replication-factor")
    given.forbid("payload-file", "record-size")


@click.command(
    "max", cls=options.Tool, check=check_options, positional=options.Positional("--topic"), examples=EXAMPLES
)
@LATENCY.option("--p99", "--max-p99", default="50ms", help="The limit for the p99 latency. Default: 50ms.")
@click.option(
    "--groups",
    type=INT,
    metavar="N",
    default=0,
    help="Consume all records N times; growing lag fails a step. Default: 0.",
)
@LATENCY.option("--end-to-end-p99", help="With --groups: the limit for the p99 end-to-end latency.")
@click.option("--record-size", type=Size(INT), default=RECORD_BYTES, help=f"Default: {RECORD_BYTES}.")
@record_options.payload_file
@record_options.keys_and_headers
@record_options.key_range
@record_options.transactions
@click.option("--partitions", type=INT, metavar="N", help=f"Default: {PARTITIONS_PER_BROKER} for each broker.")
@click.option("--replication-factor", type=INT, metavar="N", help="Default: the brokers' default.")
@click.option(
    "--topic",
    metavar="TOPIC",
    shell_complete=options.topic_names,
    help="Produce to this topic and keep the records. Default: a temporary topic.",
)
@click.option("--producers", type=INT, metavar="N", help="The number of producer processes. Default: as needed.")
@DURATION.option("--duration", default="30s", help="The length of the step that confirms the result. Default: 30s.")
@DURATION.option("--step-duration", default="4s", help="The length of the other steps. Default: 4s.")
@RATE.option("--max-rate", help=f"The highest throughput to try: {RATE_HELP}.")
@limit_options.min_rate
@click.option("--png", type=FILE, help="Also save the curve to this file. Requires matplotlib.")
@options.connection(opened=False, defaults={"client.id": CLIENT_ID})
@options.yes
@options.output
@options.presented
@options.gathered(request=MaxRequest)
def command(connection: Connection, request: MaxRequest, presentation: Presentation) -> Report:
    """Find the maximum throughput within a latency limit, and report the bottleneck.

    This loads the cluster to its limit for a few minutes. Latency is measured from a record's scheduled send time to
    its acknowledgement. The exit code is 2 if no throughput meets the limit.
    """
    _check_values(request)
    values = _values(connection, request)
    request = request._replace(record_size=max(round(values.mean or values.largest), 1))
    if request.max_rate and request.max_rate.records_per_s(request.record_size) < 1:
        raise UsageError("--max-rate is less than one record per second.")
    workload = _workload(connection, request, values)
    if request.png is not None:
        plot.check_can_plot(request.png)
    if request.topic:
        target_topics.confirm_test_records(connection, [request.topic], yes=request.yes)
    guard.approve_change(connection)
    stopped: BaseException | None = None
    with stop_on_signals(), options.open_admin(connection) as admin, ProgressBar(presentation) as line:
        topic = SearchTopic(
            admin,
            connection,
            print_message,
            name=request.topic,
            partitions=request.partitions,
            replication_factor=request.replication_factor,
        )
        _confirm_loss(topic, yes=request.yes)
        topic.report_other_searches()
        with topic:
            if not (request.payload_file or workload.producer.codec):
                compression = disk_check.topic_compression(connection, topic.name)
                wide = payloads.needs_wide_pool(workload.producer, is_codec(compression))
                letters = payloads.random_letters(request.record_size, wide=wide)
                workload = workload._replace(payloads=record_options.with_keys(letters, request))
            runner = StepRunner(workload, topic, line)
            search = Search(_goal(admin, request, topic, runner.record_bytes), runner.measure, runner.report)
            for sentence in _introduction(request, topic, workload):
                print_message(sentence)
            runner.announce_search(search.goal)
            try:
                search.run()
                topic.refresh_brokers()
            except (Failure, KeyboardInterrupt) as error:
                if isinstance(error, Failure) and not search.steps:
                    raise
                stopped = error
    return _report(search, stopped, request, topic, connection)


def _check_values(request: MaxRequest) -> None:
    for name, low, number, high in (
        ("groups", 0, request.groups, MAX_GROUPS),
        ("record-size", 1, request.record_size, payloads.MAX_RECORD_BYTES),
        ("partitions", 1, request.partitions, MAX_PARTITIONS),
        ("replication-factor", 1, request.replication_factor, MAX_REPLICAS),
        ("producers", 1, request.producers, MAX_WORKERS),
    ):
        if number is not None and not low <= number <= high:
            raise UsageError(f"--{name} must be a number from {low} to {high}.")
    if not request.p99:
        raise UsageError("--p99 should be greater than zero.")
    if request.topic == "":
        raise UsageError("--topic must not be empty.")
    if request.transaction_duration_ms is not None and request.transaction_duration_ms <= 0:
        raise UsageError("--transaction-duration-ms should be greater than zero.")
    if request.end_to_end_p99 == 0:
        raise UsageError("--end-to-end-p99 should be greater than zero.")
    if request.end_to_end_p99 and not request.groups:
        raise UsageError("--end-to-end-p99 needs consumers: add --groups 1.")
    record_options.check_key_range(request)
    record_options.check_keys_and_headers(request)


def _values(connection: Connection, request: MaxRequest) -> Payloads:
    """Return the record values for the benchmark: from --payload-file, or random letters. Raises Failure."""
    if request.payload_file is not None:
        pieces = record_options.read_payload_file(request.payload_file, request.payload_delimiter)
        return payloads.drawn_pieces(pieces, seed=0)
    codec = ProducerConfig.of(connection.configs, transactions=True).codec
    return payloads.random_letters(request.record_size, wide=codec != 0)


def _workload(connection: Connection, request: MaxRequest, values: Payloads) -> Workload:
    """Validate the client configs, and return the workload that each step of the search runs. Raises Failure."""
    configs = dict(connection.configs)
    if request.transactional_id is not None:
        configs["transactional.id"] = request.transactional_id
    elif request.transaction_duration_ms is not None:
        configs.setdefault("transactional.id", f"performance-producer-{secrets.token_hex(4)}")
    producer = ProducerConfig.of(configs, transactions=True)
    if not producer.acks:
        raise ConfigurationError(
            "With acks=0 no record is acknowledged, so there is no latency to measure", "Use acks=1 or all."
        )
    values = record_options.with_keys(values, request)
    headers = record_options.make_headers(request)
    run_id = payloads.new_run_id() if request.topic and request.groups else None
    if run_id:
        headers = [*headers, (RUN_ID_HEADER, run_id)]
    key_bytes = record_options.MAX_KEY_BYTES if values.keys else 0
    header_bytes = sum(len(name) + len(value or b"") + HEADER_FRAME_BYTES for name, value in headers)
    return Workload(
        connection=connection,
        producer=producer,
        fetch=FetchConfig.of(connection.configs),
        payloads=values,
        headers=headers,
        record_bytes=request.record_size + key_bytes + header_bytes,
        transaction_ms=request.transaction_duration_ms or record_options.TRANSACTION_MS,
        groups=request.groups,
        run_id=run_id,
        limits_end_to_end=request.end_to_end_p99 is not None,
    )


def _confirm_loss(topic: SearchTopic, *, yes: bool) -> None:
    """Prompt for confirmation if the search could push records out of the user's topic by retention.bytes.

    Raises Failure.
    """
    if topic.would_lose_records():
        confirmation.require_confirmation(
            [f"Topic {topic.name} has retention.bytes, so new records can cause existing ones to be deleted."],
            "Produce to it anyway?",
            yes=yes,
        )


def _goal(admin: Admin, request: MaxRequest, topic: SearchTopic, record_bytes: int) -> Goal:
    windows = disk_check.broker_number(admin, topic.brokers[0], "quota.window.num", QUOTA_WINDOWS)
    window_s = disk_check.broker_number(admin, topic.brokers[0], "quota.window.size.seconds", QUOTA_WINDOW_S)
    room_bytes = topic.room_bytes()
    return Goal(
        p99_ms=request.p99,
        step_ms=min(request.step_duration, request.duration),
        confirm_ms=request.duration,
        first_rate=max(min(FIRST_RECORDS, FIRST_BYTES // request.record_size), 1),
        min_producers=request.producers or 1,
        max_producers=request.producers or min(PRODUCERS_PER_PROCESSOR * cpu_count(), MAX_WORKERS),
        quota_window_ms=1000 * windows * window_s,
        max_rate=request.max_rate.records_per_s(request.record_size) if request.max_rate else inf,
        max_records=inf if room_bytes is None else room_bytes / record_bytes,
        end_to_end_ms=request.end_to_end_p99,
    )


def _introduction(request: MaxRequest, topic: SearchTopic, workload: Workload) -> list[str]:
    layout = f"{count_of(topic.partitions, 'partition')} and {count_of(topic.replication_factor, 'replica')}"
    place = f"a temporary topic with {layout}" if topic.is_own else f"topic {topic.name}, where the records will remain"
    text = f"Searching for the maximum throughput with a p99 latency of {format_amount(request.p99, 'ms')}, in {place}."
    if request.p99 <= workload.producer.linger_ms:
        linger = f"Records wait up to {workload.producer.linger_ms} ms for their batch"
        return [text, f"{linger}. For such a low limit, add: --command-property linger.ms=0"]
    return [text]


def _record_data(request: MaxRequest) -> dict[str, object]:
    """Return the record and transaction options that the search used, for its JSON result."""
    data = {
        "payload_file": request.payload_file,
        "keys": request.keys,
        "headers": request.headers,
        "header_size": request.headers and request.header_size,
        "record_key_range": request.record_key_range,
        "key_distribution": request.record_key_range and request.key_distribution,
        "transactional_id": request.transactional_id,
        "transaction_duration_ms": request.transaction_duration_ms,
    }
    return {name: value for name, value in data.items() if value}


def _report(
    search: Search, stopped: BaseException | None, request: MaxRequest, topic: SearchTopic, connection: Connection
) -> Report:
    data = {
        "tool": MAX_TOOL,
        **render.search_data(
            search,
            request.record_size,
            runs_here=disk_check.runs_here(connection.route, topic.brokers),
            lost_brokers=topic.lost_brokers,
        ),
        **json_results.machine_data(),
        "run": {
            "topic": request.topic,
            "partitions": topic.partitions,
            "replication_factor": topic.replication_factor,
            "record_size": request.record_size,
            "groups": request.groups,
            "duration_ms": request.duration,
            "step_duration_ms": search.goal.step_ms,
            **_record_data(request),
        },
        "client": json_results.configs(connection.configs),
    }
    failures = [*stopped.lines] if isinstance(stopped, Failure) else []
    if request.png is not None and search.steps:
        try:
            draw_curve(data, request.png)
        except Failure as failure:
            failures += failure.lines
    failed = bool(failures or topic.leftovers)
    exit_code = stopped.exit_code if isinstance(stopped, Stopped) else 0 if failed or search.confirmed else MISSED
    report = Report(render.search_text(data, terminal_columns()), data, tuple(failures), failed, exit_code)
    rate = search.confirmed.plan.rate if search.confirmed else 0
    one_second = json_results.rates(rate, rate * request.record_size, 1000) if rate else {}
    limits = Limits(None, None, request.min_rate)
    return with_checks(report, limits.check(MAX_TOOL, one_second))
