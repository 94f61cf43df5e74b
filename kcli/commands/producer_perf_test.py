"""kcli producer-perf-test: measure how fast records are written (bin/kafka-producer-perf-test.sh).

Beyond Kafka's tool: defaults for topic, record size and throughput; several topics; keys, headers and varying sizes;
several processes; --client; --output json. It exits with 1 if records could not be sent, and with 2 if it misses a
limit.
"""

import os
import re
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from math import isinf
from typing import NamedTuple
from uuid import uuid4

import click

from kcli import guard
from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.known_configs import consumer_only_configs
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.command_line import argparse4j, options, suggestions
from kcli.command_line.options import INT, LONG, GivenOptions
from kcli.errors import ConfigurationError, Failure, UsageError
from kcli.perf import (
    disk_check,
    json_results,
    limit_options,
    parallel_producers,
    payloads,
    progress,
    record_options,
    render,
)
from kcli.perf.client_option import KAFKA_PYTHON, client_option
from kcli.perf.disk_use import Room, Writing
from kcli.perf.hints import explain_record_count
from kcli.perf.kafka_metrics import producer_metrics
from kcli.perf.limits import ENDLESS, CheckedLimit, Limits, with_checks
from kcli.perf.model import Latencies
from kcli.perf.payloads import Payloads
from kcli.perf.plan import split_evenly
from kcli.perf.producer_run import OWN_TOPIC, ProducerLoad, ProducerResult, ProducerRun
from kcli.perf.record_options import RANDOM, TRANSACTION_MS
from kcli.printing import print_message, print_result
from kcli.report import Report

CLIENT_ID = "perf-producer-client"
RECORD_BYTES = 1000
UNLIMITED = "-1"
INTERVAL_MS = 5000
MAX_PRODUCERS = 64
EXAMPLES = """
    kcli producer-perf-test --num-records 5000000
    kcli producer-perf-test --topic first --record-size 100 --num-records 5000000 --command-property acks=1 linger.ms=10
    kcli producer-perf-test --topic first --num-records 100000 --throughput 20000 --warmup-records 20000
    kcli producer-perf-test --topic first --num-records 100000 --client kafka-python
    kcli producer-perf-test --duration 60s --throughput 20000 --max-p99 50ms --min-rate 19000
    kcli producer-perf-test --topic first --num-records 5000000 --producers 4 --output json > run.json
    kcli producer-perf-test --topic first --num-records 1000 --payload-file payloads.txt --keys 100
    kcli producer-perf-test --topic first --num-records 100000 --key-distribution random --record-key-range 1000
    kcli producer-perf-test --topic first --num-records 5000000 --transaction-duration-ms 100
"""
METRICS = """\
Print the producer's metrics for the whole run, under Kafka's names. Not included: quota throttling, the
maximum record size, fatal errors.\
"""
# In a run without --num-records, the --payload-monotonic values of two producers begin this far apart.
NUMBERS_APART = 10**12
# A run with at most this many value bytes produces the same values as Kafka's tool, even without a seed.
FEW_BYTES = 1 << 17
PAYLOAD_OPTIONS = ("--record-size", "--payload-file", "--payload-monotonic")
KCLI_OPTIONS = {
    "record_size_max",
    "keys",
    "headers",
    "header_size",
    "producers",
    "client",
    "output",
    "debug",
    "explain",
    "version",
    *Limits._fields,
}
DEPRECATED = {"producer-props": "command-property", "producer.config": "command-config"}
SPELLINGS = options.Spellings(
    old={"--broker-list": "--bootstrap-server", "--messages": "--num-records", "--message-size": "--record-size"},
    later={"--duration": 1},
    hints={
        **dict.fromkeys(("-n", "-c", "--count", "--num", "--records"), "For the number of records: --num-records N"),
        **dict.fromkeys(("-s", "--size"), "For the size of a record: --record-size BYTES"),
        "--threads": "For several producers: --producers N",
        **dict.fromkeys(("--rate", "--rps"), "To limit the records per second: --throughput N"),
        **dict.fromkeys(("-z", "--compression"), "To compress: --command-property compression.type=lz4"),
    },
)


class ProducerPerfRequest(NamedTuple):
    """The options of `kcli producer-perf-test`."""

    bootstrap_server: str | None
    topic: str | None
    num_records: int | None
    throughput: float
    record_size: int | None
    record_size_max: int | None
    payload_file: str | None
    payload_delimiter: str
    payload_monotonic: bool
    keys: int
    headers: int
    header_size: int
    producers: int
    client: str
    command_property: tuple[str, ...]
    command_config: str | None
    producer_props: tuple[str, ...]
    producer_config: str | None
    transactional_id: str | None
    transaction_duration_ms: int | None
    warmup_records: int
    reporting_interval: int
    record_key_range: int | None
    key_distribution: str
    random_seed: int | None
    limits: Limits

    @property
    def records(self) -> int:
        """Return the total number of records that the benchmark sends before it ends."""
        return self.limits.record_count(self.num_records)

    @property
    def topics(self) -> str:
        """The names of the topics, separated by commas."""
        return OWN_TOPIC if self.topic is None else self.topic


class Parser(argparse4j.Parser):
    def find_option(self, by_spelling: Mapping[str, click.Option], token: str) -> click.Option:
        """Resolve an option, trying Kafka's options first so that kcli's additions make no abbreviation ambiguous."""
        try:
            return super().find_option(
                {name: option for name, option in by_spelling.items() if option.name not in KCLI_OPTIONS}, token
            )
        except UsageError:
            return super().find_option(by_spelling, token)


class Tool(argparse4j.Tool):
    """The command's parser, in which a property option takes all words up to the next option."""

    parser_class = Parser

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        return super().parse_args(ctx, repeat_property_options(args))


def repeat_property_options(args: Sequence[str]) -> list[str]:
    """Write `--command-property a=1 b=2` as one option for each word."""
    words: list[str] = []
    name = ""
    for word in args:
        if word.startswith("-"):
            name = word if word.lstrip("-") in ("producer-props", "command-property") else ""
            words.append(word)
        elif name and words[-1] != name:
            words += [name, word]
        else:
            words.append(word)
    return words


def check_options(given: GivenOptions) -> None:
    """Validate the options in the same order as Kafka's tool."""
    if not given.has("num-records") and not given.has("duration"):
        raise UsageError("argument --num-records is required")
    for old, new in DEPRECATED.items():
        if given.has(old) and given.has(new):
            raise UsageError(f"--{new} and --{old} cannot be specified together.")
    # If the output is data, notices go to standard error.
    for old, new in DEPRECATED.items():
        if given.has(old):
            given.print_deprecation(options.deprecation_notice(old, new))


def _check_numbers(request: ProducerPerfRequest) -> None:
    if request.records <= 0:
        raise UsageError("--num-records should be greater than zero.")
    if request.warmup_records >= request.records:
        raise UsageError(
            "The value for --warmup-records must be strictly fewer than the number of records in the test, "
            "--num-records."
        )
    if request.record_size is not None and request.record_size <= 0:
        raise UsageError("--record-size should be greater than zero.")
    if request.transaction_duration_ms is not None and request.transaction_duration_ms <= 0:
        raise UsageError("--transaction-duration-ms should be greater than zero.")
    if request.reporting_interval <= 0:
        raise UsageError("--reporting-interval should be greater than zero.")
    record_options.check_key_range(request)
    if request.throughput == 0:
        raise UsageError("--throughput 0 would never send a record. Use -1 for no limit.")


def _check_kcli_options(request: ProducerPerfRequest) -> None:
    """Check the options that Kafka's tool does not have."""
    max_size = request.record_size_max
    if max_size is not None and (max_size < (request.record_size or RECORD_BYTES) or _has_payloads(request)):
        raise UsageError("--record-size-max requires --record-size, and must not be smaller.")
    for name, value in {"record-size": request.record_size, "record-size-max": max_size}.items():
        if value is not None and value > payloads.MAX_RECORD_BYTES:
            raise UsageError(f"--{name} is above {payloads.MAX_RECORD_BYTES}.")
    if not 1 <= request.producers <= MAX_PRODUCERS:
        raise UsageError(f"--producers must be a number from 1 to {MAX_PRODUCERS}.")
    record_options.check_keys_and_headers(request)
    if request.producers > request.records - request.warmup_records:
        raise UsageError("--producers is above the number of records.")


def _has_payloads(request: ProducerPerfRequest) -> bool:
    return request.payload_file is not None or request.payload_monotonic


def _throughput(text: str) -> float:
    """Parse --throughput as a Java number (1000, 0.5, 1e3), rejecting NaN and Infinity."""
    if not re.fullmatch(r"[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?", text, re.ASCII) or isinf(float(text)):
        raise ValueError(text)
    return float(text)


@click.command(
    cls=Tool,
    check=check_options,
    examples=EXAMPLES,
    exclusive=(PAYLOAD_OPTIONS,),
    bare_help=True,
    positional=options.Positional("--topic", explain_surplus=explain_record_count),
    spellings=SPELLINGS,
    kafka=options.KafkaTool(wait_config="max.block.ms"),
)
@click.option("--bootstrap-server", metavar="HOST:PORT,...", help=options.BOOTSTRAP_HELP)
@click.option(
    "--topic",
    metavar="TOPIC",
    shell_complete=options.topic_names,
    help=f"The topic, or a comma-separated list of existing topics. Default: {OWN_TOPIC}, which is created.",
)
@click.option("--num-records", type=LONG, metavar="N", help="The number of records to produce.")
@limit_options.limits("the latency")
@click.option(
    "--throughput",
    type=_throughput,
    metavar="N",
    default=UNLIMITED,
    help="The maximum throughput in records per second; -1: no limit. Default: -1.",
)
@click.option(
    "--record-size",
    type=INT,
    metavar="BYTES",
    help=f"The size of the values, which are random ASCII letters. Default: {RECORD_BYTES}.",
)
@click.option("--record-size-max", type=INT, metavar="BYTES", help="Vary the sizes between --record-size and this.")
@record_options.payload_file
@click.option("--payload-monotonic", is_flag=True, help="Use increasing numbers as values.")
@record_options.keys_and_headers
@click.option("--producers", type=INT, metavar="N", default=1, help="The number of producer processes. Default: 1.")
@client_option
@click.option("--command-property", multiple=True, metavar="K=V ...", help="One or more producer configs.")
@click.option(
    "--command-config", metavar="FILE", help="Producer properties file, for example with TLS and SASL configs."
)
@click.option("--producer-props", multiple=True, metavar="K=V ...", help="Deprecated: --command-property.")
@click.option("--producer.config", "producer_config", metavar="FILE", help="Deprecated: --command-config.")
@click.option("--print-metrics", is_flag=True, help=METRICS)
@record_options.transactions
@click.option(
    "--warmup-records", type=LONG, metavar="N", default=0, help="Also print totals without the first N records."
)
@click.option(
    "--reporting-interval",
    type=LONG,
    metavar="MS",
    default=INTERVAL_MS,
    help="The interval between reports. Default: 5000.",
)
@record_options.key_range
@click.option(
    "--random-seed",
    type=LONG,
    metavar="N",
    help="The seed for values and keys; they match those of Kafka's tool. Default: 0.",
)
@options.output
@options.gathered(limits=Limits, request=ProducerPerfRequest)
def command(request: ProducerPerfRequest, print_metrics: bool) -> Report:
    """Produce records as fast as possible or at a given rate, and report throughput and latency."""
    # As in Kafka's tool, a negative number means no warm-up.
    request = request._replace(warmup_records=max(request.warmup_records, 0))
    _check_numbers(request)
    _check_kcli_options(request)
    connection = _connection(request)
    config = ProducerConfig.of(connection.configs, transactions=True)
    options.warn_of_ignored_configs("producer", consumer_only_configs(connection.configs))
    new_run = _run_factory(request, connection, config, metered=print_metrics)
    guard.approve_change(connection)
    loads = _loads(request, config)
    room = disk_check.check_room(connection, loads[0].topics, _writing(request, loads[0], config))
    loads = [load._replace(records=room.limit(load.records, len(loads))) for load in loads]
    if request.warmup_records > 0:
        text = f"Warmup first {request.warmup_records} records. Steady state results will print after the complete"
        print_message(f"{text} test summary.", on_stdout=True)
    if request.topic is None:
        from kcli.perf import create_topic  # imports the admin client, which other runs do not need

        create_topic.create_default_topic(connection)
    bar = progress.ProgressBar(request.records, request.limits.duration_ms)
    with stop_on_signals():
        run = _run(loads, connection, new_run, bar)
    bar.clear()
    return _report(run, request, connection, room, print_metrics)


def _connection(request: ProducerPerfRequest) -> Connection:
    typed = (*request.command_property, *request.producer_props)
    for text in typed:
        if "=" not in text:  # further "=" belong to the value, as in sasl.jaas.config; Kafka's tool rejects that
            raise ConfigurationError(f"Invalid property: {text}", "Write it as NAME=VALUE.")
    config = request.command_config or request.producer_config
    connection = options.connect_to(request.bootstrap_server, config, typed)
    configs = {"client.id": CLIENT_ID} | dict(connection.configs)
    if request.transactional_id is not None:
        configs["transactional.id"] = request.transactional_id
    elif request.transaction_duration_ms is not None:
        configs.setdefault("transactional.id", f"performance-producer-{uuid4()}")
    return connection._replace(configs=configs)


def _loads(request: ProducerPerfRequest, config: ProducerConfig) -> list[ProducerLoad]:
    """Split the benchmark's records and throughput evenly, and return each producer's share. Raises Failure."""
    total = request.records
    producers = request.producers
    make_payloads = _payloads(request, wide=config.codec != 0)
    topics = [name for name in (part.strip() for part in request.topics.split(",")) if name]
    if not topics:
        raise UsageError("--topic must not be empty.")
    throughput = request.throughput / producers if request.throughput > 0 else -1.0
    headers = record_options.make_headers(request)
    transaction_ms = request.transaction_duration_ms or TRANSACTION_MS
    parts = zip(split_evenly(total, producers), split_evenly(request.warmup_records, producers), strict=True)
    loads = list[ProducerLoad]()
    start = 0
    for number, (records, warmup) in enumerate(parts):
        name = config.transactional_id
        if name is not None and producers > 1:  # producers with the same transactional id fence each other
            name = f"{name}-{number}"
        loads.append(
            ProducerLoad(
                topics=topics,
                records=records,
                payloads=make_payloads(number, records, start),
                throughput=throughput,
                warmup=warmup,
                interval_ms=request.reporting_interval,
                headers=headers,
                transactional_id=name,
                transaction_ms=transaction_ms,
                duration_ms=request.limits.duration_ms,
            )
        )
        start += records if total < ENDLESS else NUMBERS_APART
    return loads


def _writing(request: ProducerPerfRequest, load: ProducerLoad, config: ProducerConfig) -> Writing:
    """Estimate the total data that the benchmark will write, from the `load` of one producer. Keys are ignored."""
    header_bytes = sum(len(name) + len(value or b"") for name, value in load.headers)
    record_bytes = (load.payloads.mean or load.payloads.largest) + header_bytes
    return Writing(request.records, record_bytes, request.throughput, load.duration_ms, config.codec != 0)


def _payloads(request: ProducerPerfRequest, *, wide: bool) -> Callable[[int, int, int], Payloads]:
    """Return a function that builds a producer's payloads from its index, record count and first record number.

    With several producers, each has its own seed for keys and lines, and all write the same random letters. Raises
    Failure.
    """
    seed = request.random_seed or 0
    random_range = (request.record_key_range or 0) if request.key_distribution == RANDOM else 0
    pieces = _pieces(request)
    size = request.record_size or RECORD_BYTES
    letters: Payloads | None = None
    if not _has_payloads(request):
        # Generating the same values as Kafka's tool is slow. Its random keys depend on them; sequential keys do not.
        is_seeded = request.random_seed is not None or random_range or size * request.records <= FEW_BYTES
        if is_seeded and request.producers == 1 and request.record_size_max is None:
            letters = payloads.drawn_letters(size, request.records, seed, random_range)
        else:
            letters = payloads.random_letters(size, request.record_size_max or 0, seed=seed, wide=wide)

    def make(number: int, records: int, start: int) -> Payloads:
        values = letters or payloads.rising_numbers(records, start)
        if pieces:
            values = payloads.drawn_pieces(pieces, seed + number, random_range)
        return record_options.with_keys(values, request, start=start, seed=seed + number)

    return make


def _pieces(request: ProducerPerfRequest) -> list[bytes]:
    """Read the payloads in --payload-file, if it is given. Raises Failure."""
    if request.payload_file is None:
        return []
    print_message(f"Reading payloads from: {os.path.abspath(request.payload_file)}", on_stdout=True)
    pieces = record_options.read_payload_file(request.payload_file, request.payload_delimiter)
    print_message(f"Number of records read: {len(pieces)}", on_stdout=True)
    return pieces


def _run_factory(
    request: ProducerPerfRequest, connection: Connection, config: ProducerConfig, *, metered: bool
) -> parallel_producers.RunFactory:
    """Return a factory for runs with the chosen --client. Raises Failure for an option or config that it lacks."""
    if request.client != KAFKA_PYTHON:
        return partial(ProducerRun, connection=connection, config=config, metered=metered)
    if metered and request.producers > 1:
        raise UsageError("--client kafka-python does not support --print-metrics with several --producers.")
    # Importing kafka-python takes longer than a short run.
    from kcli.perf.kafka_python.configs import producer_arguments
    from kcli.perf.kafka_python.producer_run import KafkaPythonProducerRun

    arguments = producer_arguments(connection)
    return partial(KafkaPythonProducerRun, connection=connection, config=config, arguments=arguments, metered=metered)


def _run(
    loads: list[ProducerLoad], connection: Connection, new_run: parallel_producers.RunFactory, bar: progress.ProgressBar
) -> ProducerResult:
    if len(loads) > 1:
        return parallel_producers.run_producers(
            loads, connection, new_run, on_window=bar.window, notice=bar.warn, on_progress=bar.update
        )
    return new_run(loads[0], on_window=bar.window, notice=bar.warn, on_progress=bar.update).run()


def _report(
    run: ProducerResult, request: ProducerPerfRequest, connection: Connection, room: Room, print_metrics: bool
) -> Report:
    lines = [render.total(run.stats.latencies, run.stats.bytes, run.elapsed_ms)]
    if run.steady:
        lines.append(render.total(run.steady.latencies, run.steady.bytes, run.steady_elapsed_ms, steady=True))
    if run.latencies_from_due is not None and run.latencies_from_due.records and options.output_format() == "text":
        print_result("\n".join(lines))  # scripts take the last line of standard output for the totals
        print_message(render.corrected(run.latencies_from_due, request.throughput))
        lines.clear()
    client = connection.configs
    measured: Mapping[str, float | str] = {}
    if print_metrics:
        measured = run.client_metrics or producer_metrics(run.measurements, client, run.elapsed_ms, run.started_ms)
    text = "".join(f"{line}\n" for line in lines) + render.metrics(measured)
    failures = [*room.failures(run.sent // request.producers, request.producers)]
    if isinstance(run.stopped, Failure):
        failures.append(suggestions.failure_text(run.stopped))
    planned = request.records if request.limits.duration is None else run.sent
    missing = planned - run.stats.latencies.records
    if run.failed or (run.stopped and (missing or request.limits.duration is None)):
        failures.append(f"{missing} of {planned} records were not sent.")
    options_used = {name: value for name, value in request._asdict().items() if value not in (None, (), False)}
    options_used |= options_used.pop("limits").run_data
    options_used["random_seed"] = request.random_seed or 0
    options_used["topics"] = request.topics.split(",")
    for name in ("topic", "command_property", "producer_props", "command_config", "producer_config"):
        options_used.pop(name, None)
    data = json_results.producer_result(run, options_used, connection.configs) | json_results.metrics(measured)
    code = run.stopped.exit_code if isinstance(run.stopped, Stopped) else 0
    advice = render.compression_notice(run.stats.bytes, run.batch_bytes)
    return with_checks(Report(text, data, tuple(failures), exit_code=code, advice=advice), _check_limits(run, request))


def _check_limits(run: ProducerResult, request: ProducerPerfRequest) -> list[CheckedLimit]:
    """Check the run's results, excluding the warm-up, against the user's pass/fail limits.

    At a fixed rate, latency is measured from each record's scheduled send time.
    """
    stats = run.stats
    elapsed_ms = run.elapsed_ms
    from_due = run.latencies_from_due
    if request.warmup_records:
        if run.steady is None:
            return request.limits.check(Latencies(), 0, 0, 0.0)
        stats = run.steady
        elapsed_ms = run.steady_elapsed_ms
        from_due = from_due and run.steady_from_due
    return request.limits.check(from_due or stats.latencies, stats.latencies.records, stats.bytes, elapsed_ms)
