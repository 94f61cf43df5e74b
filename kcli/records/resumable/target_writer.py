"""Writes batches to partitions, and later finds out, even in another process, which batches have arrived."""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kcli.client.consumer.truncation import NO_EPOCH, LogPosition, LogTruncated
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import PRODUCER_TIMEOUTS, ProducerConfig
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.client.pipeline.encoding import Batch
from kcli.client.producer.batch_producer import BatchProducer, Number, RejectedRecords
from kcli.errors import ConfigurationError
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli_protocol.records.batch import MAX_SEQUENCE
from kcli_protocol.special_timestamps import LATEST


class WriteStart(NamedTuple):
    """The producer id, epoch and first sequence number of a write to a partition, and the log end offset before it."""

    producer_id: int
    epoch: int
    sequence: int
    offset: int


class Arrived:
    """What reading a partition shows about an interrupted idempotent produce: which records were written.

    batches      the write's batches, each with the index of its first record in the write
    count        how many records have arrived, even if compaction has since removed some
    next_number  the producer id, epoch and sequence number with which the write continues
    others       the batches that other producers have written since the write began
    is_known     False if retention has deleted records that may have been the last ones of the write
    """

    def __init__(self, start: WriteStart) -> None:
        self.batches: list[tuple[int, FetchedBatch]] = []
        self.count = 0
        self.next_number: Number = start.producer_id, start.epoch, start.sequence
        self.others: list[FetchedBatch] = []
        self.is_known = True

    def add(self, batch: FetchedBatch) -> None:
        """Account for the next batch read back from the partition, noting whether another producer wrote it."""
        head = batch.head
        (producer_id, epoch, sequence) = self.next_number
        if head.producer_id != producer_id:
            self.others.append(batch)
            return
        # If the broker has forgotten a producer, its sequence restarts at 0 in the next epoch.
        index = self.count + (head.base_sequence - (sequence if head.producer_epoch == epoch else 0) & MAX_SEQUENCE)
        self.batches.append((index, batch))
        self.count = index + head.last_offset_delta + 1
        self.next_number = producer_id, head.producer_epoch, head.last_sequence + 1 & MAX_SEQUENCE


def producer_configs(configs: Mapping[str, str]) -> ProducerConfig:
    """The configs of an idempotent producer.

    Raises Failure for configs with which records could be lost or written twice.
    """
    result = ProducerConfig.of(configs)
    if not result.idempotence:
        raise ConfigurationError(
            "The client configs disable idempotence, so records could be lost or duplicated.",
            "Remove enable.idempotence, acks, retries and max.in.flight.requests.per.connection.",
        )
    return result._replace(adapts_to_link=PRODUCER_TIMEOUTS.isdisjoint(configs))


class TargetWriter:
    """Writes batches idempotently, and tracks their log positions so that an interrupted write can be resumed.

    `cluster` must not be read_committed: open transactions of other producers would hide the ends of logs.

    Each step raises Replaced if a topic was recreated, and LogTruncated if a partition has lost written records.

    written  for each partition, the position after the last write; may be preset from an earlier run
    """

    def __init__(self, cluster: RangeSource, config: ProducerConfig) -> None:
        self._cluster = cluster
        self._producer = BatchProducer(cluster.network, config)
        self.written: dict[TopicPartition, LogPosition] = {}

    def check(self, partitions: Collection[TopicPartition]) -> None:
        """Check that these partitions' topics were not replaced, and still have the written records. Raises Failure."""
        self._cluster.check_identity(topic for topic, _ in partitions)
        self._cluster.check_positions({tp: self.written[tp] for tp in partitions if tp in self.written})

    def starts(self, partitions: Collection[TopicPartition]) -> dict[TopicPartition, WriteStart]:
        """Return each partition's log end offset, and the producer id, epoch and sequence of its next batch.

        The caller saves these before producing, so that it can resume after a crash. Raises Failure.
        """
        self.check(partitions)
        ends = self._cluster.offsets(dict.fromkeys(partitions, LATEST))
        return {tp: WriteStart(*self._producer.next_number(tp), ends[tp]) for tp in partitions}

    def write_until_rejected(
        self, batches: Mapping[TopicPartition, Sequence[Batch]]
    ) -> dict[TopicPartition, RejectedRecords]:
        """Produce the batches, and return the records that brokers have rejected, by partition.

        A partition stops at its first rejection while the others continue; a later call may write to it again.
        Raises Failure, in which case some batches may already be stored.
        """
        rejections = self._producer.write(batches)
        self.check(batches)
        self.written |= self._cluster.log_positions(self._cluster.offsets(dict.fromkeys(batches, LATEST)))
        return rejections

    def continue_write(self, tp: TopicPartition, arrived: Arrived) -> None:
        """Resume producing to `tp` with the producer id, epoch and next sequence number of an interrupted write.

        Up to five batches of that write may still be in flight, or in the leader's log and not yet visible. If the same
        batches are sent again, the broker recognizes them as duplicates.
        """
        self._producer.continue_at(tp, arrived.next_number)

    def read_back(self, starts: Mapping[TopicPartition, WriteStart]) -> dict[TopicPartition, Arrived]:
        """Read the target from these positions on, to find which records have arrived. Raises Failure."""
        ends = self._cluster.offsets(dict.fromkeys(starts, LATEST))
        for tp, start in starts.items():
            if ends[tp] < start.offset:
                raise LogTruncated(tp, ends[tp])
        arrived = {tp: Arrived(start) for tp, start in starts.items()}
        reader = self._cluster.read([OffsetRange(*tp, start.offset, ends[tp]) for tp, start in starts.items()])
        for batch in reader:
            arrived[batch.topic_partition].add(batch)
        for deleted in reader.deleted:
            batches = arrived[deleted.topic_partition].batches
            arrived[deleted.topic_partition].is_known = bool(batches) and batches[-1][1].end > deleted.end
        for tp, partition in arrived.items():
            if partition.batches and tp in self.written:
                head = partition.batches[-1][1].head
                if head.next_offset == self.written[tp].offset and head.partition_leader_epoch != NO_EPOCH:
                    self.written[tp] = LogPosition(head.next_offset, head.partition_leader_epoch, is_exact=True)
        return arrived
