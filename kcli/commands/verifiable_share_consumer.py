"""kcli verifiable-share-consumer: consume in a share group, and print each event as JSON.

The fields are those of bin/kafka-verifiable-share-consumer.sh. Records are accepted after the lines about them were
written. Unlike Kafka's tool, it exits with 1 if a failure ends the run.
"""

from collections.abc import Sequence
from typing import NamedTuple

import click

from kcli import guard
from kcli.client.connection import Connection
from kcli.client.consumer.shares.acquired_records import ACCEPT, REJECT, RELEASE, RENEW, Acknowledgement
from kcli.client.consumer.shares.share_configs import ShareConfig
from kcli.client.consumer.shares.share_reader import DeliveredRecords, ShareReader, explain_error
from kcli.client.model import ConfigChange, ConfigResource, TopicPartition
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.clock import wall_clock_ms
from kcli.command_line import argparse4j, options
from kcli.command_line.option_types import ADDRESSES, FILE, INT, ListOf
from kcli.errors import BrokerError, Failure, UsageError
from kcli.perf import render_verifiable as render
from kcli.perf.verifiable import VerifiableRun

POLL_MS = 5_000.0
ACKNOWLEDGE_MS = 60_000.0
AUTO, SYNC, ASYNC = MODES = ("auto", "sync", "async")
RESETS = ("earliest", "latest")
TYPES = {"ACCEPT": ACCEPT, "REJECT": REJECT, "RENEW": RENEW, "RELEASE": RELEASE}  # in the order of Kafka's output
PATTERN_ADVICE = "Choose from accept, release, reject and renew, separated by commas."
EXAMPLES = """
    kcli verifiable-share-consumer --topic numbers --group-id check --max-messages 1000 --offset-reset-strategy earliest
    kcli verifiable-share-consumer --topic numbers --group-id check --verbose > read.json      # until Ctrl-C
    kcli verifiable-share-consumer --topic n --group-id check --acknowledgement-mode sync --ack-pattern accept,reject
"""


class VerifiableShareRequest(NamedTuple):
    """The options of `kcli verifiable-share-consumer`."""

    topic: str
    group_id: str
    bootstrap_server: str | None
    max_messages: int
    verbose: bool
    acknowledgement_mode: str
    ack_pattern: str
    offset_reset_strategy: str
    command_config: str | None


@click.command(
    cls=argparse4j.Tool,
    examples=EXAMPLES,
    bare_help=True,
    positional=options.Positional("--topic"),
    kafka=options.KafkaTool(wait_ms=float("inf")),
)
@click.option(
    "--topic", metavar="TOPIC", required=True, shell_complete=options.topic_names, help="The topic to consume from."
)
@click.option(
    "--group-id",
    metavar="GROUP",
    required=True,
    shell_complete=options.group_names,
    help="The share group to join.",
)
@click.option("--bootstrap-server", type=ADDRESSES, help=options.BOOTSTRAP_HELP)
@click.option("--max-messages", type=INT, metavar="N", default=-1, help="Stop after this many records. Default: never.")
@click.option("--verbose", is_flag=True, help="Report each record.")
@click.option(
    "--acknowledgement-mode",
    metavar="MODE",
    default=AUTO,
    help="When records are acknowledged: auto (with the next poll), sync, async. Default: auto.",
)
@click.option(
    "--ack-pattern",
    type=ListOf("TYPE"),
    default="",
    help="How records are acknowledged, in turn by offset: accept, release, reject, renew. Default: accept.",
)
@click.option(
    "--offset-reset-strategy",
    metavar="NAME",
    default="",
    help="Where the group starts: earliest or latest. This changes the group's config permanently.",
)
@click.option("--command-config", type=FILE, help="Consumer properties file; options take precedence.")
@options.gathered(request=VerifiableShareRequest)
def command(request: VerifiableShareRequest) -> int:
    """Consume in a share group, and print each event as JSON."""
    mode = request.acknowledgement_mode
    if mode.lower() not in MODES:
        tool = "org.apache.kafka.tools.VerifiableShareConsumer.AcknowledgementMode"
        raise Failure(f"No enum constant {tool}.{mode.upper()}", f"Choose from {', '.join(MODES)}.")
    pattern = read_pattern(request.ack_pattern)
    if pattern and mode.lower() == AUTO:
        raise UsageError("--ack-pattern requires --acknowledgement-mode to be 'sync' or 'async', not 'auto'")
    if pattern and set(pattern) == {RENEW}:
        raise UsageError(
            "--ack-pattern must contain at least one non-RENEW type; a pattern of only 'renew' would re-deliver every "
            "record indefinitely without ever resolving it"
        )
    connection = options.connect_to(request.bootstrap_server, request.command_config)
    configs = {"client.id": f"consumer-{request.group_id}-1"} | dict(connection.configs)
    connection = connection._replace(configs=configs)
    guard.approve_change(connection)
    return ShareRun(request, mode.lower(), pattern, ShareConfig.of(configs, request.group_id)).run(connection)


def read_pattern(text: str) -> list[int]:
    """Parse --ack-pattern into acknowledge types, ignoring trailing empty items as Java does. Raises Failure."""
    names = [name.strip().upper() for name in text.rstrip(",").split(",")] if text.rstrip(",") else []
    for name in names:
        if name not in TYPES:
            tool = "org.apache.kafka.clients.consumer.AcknowledgeType"
            raise Failure(f"No enum constant {tool}.{name}", PATTERN_ADVICE)
    return [TYPES[name] for name in names]


class ShareRun(VerifiableRun):
    """A verifiable share consumer run, which reports and acknowledges records until --max-messages are acknowledged."""

    def __init__(self, request: VerifiableShareRequest, mode: str, pattern: Sequence[int], config: ShareConfig) -> None:
        super().__init__()
        self._topic = request.topic
        self._verbose = request.verbose
        self._max_records = request.max_messages
        self._offset_reset = request.offset_reset_strategy.lower()
        self._mode = mode
        self._pattern = pattern
        self._next_steps: dict[tuple[TopicPartition, int], int] = {}  # the next pattern index of each renewed record
        self._renewing: dict[tuple[TopicPartition, int], DeliveredRecords] = {}  # each value holds one record
        self._renewed: list[DeliveredRecords] = []  # renewed records, to be reported again
        self._configs = config
        self._acknowledged = 0
        self._reader: ShareReader | None = None

    def _set_offset_reset(self, connection: Connection) -> None:
        """Set share.auto.offset.reset of the group. Raises Failure."""
        if self._offset_reset not in RESETS:
            raise Failure(
                f"Unsupported strategy for ShareGroup: {self._offset_reset}", f"Choose from {', '.join(RESETS)}."
            )
        group = ConfigResource("group", self._configs.group)
        with options.open_admin(connection) as admin:
            change = ConfigChange("share.auto.offset.reset", self._offset_reset)
            rejected = admin.incremental_alter_configs({group: [change]})[group]
        if isinstance(rejected, BrokerError):
            raise rejected
        self.add_lines(
            render.event(wall_clock_ms(), "offset_reset_strategy_set", offsetResetStrategy=self._offset_reset)
        )

    def _read(self, connection: Connection, network: Network, stop: DeferredStop) -> None:
        """Poll, report and acknowledge records until the limit is reached.

        In auto mode, each poll accepts the records of the previous poll; the last poll's records are released.
        """
        if self._offset_reset:
            self._set_offset_reset(connection)
        reader = self._reader = ShareReader(network, self._configs, self._topic, self._on_acknowledged)
        delivered: Sequence[DeliveredRecords] = ()
        while not 0 <= self._max_records <= self._acknowledged:
            stop.check()
            _accept(reader, delivered)
            renewed = self._renewed
            self._renewed = []
            if delivered := renewed or reader.poll(POLL_MS):
                self._report(reader, delivered)
            self.write_lines(stop, reader.keep_membership)
            if delivered and self._mode != AUTO:
                self._acknowledge(reader, delivered)
                if self._mode == SYNC:
                    reader.flush_acknowledgements(ACKNOWLEDGE_MS)
                else:
                    reader.keep_membership()
                delivered = ()
        self.write_lines(stop, reader.keep_membership)

    def _leave(self) -> None:
        if self._reader:
            self._reader.close()

    def _report(self, reader: ShareReader, delivered: Sequence[DeliveredRecords]) -> None:
        offsets: dict[TopicPartition, list[int]] = {}
        for batch in delivered:
            offsets.setdefault(batch.topic_partition, []).extend(record.offset for record in batch.records)
            if self._verbose:
                time_ms = wall_clock_ms()
                for record in reader.with_heartbeats(batch.records):
                    self.add_lines(
                        render.record(time_ms, record.key, record.value, batch.topic_partition, record.offset)
                    )
        unique = {partition: sorted(set(numbers)) for partition, numbers in offsets.items()}
        self.add_lines(render.shared(wall_clock_ms(), "records_consumed", unique))

    def _acknowledge(self, reader: ShareReader, delivered: Sequence[DeliveredRecords]) -> None:
        """Acknowledge the delivered records according to --ack-pattern, or accept all if there is no pattern."""
        if not self._pattern:
            _accept(reader, delivered)
            return
        for batch in delivered:
            for record in batch.records:
                place = batch.topic_partition, record.offset
                step = self._next_steps.pop(place, record.offset % len(self._pattern))
                reader.acknowledge(batch.topic_partition, record.offset, record.offset, self._pattern[step])
                if self._pattern[step] == RENEW:
                    self._next_steps[place] = (step + 1) % len(self._pattern)
                    self._renewing[place] = batch._replace(records=(record,))

    def _on_acknowledged(self, partition: TopicPartition, ranges: Sequence[Acknowledgement], error: int) -> None:
        offsets = [offset for ack in ranges for offset in range(ack.first, ack.last + 1)]
        message = explain_error(error) if error else None
        counts = _count_by_type(ranges) if self._pattern and not error else None
        self.add_lines(render.shared(wall_clock_ms(), "offsets_acknowledged", {partition: offsets}, message, counts))
        self._acknowledged += 0 if error else len(offsets)
        renewed = [
            self._renewing.pop((partition, offset)) for offset in offsets if (partition, offset) in self._renewing
        ]
        self._renewed += [] if error else renewed


def _accept(reader: ShareReader, delivered: Sequence[DeliveredRecords]) -> None:
    for batch in delivered:
        reader.acknowledge(batch.topic_partition, batch.records[0].offset, batch.records[-1].offset, ACCEPT)


def _count_by_type(ranges: Sequence[Acknowledgement]) -> dict[str, int]:
    counts = {name: sum(ack.last - ack.first + 1 for ack in ranges if ack.kind == kind) for name, kind in TYPES.items()}
    return {name: count for name, count in counts.items() if count}
