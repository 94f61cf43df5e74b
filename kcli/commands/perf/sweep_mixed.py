"""kcli perf sweep, kcli perf mixed: measurements for which Kafka has no tool."""

import re
from collections.abc import Mapping
from itertools import product
from math import isfinite
from typing import Any

import click

from kcli import guard
from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import FetchConfig, ProducerConfig
from kcli.client.pipeline.known_configs import consumer_only_configs
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.command_line import options
from kcli.command_line.options import INT, LONG
from kcli.commands.perf import render
from kcli.errors import ConfigurationError, Failure, UsageError
from kcli.perf import disk_check, json_results, limit_options, payloads, produce_and_consume_run, progress
from kcli.perf import render as kafka_render
from kcli.perf.disk_use import Writing
from kcli.perf.limits import ENDLESS, Limits, limits_data, with_checks, with_complaints
from kcli.perf.producer_run import OWN_TOPIC, ProducerLoad, ProducerRun
from kcli.printing import print_message
from kcli.report import Report
from kcli.text.quantities import plain_config
from kcli_protocol.records.batch import CODECS

CLIENT_ID = "perf-producer-client"
RECORDS = 200_000
RECORD_BYTES = 1000
INTERVAL_MS = 5000
MAX_RUNS = 200
TOPIC_HELP = f"The topic. Default: {OWN_TOPIC}, which is created."


def _parse_list(text: str, option: str, choices: tuple[str, ...] = ()) -> list[str]:
    items = [item for item in (part.strip() for part in text.split(",")) if item]
    invalid = [item for item in items if choices and item not in choices]
    if not items or invalid:
        allowed = ", ".join(choices) or "a comma-separated list"
        raise UsageError(f"--{option}: '{invalid[0] if invalid else text}' is not valid. It takes {allowed}.")
    return items


def _parse_sizes(text: str) -> list[int]:
    items = [plain_config("batch.size", item) for item in _parse_list(text, "batch-sizes")]
    for item in items:
        if not re.fullmatch(r"[0-9]{1,10}", item) or not 0 < int(item) < 1 << 31:
            raise UsageError(f"--batch-sizes: '{item}' is not a number of bytes.")
    return [int(item) for item in items]


def _check_numbers(numbers: Mapping[str, int]) -> None:
    for name, value in numbers.items():
        if value <= 0:
            raise UsageError(f"--{name} should be greater than zero.")
    if numbers["record-size"] > payloads.MAX_RECORD_BYTES:
        raise UsageError(f"--record-size is above {payloads.MAX_RECORD_BYTES}.")


def _run_data(topic: str, records: int, record_size: int, limits: Limits) -> dict[str, object]:
    num_records = None if records == ENDLESS else records
    return {"topic": topic, "num_records": num_records, "record_size": record_size, **limits.run_data}


def _create_topic(connection: Connection) -> str:
    from kcli.perf import create_topic  # imports the admin client, which other runs do not need

    create_topic.create_default_topic(connection)
    return OWN_TOPIC


@click.command(
    cls=options.Tool,
    examples="kcli perf sweep --batch-sizes 16384,900000 --acks 1,all --compressions none,zstd",
)
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help=TOPIC_HELP)
@click.option("--num-records", type=LONG, metavar="N", help=f"The number of records per run. Default: {RECORDS}.")
@limit_options.limits("any run's latency", "each run")
@click.option("--record-size", type=INT, default=RECORD_BYTES, metavar="BYTES", help=f"Default: {RECORD_BYTES}.")
@click.option("--batch-sizes", default="16384,131072,900000", metavar="N,...", help="Default: 16384,131072,900000.")
@click.option("--acks", default="1,all", metavar="ACKS,...", help="Default: 1,all.")
@click.option("--compressions", default="none", metavar="CODEC,...", help=f"Any of {', '.join(CODECS)}. Default: none.")
@options.connection(opened=False)
@options.output
@options.gathered(limits=Limits)
def sweep(
    connection: Connection,
    topic: str | None,
    num_records: int | None,
    limits: Limits,
    record_size: int,
    batch_sizes: str,
    acks: str,
    compressions: str,
) -> Report:
    """Measure every combination of batch size, acks and compression, and print a table."""
    records = limits.record_count(num_records, RECORDS)
    _check_numbers({"num-records": records, "record-size": record_size})
    combinations = list(
        product(
            _parse_list(compressions, "compressions", CODECS),
            _parse_list(acks, "acks", ("0", "1", "all", "-1")),
            _parse_sizes(batch_sizes),
        )
    )
    if len(combinations) > MAX_RUNS:
        raise UsageError(f"These are {len(combinations)} runs; the maximum is {MAX_RUNS}.")
    options.warn_of_ignored_configs("producer", consumer_only_configs(connection.configs))
    guard.approve_change(connection)
    runs = len(combinations)
    is_compressed = any(codec != "none" for codec, _, _ in combinations)
    writing = Writing(runs * records, record_size, duration_ms=runs * limits.duration_ms, is_compressed=is_compressed)
    room = disk_check.check_room(connection, [topic or OWN_TOPIC], writing)
    topic = topic or _create_topic(connection)
    run_results = list[dict[str, Any]]()
    failures = list[str]()
    complaints = list[str]()
    stopped: BaseException | None = None
    with stop_on_signals():
        for number, (codec, run_acks, size) in enumerate(combinations, 1):
            name = f"{codec}, acks {run_acks}, batch.size {size}"
            print_message(f"{number} of {runs}: {name}", on_stdout=True)
            client_configs = {"client.id": CLIENT_ID} | dict(connection.configs)
            client_configs |= {"compression.type": codec, "acks": run_acks, "batch.size": str(size)}
            config = ProducerConfig.of(client_configs)
            values = payloads.random_letters(record_size, wide=config.codec != 0)
            load = ProducerLoad(
                [topic], room.limit(records, runs), values, interval_ms=INTERVAL_MS, duration_ms=limits.duration_ms
            )
            bar = progress.ProgressBar(records, limits.duration_ms)
            run = ProducerRun(
                load,
                connection._replace(configs=client_configs),
                config,
                on_window=lambda window, first: None,
                notice=bar.warn,
                on_progress=bar.update,
            )
            result = run.run()
            bar.clear()
            latencies = result.stats.latencies
            checks = limits.check(latencies, latencies.records, result.stats.bytes, result.elapsed_ms)
            complaints += [f"{name}: {check.complaint}" for check in checks if not check.met]
            run_results.append(
                {
                    "compression": codec,
                    "acks": run_acks,
                    "batch_size": size,
                    **json_results.rates(latencies.records, result.stats.bytes, result.elapsed_ms),
                    "latency_ms": json_results.latency_data(latencies),
                    "failed": result.failed,
                    **limits_data(checks),
                }
            )
            failures += [f"{name}: {failure}" for failure in room.failures(result.sent, runs)]
            stopped = result.stopped
            if isinstance(stopped, Failure):
                failures += stopped.lines
            if stopped:
                break
    data = {
        **json_results.machine_data(),
        "run": _run_data(topic, records, record_size, limits),
        "runs": run_results,
    }
    code = stopped.exit_code if isinstance(stopped, Stopped) else 0
    failed = any(run_result["failed"] for run_result in run_results)
    return with_complaints(
        Report(render.sweep(run_results), data, tuple(failures), failed=failed, exit_code=code), complaints
    )


@click.command(cls=options.Tool, examples="kcli perf mixed --num-records 100000 --throughput 20000")
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help=TOPIC_HELP)
@click.option("--num-records", type=LONG, metavar="N", help=f"Default: {RECORDS}.")
@limit_options.limits("the end-to-end latency")
@click.option("--record-size", type=INT, default=RECORD_BYTES, metavar="BYTES", help=f"Default: {RECORD_BYTES}.")
@click.option("--throughput", type=float, default=10_000.0, metavar="N", help="Records per second. Default: 10000.")
@click.option("--reporting-interval", type=LONG, default=INTERVAL_MS, metavar="MS", help="Default: 5000.")
@options.connection(opened=False)
@options.output
@options.gathered(limits=Limits)
def mixed(
    connection: Connection,
    topic: str | None,
    num_records: int | None,
    limits: Limits,
    record_size: int,
    throughput: float,
    reporting_interval: int,
) -> Report:
    """Produce and consume at the same time, and measure the end-to-end latency."""
    records = limits.record_count(num_records, RECORDS)
    _check_numbers({"num-records": records, "record-size": record_size, "reporting-interval": reporting_interval})
    if not throughput or not isfinite(throughput):
        raise UsageError("--throughput is a number of records per second; -1: no limit.")
    min_size = produce_and_consume_run.STAMP.size
    if record_size < min_size:
        raise ConfigurationError(
            f"--record-size must be at least {min_size}: each value contains the time when it was sent"
        )
    guard.approve_change(connection)
    client_configs = {"client.id": CLIENT_ID} | dict(connection.configs)
    config = ProducerConfig.of(client_configs)
    writing = Writing(records, record_size, throughput, limits.duration_ms, config.codec != 0)
    room = disk_check.check_room(connection, [topic or OWN_TOPIC], writing)
    topic = topic or _create_topic(connection)
    bar = progress.ProgressBar(records, limits.duration_ms)
    with stop_on_signals():
        run = produce_and_consume_run.ProduceAndConsumeRun(
            topic,
            record_size,
            connection._replace(configs=client_configs),
            config,
            FetchConfig.of(client_configs),
            interval_ms=reporting_interval,
            on_window=lambda window: bar.window(window, False),
            notice=bar.warn,
            on_progress=bar.update,
        )
        result = run.run(room.limit(records), throughput, limits.duration_ms)
    bar.clear()
    stats = result.written
    written = kafka_render.total(stats.latencies, stats.bytes, result.elapsed_ms)
    text = f"{written}\n{kafka_render.end_to_end(result.read)}\n"
    failures = [*room.failures(result.sent)]
    if isinstance(result.stopped, Failure):
        failures += result.stopped.lines
    planned = records if limits.duration is None else result.sent
    if result.read.records < planned:
        failures.append(f"{planned - result.read.records} of {planned} records did not come back.")
    data = {
        **json_results.machine_data(),
        "run": _run_data(topic, records, record_size, limits) | {"throughput": throughput},
        **json_results.rates(stats.latencies.records, stats.bytes, result.elapsed_ms),
        "failed": result.failed,
        "foreign": result.foreign,
        "latency_ms": json_results.latency_data(stats.latencies),
        "end_to_end_ms": json_results.latency_data(result.read),
        "series": json_results.series(stats.windows),
        "histogram": json_results.histogram(result.read),
    }
    code = result.stopped.exit_code if isinstance(result.stopped, Stopped) else 0
    checks = limits.check(result.read, stats.latencies.records, stats.bytes, result.elapsed_ms)
    return with_checks(Report(text, data, tuple(failures), exit_code=code), checks)
