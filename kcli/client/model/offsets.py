"""Positions in a partition's log, as in ListOffsets requests and responses."""

from typing import NamedTuple

from kcli.client.model import TopicPartition

Lookup = tuple[TopicPartition, int]  # a partition, and a timestamp or a special time
Place = tuple[TopicPartition, int]  # an offset of a partition
PartitionEpoch = tuple[TopicPartition, int]  # a leader epoch of a partition
SAMPLE_BYTES = 64 * 1024  # read at each sampled offset: enough for most batches


class LogPosition(NamedTuple):
    """A position in a log.

    The offset is -1 if there is no such position. The timestamp is -1 unless the lookup searched for a record.
    """

    offset: int
    timestamp_ms: int = -1
    leader_epoch: int = -1


class RecordDeletion(NamedTuple):
    """A planned deletion of the records from `start` up to, but not including, `until`. The log ends at `end`."""

    partition: TopicPartition
    start: int
    until: int
    end: int
