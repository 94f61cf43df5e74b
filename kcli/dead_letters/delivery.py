"""Replays records to their origin topics and updates the journal. A rejected record does not stop the others."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.model import TopicPartition
from kcli.client.pipeline.encoding import Batch, BatchList
from kcli.client.producer.batch_producer import RejectedRecords
from kcli.client.producer.partition_queue import TOO_LARGE
from kcli.clock import wall_clock_ms
from kcli.dead_letters import plan, render
from kcli.dead_letters.journal import PendingWrite, ReplayJournal
from kcli.dead_letters.plan import Position
from kcli.dead_letters.render import ReplayResult
from kcli.errors import BrokerError, error_message
from kcli.records.ranges.identity import TopicIdentities
from kcli.records.ranges.source import RangeSource
from kcli.records.resumable.target_writer import Arrived, TargetWriter, WriteStart, producer_configs
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import Record

# With these errors, brokers reject every record of a topic.
TOPIC_ERRORS = (ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.INVALID_TOPIC_EXCEPTION, ErrorCode.POLICY_VIOLATION)


class Outgoing(NamedTuple):
    """A dead-letter record to replay, with its target partition and compression codec."""

    position: Position
    target: TopicPartition
    record: Record
    codec: int


class Delivery:
    """Replays dead-letter records to their origin topics. Methods raise Failure.

    `identity` has the ids of the cluster and topics for which the records were prepared.
    """

    def __init__(
        self, connection: Connection, identity: TopicIdentities, journal: ReplayJournal, notice: Callable[[str], None]
    ) -> None:
        self._open_cluster = partial(RangeSource, connection, committed=False, notice=notice, identity=identity)
        self._configs = producer_configs(connection.configs)
        self._journal = journal
        self._stack = ExitStack()
        self._open_writer: TargetWriter | None = None
        self._closed_origins: dict[str, render.Reason] = {}

    def close(self) -> None:
        """Close the connections. The next write reopens them."""
        self._open_writer = None
        self._stack.close()

    @property
    def _writer(self) -> TargetWriter:
        if self._open_writer is None:
            self._open_writer = TargetWriter(self._stack.enter_context(self._open_cluster()), self._configs)
        return self._open_writer

    def read_back(self, starts: Mapping[TopicPartition, WriteStart]) -> dict[TopicPartition, Arrived]:
        """Read the target partitions to find out which records of an interrupted produce request were written."""
        return self._writer.read_back(starts)

    def send(self, records: Iterable[Outgoing], result: ReplayResult) -> None:
        """Send records to their origin topics, and count each in `result` as sent or as not replayed."""
        by_origin = defaultdict[str, list[Outgoing]](list)
        for outgoing in records:
            by_origin[outgoing.target.topic].append(outgoing)
        for origin, waiting in by_origin.items():
            while waiting and origin not in self._closed_origins:
                waiting = self._write(origin, waiting, result)
            for outgoing in waiting:
                result.leave(outgoing.position, self._closed_origins[origin])

    def _write(self, origin: str, records: list[Outgoing], result: ReplayResult) -> list[Outgoing]:
        """Produce dead-letter records to the topic `origin`, stopping each partition at its first rejected record.

        Returns the records that still have to be sent.
        """
        queues = defaultdict[TopicPartition, list[Outgoing]](list)
        for outgoing in records:
            queues[outgoing.target].append(outgoing)
        starts = self._writer.starts(queues)
        self._journal.pending = {
            partition: PendingWrite(starts[partition], [outgoing.position for outgoing in queues[partition]])
            for partition in queues
        }
        self._journal.save()
        result.unconfirmed = len(records)
        arrived = list[Outgoing]()
        waiting = list[Outgoing]()
        try:
            rejections = self._writer.write_until_rejected(
                {partition: _batches(queue) for partition, queue in queues.items()}
            )
        except BrokerError as error:
            # If the origin has accepted records before, it may also have accepted some of these records.
            if error.code not in TOPIC_ERRORS or result.sent[origin]:
                raise
            self._closed_origins[origin] = render.rejected(origin, error_message(error.code))
            waiting = records
            self.close()
        else:
            for partition, queue in queues.items():
                arrived += queue[: rejections[partition].delivered] if partition in rejections else queue
                waiting += _after_rejection(queue, rejections[partition], result) if partition in rejections else ()
        result.sent.update(outgoing.target.topic for outgoing in arrived)
        result.unconfirmed = 0
        self._journal.end_write(outgoing.position for outgoing in arrived)
        self._journal.save()
        return waiting


def _after_rejection(queue: Sequence[Outgoing], rejection: RejectedRecords, result: ReplayResult) -> Iterator[Outgoing]:
    """Yield the records to resend after a broker rejected some records of a partition's batch.

    A record that was too large is retried with the next compression codec.
    """
    for index, outgoing in enumerate(queue[rejection.delivered :], start=rejection.delivered):
        further_codecs = plan.CODECS_TO_TRY[plan.CODECS_TO_TRY.index(outgoing.codec) + 1 :]
        if index not in rejection.reasons:
            yield outgoing
        elif rejection.code in TOO_LARGE and further_codecs:
            yield outgoing._replace(codec=further_codecs[0])
        else:
            result.leave(outgoing.position, render.rejected(outgoing.target.topic, rejection.reasons[index]))


def _batches(records: Sequence[Outgoing]) -> list[Batch]:
    batches = BatchList()
    now_ms = wall_clock_ms()
    for outgoing in records:
        batches.add_record(outgoing.record._replace(timestamp=now_ms), outgoing.codec)
    return batches.close()
