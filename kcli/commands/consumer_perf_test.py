"""kcli consumer-perf-test: read records as fast as possible and report the rates (bin/kafka-consumer-perf-test.sh).

Without --group partitions are read directly, without a consumer group. A run that reads fewer records than requested
ends with exit code 1, unless --duration has ended it.
"""

import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

import click

from kcli import guard
from kcli.client.connection import Connection
from kcli.client.consumer.group.group_configs import CLASSIC, GroupConfig
from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.pipeline.client_configs import FetchConfig, TypedConfigs
from kcli.client.pipeline.known_configs import GROUP_MEMBER_CONFIGS, producer_only_configs
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.clock import wall_clock_ms
from kcli.command_line import options, suggestions
from kcli.command_line.options import INT, GivenOptions
from kcli.errors import ConfigurationError, Failure, UsageError
from kcli.perf import consumer_run, json_results, perf_consumers, progress, render
from kcli.perf.client_option import KAFKA_PYTHON, client_option
from kcli.perf.hints import explain_record_count
from kcli.perf.java_dates import format_local_time
from kcli.perf.kafka_metrics import consumer_metrics
from kcli.perf.limits import Limits, with_checks
from kcli.perf.model import StatsWindow
from kcli.perf.perf_consumers import ConsumerOptions
from kcli.printing import print_message, print_result
from kcli.report import Report

CLIENT_ID = "perf-consumer-client"
OVERRIDDEN = {"group.id": "--group", "auto.offset.reset": "--from-latest"}  # Kafka's tool overrides these configs, too
EXAMPLES = """
    kcli consumer-perf-test --topic first --num-records 5000000
    kcli consumer-perf-test --topic first --num-records 5000000 --show-detailed-stats --reporting-interval 1000
    kcli consumer-perf-test --topic first --num-records 100000 --client kafka-python
    kcli consumer-perf-test --include 'orders-.*' --num-records 100000 --timeout 3000
    kcli consumer-perf-test --topic first --from-latest --duration 60s --min-rate 19000
    kcli consumer-perf-test --topic first --num-records 5000000 --output json > run.json
"""
METRICS = """\
Print the consumer's metrics for the whole run, under Kafka's names. Not included: idle polls, rebalance
listeners, fatal errors.\
"""
PURPOSE = "This tool is used to verify the consumer performance."
SPELLINGS = options.Spellings(
    old={"--broker-list": "--bootstrap-server", "--new-consumer": None},
    hints=dict.fromkeys(("-n", "-c", "--count", "--num", "--records"), "For the number of records: --num-records N"),
)


class ConsumerPerfRequest(NamedTuple):
    """The options of `kcli consumer-perf-test`."""

    topic: str | None
    include: str | None
    group: str | None
    from_latest: bool
    count_only: bool
    client: str
    shared: ConsumerOptions


def check_options(given: GivenOptions) -> None:
    """Apply Kafka's usage checks, in Kafka's order."""
    perf_consumers.check_records(given)
    if given.has("topic") == given.has("include"):
        raise UsageError("Exactly one of the following arguments is required: [topic], [include]")
    perf_consumers.warn_of_deprecated_options(given)


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--topic", explain_surplus=explain_record_count),
    spellings=SPELLINGS,
    kafka=options.KafkaTool(purpose=PURPOSE, ignores_pairs=True, wait_ms=10_000, wait_option="timeout"),
)
@click.option("--bootstrap-server", metavar="HOST:PORT,...", help=options.BOOTSTRAP_HELP)
@perf_consumers.topic
@click.option(
    "--include",
    metavar="REGEX",
    shell_complete=options.topic_names,
    help="Consume from all topics that match this pattern.",
)
@perf_consumers.records
@click.option(
    "--group",
    metavar="ID",
    shell_complete=options.group_names,
    help="Join this group and commit offsets. Default: no group.",
)
@click.option("--fetch-size", type=INT, metavar="BYTES", help="The maximum fetch size per partition. Default: 1048576.")
@click.option("--from-latest", is_flag=True, help="Start at the end of the log, not at its start.")
@click.option(
    "--count-only",
    is_flag=True,
    help="Count the fetched records without decoding them, to measure the broker rather than the client.",
)
@client_option
@perf_consumers.client
@perf_consumers.reporting_options(METRICS, "Print a row for each interval instead of one at the end.")
@options.output
@options.gathered(limits=Limits, shared=ConsumerOptions, request=ConsumerPerfRequest)
def command(request: ConsumerPerfRequest) -> Report:
    """Consume records as fast as possible, and report the throughput."""
    records = perf_consumers.record_count(request.shared)
    _check_values(request, records)
    connection = _connection(request)
    config = FetchConfig.of(connection.configs)
    task = _task(request, records, connection.configs)
    measure = _measurement(request, task, connection, config)
    if task.group is not None:
        guard.approve_change(connection)
    # Report an invalid --date-format before the run.
    format_local_time(wall_clock_ms(), request.shared.date_format)
    options.warn_of_ignored_configs("consumer", producer_only_configs(connection.configs))
    group_configs = GROUP_MEMBER_CONFIGS - ({"max.poll.records"} if request.client == KAFKA_PYTHON else set())
    unused = sorted(group_configs & connection.configs.keys()) if task.group is None else []
    if unused:
        print_message(f"Ignored without --group: {', '.join(unused)}")
    text = options.output_format() == "text"
    if text and not request.shared.hide_header:
        print_result(render.DETAILED_HEADER if request.shared.show_detailed_stats else render.HEADER)
    bar = progress.ProgressBar(records, task.duration_ms)

    def print_interval(window: StatsWindow, count: int, size: int, joined_ms: int) -> None:
        if request.shared.show_detailed_stats and text:
            bar.clear()
            now = format_local_time(wall_clock_ms(), request.shared.date_format)
            print_result(f"{now}, {render.consumed_since(size, count, window, joined_ms)}")

    with stop_on_signals():
        result = measure(
            on_window=print_interval,
            notice=bar.warn,
            on_progress=bar.update,
            metered=request.shared.print_metrics,
        )
    bar.clear()
    return _report(result, request, connection)


def _check_values(request: ConsumerPerfRequest, records: int) -> None:
    """Raise UsageError or ConfigurationError for invalid option values."""
    if records <= 0:
        raise UsageError("--num-records should be greater than zero.")
    perf_consumers.check_numbers(request.shared)
    if request.topic == "":
        raise UsageError("--topic must not be empty.")
    if request.group is not None and not request.group.strip():
        raise UsageError("The configured group.id should not be an empty string or whitespace.")
    if request.topic and "," in request.topic:
        several = request.topic.replace(",", "|")
        raise ConfigurationError(
            f"Invalid topics: [{request.topic}]", f"--topic takes one. For several: --include '{several}'."
        )


def _measurement(
    request: ConsumerPerfRequest, task: consumer_run.ConsumerTask, connection: Connection, config: FetchConfig
) -> Callable[..., consumer_run.ConsumerResult]:
    """Return the function that runs the test with the chosen client.

    Raises Failure for an option that the client lacks.
    """
    if request.client != KAFKA_PYTHON:
        return lambda **reporting: consumer_run.ConsumerRun(task, connection, config, **reporting).run()
    if request.count_only:
        raise UsageError("--client kafka-python does not support --count-only: it decodes every record.")
    # Importing kafka-python takes longer than a short run.
    from kcli.perf.kafka_python.configs import consumer_arguments
    from kcli.perf.kafka_python.consumer_run import run_consumer

    return partial(run_consumer, task, connection, consumer_arguments(connection, request.group))


def _task(request: ConsumerPerfRequest, records: int, configs: Mapping[str, str]) -> consumer_run.ConsumerTask:
    flag = TypedConfigs(configs).flag
    selection = TopicSelection(
        request.topic,
        _expression(request.include),
        internal=not flag("exclude.internal.topics", True),
        create=flag("allow.auto.create.topics", False),
    )
    group = None if request.group is None else GroupConfig.of(configs, request.group)
    return consumer_run.ConsumerTask(
        selection,
        records,
        timeout_ms=request.shared.timeout,
        interval_ms=request.shared.reporting_interval,
        from_latest=request.from_latest,
        group=group,
        count_only=request.count_only,
        duration_ms=request.shared.limits.duration_ms,
    )


def _connection(request: ConsumerPerfRequest) -> Connection:
    connection = perf_consumers.connect_to(request.shared)
    for name, option in OVERRIDDEN.items():
        if name in connection.configs:
            print_message(f"The config '{name}' is ignored: {option} overrides it")
    configs = {"client.id": CLIENT_ID} | dict(connection.configs)
    configs["auto.offset.reset"] = "latest" if request.from_latest else "earliest"
    configs["max.partition.fetch.bytes"] = str(
        request.shared.fetch_size
        if request.shared.fetch_size is not None
        else configs.get("max.partition.fetch.bytes", perf_consumers.FETCH_BYTES)
    )
    return connection._replace(configs=perf_consumers.with_buffer_size(configs, request.shared.socket_buffer_size))


def _expression(text: str | None) -> re.Pattern[str] | None:
    try:
        return None if text is None else re.compile(text)
    except re.error as error:
        raise ConfigurationError(f"--include: '{text}' is not a regular expression: {error}") from error


def _report(run: consumer_run.ConsumerResult, request: ConsumerPerfRequest, connection: Connection) -> Report:
    text = ""
    if run.timed_out:
        text += perf_consumers.timeout_warning(request.shared.timeout)
    if not request.shared.show_detailed_stats:
        columns = render.consumed(run.bytes, run.records, int(run.elapsed_ms), int(run.joined_ms))
        text += f"{perf_consumers.start_and_end(run.elapsed_ms, request.shared.date_format)}, {columns}\n"
    client = connection.configs
    protocol = None if request.group is None else client.get("group.protocol", CLASSIC).lower()
    times = run.elapsed_ms, run.started_ms
    measured: Mapping[str, float | str] = {}
    if request.shared.print_metrics:
        measured = run.client_metrics or consumer_metrics(run.measurements, client, *times, protocol=protocol)
    text += render.metrics(measured)
    options_used = {
        "topic": request.topic,
        "include": request.include,
        **perf_consumers.run_data(request.shared),
        "from_latest": request.from_latest,
        "count_only": request.count_only,
        "client": request.client,
    }
    data = json_results.consumer_result(run, options_used, connection.configs) | json_results.metrics(measured)
    failures = (suggestions.failure_text(run.stopped),) if isinstance(run.stopped, Failure) else ()
    code = run.stopped.exit_code if isinstance(run.stopped, Stopped) else 0
    failed = perf_consumers.is_incomplete(request.shared, run.records, run.elapsed_ms)
    checks = request.shared.limits.check(run.waits, run.records, run.bytes, run.elapsed_ms)
    notice = perf_consumers.idle_notice(request.shared, run.last_record_ms, run.elapsed_ms)
    return with_checks(Report(text, data, failures=failures, failed=failed, exit_code=code, advice=notice), checks)
