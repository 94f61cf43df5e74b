"""Writes batches to partitions, and finds out afterwards, also in another process, which of them have arrived."""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kcli.client.consumer.truncation import NO_EPOCH, LogPosition, LogTruncated
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_settings import ProducerSettings
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.client.pipeline.encoding import Batch
from kcli.client.producer.batch_producer import BatchProducer, Number, RefusedRecords
from kcli.errors import Setup
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli_protocol.records.batch import MAX_SEQUENCE
from kcli_protocol.special_timestamps import LATEST


class WriteStart(NamedTuple):
    """The number of the first record of a write to a partition, and the end of the log before it."""

    producer_id: int
    epoch: int
    sequence: int
    offset: int


class Arrived:
    """What a partition has of a write.

    batches      those of the write, each with the index of its first record in the write
    count        how many records have arrived, also if compaction has removed some since
    next_number  the number with which the write continues
    has_others   whether other producers have written since its start
    is_known     False if retention has deleted records that may have been the last ones of the write
    """

    def __init__(self, start: WriteStart) -> None:
        self.batches: list[tuple[int, FetchedBatch]] = []
        self.count = 0
        self.next_number: Number = start.producer_id, start.epoch, start.sequence
        self.has_others = False
        self.is_known = True

    def add(self, batch: FetchedBatch) -> None:
        """Count the next batch of the partition."""
        head = batch.head
        (producer_id, epoch, sequence) = self.next_number
        if head.producer_id != producer_id:
            self.has_others = True
            return
        # A producer that its broker has forgotten begins at 0 in the next epoch.
        index = self.count + (head.base_sequence - (sequence if head.producer_epoch == epoch else 0) & MAX_SEQUENCE)
        self.batches.append((index, batch))
        self.count = index + head.last_offset_delta + 1
        self.next_number = producer_id, head.producer_epoch, head.last_sequence + 1 & MAX_SEQUENCE


def producer_settings(settings: Mapping[str, str]) -> ProducerSettings:
    """The settings of an idempotent producer.

    Raises Failure for settings with which records could be lost or written twice.
    """
    result = ProducerSettings.of(settings)
    if not result.idempotence:
        raise Setup(
            "The client configs disable idempotence, so records could be lost or duplicated.",
            "Remove enable.idempotence, acks, retries and max.in.flight.requests.per.connection.",
        )
    return result


class TargetWriter:
    """`cluster` must not be read_committed: the open transactions of others would hide the ends of logs.

    Each step raises Replaced if a topic is another one than at first, and LogTruncated if a partition
    has lost what was written to it.

    written  for each partition, a position behind the last write; a run may begin with those of an earlier one
    """

    def __init__(self, cluster: RangeSource, settings: ProducerSettings) -> None:
        self._cluster = cluster
        self._producer = BatchProducer(cluster.network, settings)
        self.written: dict[TopicPartition, LogPosition] = {}

    def check(self, keys: Collection[TopicPartition]) -> None:
        """Ask whether these partitions are still the same, and have what was written. Raises Failure."""
        self._cluster.check_identity(topic for topic, _ in keys)
        self._cluster.check_positions({key: self.written[key] for key in keys if key in self.written})

    def starts(self, keys: Collection[TopicPartition]) -> dict[TopicPartition, WriteStart]:
        """Where the next write to these partitions starts; to be saved before it. Raises Failure."""
        self.check(keys)
        ends = self._cluster.offsets(dict.fromkeys(keys, LATEST))
        return {key: WriteStart(*self._producer.next_number(key), ends[key]) for key in keys}

    def write_until_refused(
        self, batches: Mapping[TopicPartition, Sequence[Batch]]
    ) -> dict[TopicPartition, RefusedRecords]:
        """Returns when each partition has acknowledged all its batches, or has refused records.

        The next write may continue such a partition. Raises Failure: some of the batches may have arrived.
        """
        refusals = self._producer.write(batches)
        self.check(batches)
        self.written |= self._cluster.log_positions(self._cluster.offsets(dict.fromkeys(batches, LATEST)))
        return refusals

    def continue_write(self, key: TopicPartition, arrived: Arrived) -> None:
        """Number the next batches as the interrupted write did.

        Up to five of its batches may be on their way still, or in the leader's log and not yet visible. If the same
        batches are written next, the broker recognises them.
        """
        self._producer.continue_at(key, arrived.next_number)

    def read_back(self, starts: Mapping[TopicPartition, WriteStart]) -> dict[TopicPartition, Arrived]:
        """Read the target from these positions on, to find which records have arrived. Raises Failure."""
        ends = self._cluster.offsets(dict.fromkeys(starts, LATEST))
        for key, start in starts.items():
            if ends[key] < start.offset:
                raise LogTruncated(key, ends[key])
        arrived = {key: Arrived(start) for key, start in starts.items()}
        reader = self._cluster.read([OffsetRange(*key, start.offset, ends[key]) for key, start in starts.items()])
        for batch in reader:
            arrived[batch.key].add(batch)
        for deleted in reader.deleted:
            batches = arrived[deleted.key].batches
            arrived[deleted.key].is_known = bool(batches) and batches[-1][1].end > deleted.end
        for key, partition in arrived.items():
            if partition.batches and key in self.written:
                head = partition.batches[-1][1].head
                if head.next_offset == self.written[key].offset and head.partition_leader_epoch != NO_EPOCH:
                    self.written[key] = LogPosition(head.next_offset, head.partition_leader_epoch, is_exact=True)
        return arrived
