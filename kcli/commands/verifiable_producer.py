"""kcli verifiable-producer: produce increasing numbers, and print each result as JSON.

Kafka's script is bin/kafka-verifiable-producer.sh.

A program that reads the lines can check that no acknowledged record is lost. The fields are Kafka's. Unlike Kafka's
tool, it exits with 1 if a record could not be sent.
"""

from itertools import count
from typing import NamedTuple

import click

from kcli import guard
from kcli.client.connection import Connection, properties
from kcli.client.model import TopicPartition
from kcli.client.pipeline import decoding
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.encoding import Batch
from kcli.client.pipeline.network import Network, TooManyConnections
from kcli.client.pipeline.stop_signals import DeferredStop, Stopped, stop_on_signals, write_all
from kcli.client.producer.producer import Producer
from kcli.client.producer.sender import FailedRecords
from kcli.clock import wall_clock_ms
from kcli.command_line import argparse4j, options, suggestions
from kcli.command_line.option_types import ADDRESSES, FILE, INT, LONG, RecordRate
from kcli.command_line.options import GivenOptions
from kcli.errors import FAILED, SUCCESS, BrokerError, Failure, UsageError
from kcli.perf import render_verifiable as render
from kcli.perf.plan import Pace
from kcli.printing import print_message
from kcli.text.parse_timestamps import doubtful_number

CLIENT_ID = "producer-1"
STDOUT = 1
EXPLAIN_AFTER_MS = 500.0  # how long to wait for the last acknowledgements before telling the user
POLL_INTERVAL = 64  # poll the network after this many records
EXAMPLES = """
    kcli verifiable-producer --topic numbers --max-messages 1000
    kcli verifiable-producer --topic numbers --throughput 100 > sent.json      # until Ctrl-C
    kcli verifiable-producer --topic numbers --max-messages 100 --value-prefix 7 --repeating-keys 10
"""


class VerifiableProducerRequest(NamedTuple):
    """The options of `kcli verifiable-producer`."""

    topic: str
    bootstrap_server: str | None
    max_messages: int
    throughput: int
    acks: str
    message_create_time: int
    value_prefix: int | None
    repeating_keys: int | None
    command_config: str | None
    producer_config: str | None


def check_options(given: GivenOptions) -> None:
    argparse4j.check_config(given, "producer.config")


@click.command(
    cls=argparse4j.Tool,
    check=check_options,
    examples=EXAMPLES,
    bare_help=True,
    positional=options.Positional("--topic"),
    spellings=options.Spellings(old={"--broker-list": "--bootstrap-server"}),
    kafka=options.KafkaTool(wait_config="max.block.ms"),
)
@click.option(
    "--topic", metavar="TOPIC", required=True, shell_complete=options.topic_names, help="The topic to produce to."
)
@click.option("--bootstrap-server", type=ADDRESSES, help=options.BOOTSTRAP_HELP)
@click.option("--max-messages", type=INT, metavar="N", default=-1, help="Stop after this many records. Default: never.")
@click.option(
    "--throughput",
    type=RecordRate(INT),
    default=-1,
    help="The maximum throughput in records per second. Default: no limit.",
)
@click.option(
    "--acks", type=click.Choice(["0", "1", "-1"]), default="-1", help="The producer's acks config. Default: -1."
)
@click.option(
    "--message-create-time",
    type=LONG,
    metavar="TIMESTAMP",
    default=-1,
    help="The timestamp of the first record, in ms. Default: now.",
)
@click.option("--value-prefix", type=INT, metavar="N", help="Produce N.0, N.1 ... instead of 0, 1 ...")
@click.option("--repeating-keys", type=INT, metavar="N", help="Repeat the keys 0 to N-1. Default: no keys.")
@click.option("--command-config", type=FILE, help="Producer properties file; it overrides the options.")
@click.option("--producer.config", "producer_config", type=FILE, help="Deprecated: --command-config.")
@options.gathered(request=VerifiableProducerRequest)
def command(request: VerifiableProducerRequest) -> int:
    """Produce increasing numbers, and print each result as JSON."""
    if request.throughput == 0:
        raise UsageError("--throughput 0 would never send a record. Use -1 for no limit.")
    if (first_ms := request.message_create_time) > 0 and (doubt := doubtful_number(first_ms)):
        print_message(f"Warning: --message-create-time {doubt.message}")
    config = request.command_config or request.producer_config
    in_file = config is not None and bool(properties.load(config).get("bootstrap.servers"))
    connection = options.connect_to(None if in_file else request.bootstrap_server, config)
    configs = {"client.id": CLIENT_ID, "acks": request.acks, "retries": "0"} | dict(connection.configs)
    connection = connection._replace(configs=configs)
    guard.approve_change(connection)
    return _ProducerRun(request, ProducerConfig.of(configs)).run(connection)


class _ProducerRun:
    def __init__(self, request: VerifiableProducerRequest, config: ProducerConfig) -> None:
        self._topic = request.topic
        self._config = config
        self._max_records = request.max_messages
        self._throughput = request.throughput
        self._prefix = "" if request.value_prefix is None else f"{request.value_prefix}."
        self._keys = request.repeating_keys
        self._create_ms = request.message_create_time
        self._sent = self._acknowledged = 0
        self._lines: list[bytes] = []

    def run(self, connection: Connection) -> int:
        """Produce until --max-messages or a signal, and return the exit code.

        Raises Failure if the run cannot start.
        """
        code = SUCCESS
        with stop_on_signals(), Network(connection, notice=print_message) as network:
            self._write_lines(render.event(wall_clock_ms(), "startup_complete"))
            network.start()
            start_ms = network.now_ms()
            producer = Producer(
                network, self._config, failed=self._on_failed, delivered=self._on_delivered, offsets=True
            )
            try:
                with DeferredStop(network.wake) as producer.hold:
                    self._send(producer, network)
            except Stopped as stopped:
                code = stopped.exit_code
            except TooManyConnections:
                raise  # waiting for the last records would only repeat it
            except Failure as failure:
                print_message(suggestions.failure_text(failure))
                code = FAILED
            code = self._finish(producer, network, code)
            self._write_lines(render.event(wall_clock_ms(), "shutdown_complete"))
            elapsed_ms = network.now_ms() - start_ms
            total = render.producer_total(wall_clock_ms(), self._sent, self._acknowledged, self._throughput, elapsed_ms)
            self._write_lines(total)
            if not (producer.has_pending or network.has_unsent_data):  # otherwise the user has abandoned the records
                network.wait_until_read()
        return code or (FAILED if self._acknowledged < self._sent else SUCCESS)

    def _finish(self, producer: Producer, network: Network, code: int) -> int:
        """Wait for the last acknowledgements, and return the exit code. A second signal abandons them."""
        while True:
            try:
                with DeferredStop(network.wake) as producer.hold:
                    if code and not producer.flush(EXPLAIN_AFTER_MS):
                        print_message("Waiting for the last records to be acknowledged. Press Ctrl-C to abandon them.")
                    producer.flush()
                return code
            except Stopped as stopped:
                if code:
                    print_message(f"{self._sent - self._acknowledged} of {self._sent} records were not acknowledged.")
                    return FAILED
                code = stopped.exit_code

    def _send(self, producer: Producer, network: Network) -> None:
        pace = Pace(self._throughput)
        start_ms = network.now_ms()
        start_time_ms = wall_clock_ms()
        for number in count() if self._max_records < 0 else range(self._max_records):
            while pace.limited and number >= pace.due(elapsed := network.now_ms() - start_ms):
                producer.poll(pace.next_ms(elapsed, number) - elapsed)
            key = None if self._keys is None else b"%d" % (number % self._keys if self._keys > 0 else number)
            timestamp_ms = self._create_ms if self._create_ms >= 0 else None
            self._send_record(producer, key, f"{self._prefix}{number}".encode(), timestamp_ms)
            if timestamp_ms is not None:  # like Kafka's tool: each record adds the elapsed time once more
                self._create_ms += wall_clock_ms() - start_time_ms
            if number % POLL_INTERVAL == 0:
                producer.poll(0)

    def _send_record(self, producer: Producer, key: bytes | None, value: bytes, timestamp_ms: int | None) -> None:
        """Send a record, and print a send error if its topic is invalid or not authorized.

        Raises BrokerError if the failed record is the last one, or if there is no --max-messages.
        """
        try:
            producer.send(self._topic, key, value, timestamp_ms=timestamp_ms)
        except BrokerError as error:
            self._write_lines(
                render.not_sent(
                    timestamp_ms=wall_clock_ms(),
                    topic=self._topic,
                    key=key,
                    value=value,
                    error=error.code,
                    message=error.message,
                )
            )
            if self._sent + 1 >= self._max_records:
                self._sent += 1
                raise
        self._sent += 1

    def _on_delivered(self, topic: str, partition: int, batch: Batch) -> None:
        self._acknowledged += batch.count
        time_ms = wall_clock_ms()
        for index, record in enumerate(decoding.own_records(batch)):
            offset = batch.offset + index if batch.offset >= 0 else -1
            self._lines.append(render.sent(time_ms, record.key, record.value, TopicPartition(topic, partition), offset))
        self._write_lines()

    def _on_failed(self, failed: FailedRecords) -> None:
        time_ms = wall_clock_ms()
        for key, value, reason in failed.records:
            self._lines.append(
                render.not_sent(
                    timestamp_ms=time_ms, topic=failed.topic, key=key, value=value, error=failed.error, message=reason
                )
            )
        self._write_lines()

    def _write_lines(self, *lines: bytes) -> None:
        write_all(STDOUT, b"".join([*self._lines, *lines]))
        self._lines.clear()
